# Part of scripts/test: parses the table tests/parts, which each function reads from its standard input.

part_rows() { sed 's/#.*//; /^ *$/d'; }

part_names() { part_rows | awk '!seen[$1]++ { print $1 }'; }

# part_runs PART: prints "PROJECT FILTER" for each project of the part, and "simulate JOURNAL" for each batch of seeds.
part_runs() {
  part_rows | awk -v part="$1" '
    function join(list, separator, item) { return list == "" ? item : list separator item }
    $1 == part && $2 == "simulate" { print $2, $3; next }
    {
      if ($1 == part && !($2 in filter)) { order[++count] = $2; filter[$2] = "" }
      for (i = 3; i <= NF; i++)
        if ($1 != part) { if ($i !~ /[*=]/) others[$2] = join(others[$2], "&", "FullyQualifiedName!~." $i ".") }
        else if ($i == "*") rest[$2] = 1
        else filter[$2] = join(filter[$2], "|", $i ~ /=/ ? $i : "FullyQualifiedName~." $i ".")
    }
    END {
      for (n = 1; n <= count; n++) {
        project = order[n]
        unnamed = "(FullyQualifiedName~." (others[project] == "" ? "" : "&" others[project]) ")"
        if (project in rest) filter[project] = join(filter[project], "|", unnamed)
        print "AkkaPaxos." project, filter[project]
      }
    }'
}
