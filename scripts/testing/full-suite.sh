# Part of scripts/test: runs parts of the full suite, and records their results.
#
# The directory $records/PART-TREE has the output of a part's latest run on that git tree. Its file "result" is written last, so a run
# that was interrupted has none. The file PART-TREE.lock is locked while the part runs.

records=$PWD/.run/parts
copy=$PWD/.build/full-suite
# These parts run in virtual time, so --all gives them the CPU time that the others leave over while they wait for nodes.
idle_parts=' seeds variants simulation store swarm profiles '

# An unpacked archive may be inside another repository, which git would find.
is_clone() { [[ -e .git ]] && git rev-parse --verify --quiet HEAD >/dev/null 2>&1; }

require_git() { is_clone || fail "--all and --status need a git clone, and $PWD is not one: use --part NAME"; }

# tree_of COMMIT
tree_of() { git rev-parse --short=12 "$1^{tree}"; }

# The results of a modified working tree count for no commit.
working_tree() {
  if is_clone && [[ -z $(git status --porcelain) ]]; then tree_of HEAD; else echo uncommitted; fi
}

# record_of TREE PART
record_of() { echo "$records/$2-$1"; }

is_locked() { [[ -e $1 ]] && ! flock --shared --nonblock "$1" true; }

has_passed() { grep -qs '^passed ' "$1/result"; }

# run_part TREE PART
run_part() {
  local tree=$1 part=$2 began=$SECONDS record verdict=passed
  record=$(record_of "$tree" "$part")
  exec 7>"$record.lock"
  if ! flock --wait 2 7; then
    echo "scripts/test: part $part is already running on the same sources: see scripts/test --status" >&2
    return 2
  fi
  if [[ -n ${skips_passed:-} ]] && has_passed "$record"; then return; fi # another run has finished it meanwhile
  echo "== $part"
  # A failure may not happen again, so its evidence outlives a second attempt.
  if grep -qs '^failed ' "$record/result"; then mv "$record" "$record.failed-$(date -r "$record/result" +%Y%m%d-%H%M%S)"; fi
  start_results "$record"
  run_part_tests "$part"
  print_totals || verdict=failed
  if [[ -n $(ls -A "$record/seeds" 2>/dev/null) ]]; then
    echo "scripts/test: commit the failing seeds in $record/seeds with their fix, in tests/AkkaPaxos.Cli.Tests/seeds"
  fi
  if [[ $tree == uncommitted || $tree == "$(working_tree)" ]]; then
    echo "$verdict $(count_results) $(( SECONDS - began ))" >"$record/result"
  else
    echo "scripts/test: the result of $part is not recorded, because files changed while it ran; --all tests a copy instead" >&2
  fi
  [[ $verdict == passed ]]
}

# run_parts PART...
run_parts() {
  local tree names part
  tree=$(working_tree)
  names=$(part_names)
  for part in "${@:-}"; do
    grep -qxF -e "$part" <<<"$names" || fail "${part:+there is no part $part: }--part takes one or more of: $(paste -sd ' ' <<<"$names")"
  done
  prepare_parts
  run_in_turn "$tree" "$@"
}

prepare_parts() {
  mkdir -p "$records"
  find "$records" -mindepth 1 -maxdepth 1 -name '*-*' -mtime +30 -exec rm -rf {} +
  prepare full
}

# run_in_turn TREE PART...
run_in_turn() {
  local part code=0
  for part in "${@:2}"; do run_part "$1" "$part" || code=$?; done
  exec 7>&-
  return $code
}

# run_pending_parts RECORDS: runs in the copy.
run_pending_parts() {
  records=$1
  local tree part pending=() timed=() idle=() skips_passed=yes
  tree=$(tree_of HEAD)
  for part in $(part_names); do
    if has_passed "$(record_of "$tree" "$part")"; then continue; fi
    pending+=("$part")
    if [[ $idle_parts == *" $part "* ]]; then idle+=("$part"); else timed+=("$part"); fi
  done
  echo "testing $(git log -1 --format='%h (%s)' HEAD): ${pending[*]:-every part has passed already}"
  if [[ ${#pending[@]} -gt 0 ]]; then
    prepare_parts
    hang_timeout=40m spawn_idle run_in_turn "$tree" "${idle[@]}"
    disown "$idle_job" # the other parts wait for their own steps only
    run_in_turn "$tree" "${timed[@]}"
    await tail --pid="$idle_job" -f /dev/null
    echo "this run took $(minutes $SECONDS) min"
  fi
  exec 8>&-
  print_status HEAD
}

# The copy keeps its ignored files, so that builds and downloads are reused.
copy_last_commit() {
  git init --quiet "$copy" && git -C "$copy" fetch --quiet --force --update-shallow "$PWD" HEAD \
    && git -C "$copy" checkout --quiet --force --detach "$(git rev-parse HEAD)" && git -C "$copy" clean --quiet --force -d
}

# test_last_commit foreground|background
test_last_commit() {
  require_git
  mkdir -p "$records" .build
  exec 8>>"$copy.lock"
  flock --wait 2 8 || fail "the full suite is already running, as process $(cut -d ' ' -f 1 "$records/run"): see scripts/test --status"
  copy_last_commit 8>&- || fail "cannot check out the last commit in $copy: delete that directory and retry"
  if [[ -n $(git status --porcelain) ]]; then echo "scripts/test: uncommitted changes are not tested; --part tests the working tree" >&2; fi
  if [[ $1 == foreground ]]; then
    rm -f "$records/output"
    echo "$$ $(git rev-parse --short HEAD)" >"$records/run"
    exec "$copy/scripts/test" --pending "$records"
  fi
  set -m
  nohup "$copy/scripts/test" --pending "$records" </dev/null >"$records/output" 2>&1 &
  echo "$! $(git rev-parse --short HEAD)" >"$records/run"
  echo "testing in the background, with output in $records/output; scripts/test --status shows the progress, and kill $! stops it"
  disown
}

# print_status COMMIT: fails unless every part has passed.
print_status() {
  require_git
  local commit=$1 row='%-12s %-12s %6s %6s %7s %7s  %s\n' part record verdict passed failed skipped seconds missing=0 process tested
  local names tree
  git rev-parse --verify --quiet "$commit^{commit}" >/dev/null || fail "$commit is not a commit"
  names=$(part_names "$commit")
  tree=$(tree_of "$commit")
  git log -1 --format='commit %h (%s)' "$commit"
  # shellcheck disable=SC2059 # $row is the format
  {
    printf "$row" part result passed failed skipped minutes ''
    for part in $names; do
      record=$(record_of "$tree" "$part")
      if is_locked "$record.lock"; then printf "$row" "$part" running
      elif [[ -f $record/result ]]; then
        read -r verdict passed failed skipped seconds <"$record/result"
        printf "$row" "$part" "$verdict" "$passed" "$failed" "$skipped" "$(minutes "$seconds")" "$(has_passed "$record" || echo "$record")"
      elif [[ -d $record ]]; then printf "$row" "$part" unfinished
      else printf "$row" "$part" 'not run'
      fi
      has_passed "$record" || missing=$(( missing + 1 ))
    done
  } > >(sed 's/ *$//')
  wait $!
  if is_locked "$copy.lock" && read -r process tested <"$records/run"; then
    echo "process $process is testing commit $tested: scripts/test --status $tested"
  elif [[ $missing -gt 0 && -f $records/output ]]; then
    echo "the last run in the background has ended; its output is in $records/output"
  fi
  if [[ $missing -eq 0 ]]; then echo "every part has passed"; else echo "parts that have not passed: $missing"; fi
  [[ $missing -eq 0 ]]
}
