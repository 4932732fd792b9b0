# Part of scripts/test: the parts of the full suite. Each value of the trait Area is a part, and so are the new seeds.

# sources_with TEXT DIRECTORY [GREP_OPTION...]: prints the lines of C# files that contain the text.
sources_with() { grep -rshF --include='*.cs' --exclude-dir={bin,obj} "${@:3}" -e "$1" "$2"; }

# Prints the areas that the C# on standard input names.
areas() { grep -o 'Trait("Area", "[^"]*' | cut -d '"' -f 4 | LC_ALL=C sort -u; }

# part_names [COMMIT]: the parts of the commit, or of the working tree if the commit has no areas.
part_names() {
  local names=''
  if [[ $# -gt 0 ]]; then names=$(git grep -hF 'Trait("Area"' "$1" -- 'tests/*.cs' | areas); fi
  printf '%s\n' "${names:-$(sources_with 'Trait("Area"' tests | areas)}" seeds
}

# part_filter PART PROJECT: fails if the project has no test of the part. The area of an assembly applies to all of its tests, so that
# part leaves out those that have an area of their own, which would otherwise run twice.
part_filter() {
  local part=$1 directory=tests/$2 filter=Area=$1 other
  sources_with "Trait(\"Area\", \"$part\")" "$directory" --quiet || return
  if sources_with "AssemblyTrait(\"Area\", \"$part\")" "$directory" --quiet; then
    for other in $(sources_with 'Trait("Area"' "$directory" | areas | grep -vxF "$part"); do filter+="&Area!=$other"; done
  fi
  echo "$filter"
}
