# Part of scripts/test: reads the table tests/parts. TREE is a git commit or tree, so that the working tree and a commit are treated alike.

# The working tree as a git tree, including files that are not committed yet.
working_tree() {
  local scratch
  scratch=$(mktemp -d)
  GIT_INDEX_FILE=$scratch/index git read-tree HEAD && GIT_INDEX_FILE=$scratch/index git add --all \
    && GIT_INDEX_FILE=$scratch/index git write-tree
  rm -rf "$scratch"
}

# part_rows TREE
part_rows() { git show "$1:tests/parts" | sed 's/#.*//; /^ *$/d'; }

# part_names TREE
part_names() { part_rows "$1" | awk '!seen[$1]++ { print $1 }'; }

# part_runs TREE PART: prints "PROJECT FILTER" for each project of the part, and "simulate JOURNAL" for each batch of seeds.
part_runs() {
  part_rows "$1" | awk -v part="$2" '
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

# projects_used_by TREE PROJECT...: these projects, and those in tests/ that they reference or share files with.
projects_used_by() {
  local tree=$1 project
  for project in "${@:2}"; do
    echo "$project"
    # shellcheck disable=SC2046 # project names have no spaces
    projects_used_by "$tree" $(git show "$tree:tests/$project/$project.csproj" 2>/dev/null | grep -oP '[";]\.\./\KAkkaPaxos[\w.]+' | sort -u)
  done
}

# classes_of_other_parts TREE PART: the files of the test classes that the table gives to other parts, unless this part repeats them.
classes_of_other_parts() {
  part_rows "$1" | awk -v part="$2" '$1 != part { for (i = 3; i <= NF; i++) if ($i ~ /Tests$/) print "tests/AkkaPaxos." $2 "/" $i ".cs" }' \
    | grep -vxF "$(git grep -lF "\"Repeat\", \"$2\"" "$1" -- tests | cut -d : -f 2)"
}

# part_hash TREE PART: identifies what the part's result depends on. That is every file, except for the test projects and classes that the
# part does not use, the rows of other parts, the scripts that only schedule and record runs, and the documentation. Only `install`
# executes pages of the manual; the fast suite has all other tests that read them.
part_hash() {
  local tree=$1 part=$2 runs used unused ignored
  ignored='tests/parts|\.github/.*|\.ci/.*|scripts/test|scripts/testing/(jobs|parts|full-suite)\.sh|[^/]*\.md'
  runs=$(part_runs "$tree" "$part")
  # shellcheck disable=SC2046
  used=$(projects_used_by "$tree" $(cut -d ' ' -f 1 <<<"$runs"))
  unused=$(git grep -l '<IsTestProject>true' "$tree" -- 'tests/*.csproj' | cut -d / -f 2 | grep -vxF "$used" | paste -sd '|')
  ignored+="|tests/($unused)/.*\.cs|$(classes_of_other_parts "$tree" "$part" | paste -sd '|')"
  if [[ $part != install ]]; then ignored+='|.*\.md'; fi
  { echo "$runs"; git ls-tree -r "$tree" | grep -vP "\t($ignored)$"; } | git hash-object --stdin | cut -c 1-12
}
