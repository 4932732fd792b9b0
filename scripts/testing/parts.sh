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
    $2 == "uses" || $2 == "skips" { next }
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

# part_words TREE PART KIND: the words of the part's rows of the kind `uses` or `skips`, one per line.
part_words() { part_rows "$1" | awk -v part="$2" -v kind="$3" '$1 == part && $2 == kind { for (i = 3; i <= NF; i++) print $i }'; }

# reached_paths TREE DIRECTORY...: these project directories, the projects that they reference, directly or not, and the files that any of
# them links from another directory. Each is printed as a regular expression.
reached_paths() {
  git grep -oP '[";]\K\.\.[\\/][^";]+' "$1" -- '*.csproj' | cut -d : -f 2- | tr '\\' / | awk -F : -v roots="${*:2}" '
    function reach(project,   n, i, paths) {
      if (reached[project]++) return
      print project "/.*"
      n = split(links[project], paths, " ")
      for (i = 1; i <= n; i++)
        if (sub(/\/[^\/]*\.csproj$/, "", paths[i])) reach(paths[i])
        else { gsub(/\*/, ".*", paths[i]); print paths[i] }
    }
    {
      sub(/\/[^\/]*$/, "", $1)
      path = $1 "/" $2
      while (sub(/[^\/.][^\/]*\/\.\.\//, "", path)) {}
      if (path !~ /\$/) links[$1] = links[$1] " " path # a path with a property is build output
    }
    END { count = split(roots, root, " "); for (r = 1; r <= count; r++) reach(root[r]) }'
}

# classes_of_other_parts TREE PART: the files of the test classes that the table gives to other parts, unless this part repeats them.
classes_of_other_parts() {
  part_rows "$1" | awk -v part="$2" '$1 != part { for (i = 3; i <= NF; i++) if ($i ~ /Tests$/) print "tests/AkkaPaxos." $2 "/" $i ".cs" }' \
    | grep -vxF "$(git grep -lF "\"Repeat\", \"$2\"" "$1" -- tests | cut -d : -f 2)"
}

# The lab is compiled into the program, so project references do not show that a part never runs it. PartHashTests checks that nodes and
# the cluster tests use only the TestKit directories that are excepted here.
lab_paths='src/AkkaPaxos.Experiments/.*|src/AkkaPaxos.Cli/Lab/.*|src/AkkaPaxos.TestKit/(?!Diagrams/|Linearizability/|Workloads/).*\.cs'
lab_paths+='|hocon/(experiments|topologies)/.*|scripts/experiment|tests/AkkaPaxos.Experiments.Tests/.*'

# part_hash TREE PART: identifies what the part's result depends on. Of the projects, those are the ones that it can reach, without the test
# classes of other parts. Every other file counts, except for the rows of other parts, the scripts that only schedule and record runs, and
# the documentation. Only `install` executes pages of the manual; the fast suite has all other tests that read them.
part_hash() {
  local tree=$1 part=$2 runs reached ignored
  runs=$(part_runs "$tree" "$part")
  # shellcheck disable=SC2046 # project names have no spaces
  reached=$(reached_paths "$tree" $(sed 's/ .*//; s|^AkkaPaxos|tests/&|; s|^simulate|src/AkkaPaxos.Cli|' <<<"$runs") \
    $(part_words "$tree" "$part" uses) | paste -sd '|')
  reached+='|tests/AkkaPaxos.Released.Tests/(?!.*\.cs$).*' # any test may open the recordings of releases
  ignored="(?!($reached)$)(src|tests|samples)/[^/]+/.*|$(classes_of_other_parts "$tree" "$part" | paste -sd '|')|.*/PublicAPI\.\w+\.txt"
  ignored+='|tests/parts|\.github/.*|\.ci/.*|scripts/(test|docs|lint)|scripts/testing/(jobs|parts|full-suite)\.sh|docs/(images|site)/.*'
  ignored+='|CONTRIBUTING\.md|SECURITY\.md'
  if [[ $part != install ]]; then ignored+='|.*\.md'; fi
  if [[ $(part_words "$tree" "$part" skips) == lab ]]; then ignored+="|$lab_paths|docs/lab/.*"; fi
  { echo "$runs"; git ls-tree -r "$tree" | grep -vP "\t($ignored)$"; } | git hash-object --stdin | cut -c 1-12
}
