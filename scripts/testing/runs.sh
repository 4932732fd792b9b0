# Part of scripts/test: runs test projects and batches of seeds, and reports the outcome. Each run leaves NAME.log, NAME.line (its line
# of the report) and, for a project, NAME.trx in the directory $results.

# The processes of tests are short-lived, so profiling hot code costs much more CPU time than it saves.
export DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=0x400 DOTNET_EnableWriteXorExecute=0

cluster_tests=AkkaPaxos.Cluster.Tests
simulation_tests=AkkaPaxos.TestKit.Tests

test_projects() { grep -l '<IsTestProject>true' tests/*/*.csproj | cut -d / -f 2; }

# The test projects in the order in which to start them, so that the short ones fill the gaps.
longest_first() {
  local longest=(AkkaPaxos.Tests AkkaPaxos.Hosting.Tests AkkaPaxos.Cli.Tests AkkaPaxos.TestKit.Tests AkkaPaxos.Experiments.Tests)
  printf '%s\n' "${longest[@]}" | grep -xF "$(test_projects)"
  test_projects | grep -vxF "$(printf '%s\n' "${longest[@]}")"
}

# start_results DIRECTORY
start_results() {
  rm -rf "$1"
  mkdir -p "$1"
  results=$(cd "$1" && pwd)
}

minutes() { printf '%d:%02d' $(( $1 / 60 )) $(( $1 % 60 )); }

# report NAME PASSED FAILED SKIPPED SECONDS
report() { printf '%-32s %5d passed, %d failed, %d skipped in %s min\n' "${@:1:4}" "$(minutes "$5")" | tee "$results/$1.line"; }

# run_project PROJECT [ARGUMENT...]: the logs of the nodes are kept only if a test fails. A test that hangs ends the run, and is named.
# A second run of a project needs its own $run_name.
run_project() {
  local project=$1 name=${run_name:-$1} began=$SECONDS total passed failed code
  local log=$results/$name.log trx=$results/$name.trx
  shift
  export AKKAPAXOS_TEST_LOGS=$results/logs/$name
  # A precompiled node is best left as it is. A larger first generation saves a tenth.
  if [[ $project == "$cluster_tests" ]]; then export DOTNET_TC_CallCountingDelayMs=1000; fi
  if [[ ! -f ${AKKAPAXOS_PROGRAM:-} ]]; then export DOTNET_GCgen0size=0x4000000; fi # the native program keeps its own setting
  if [[ $project == "$simulation_tests" ]]; then export DOTNET_GCgen0size=0x10000000 DOTNET_gcConcurrent=0; fi # as for the seeds
  # The other projects share the cores, so a thread that spins for work only delays them.
  if [[ $project != "$cluster_tests" ]]; then export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0; fi
  # The hang detector is a process of its own. The runs of CI are short enough for one deadline per project, and xunit names slow tests.
  local hangs=(--blame-hang-timeout "${hang_timeout:-10m}" --blame-hang-dump-type none)
  if [[ -n ${project_timeout_minutes:-} ]]; then
    hangs=(-- "RunConfiguration.TestSessionTimeout=$(( project_timeout_minutes * 60000 ))" xUnit.DiagnosticMessages=true
      xUnit.LongRunningTestSeconds=120)
  fi
  dotnet test "tests/$project/bin/Release/net11.0/$project.dll" --nologo --results-directory "$results" \
    --logger "trx;LogFileName=$name.trx" --logger "console;verbosity=minimal" "$@" "${hangs[@]}" >"$log" 2>&1
  code=$?
  read -r total passed failed < <(
    sed -nE 's/.*<Counters total="([0-9]*)" executed="[0-9]*" passed="([0-9]*)" failed="([0-9]*)".*/\1 \2 \3/p' "$trx" 2>/dev/null)
  : "${total:=0}" "${passed:=0}" "${failed:=0}"
  if [[ $total -eq 0 && $code -eq 0 ]]; then
    if [[ -n ${may_match_nothing:-} ]]; then return; fi
    echo "scripts/test: no test of $project matches $*: check the traits of its tests"
    failed=1 total=1
  elif [[ $code -eq 0 ]]; then
    rm -rf "$AKKAPAXOS_TEST_LOGS"
  else
    cat "$log"
    if [[ $failed -eq 0 ]]; then # the test host died, and took the failure with it
      echo "scripts/test: $project ended without a result, see above"
      failed=1 total=$(( total + 1 ))
    fi
    if [[ -d $AKKAPAXOS_TEST_LOGS ]]; then echo "scripts/test: the logs of the nodes are in $AKKAPAXOS_TEST_LOGS, by test"; fi
  fi
  grep -s -A 20 'outcome="NotExecuted"' "$trx" | sed -n 's/.*<Message>\(.*\)<\/Message>.*/  skipped: \1/p' | sort | uniq -c
  sed -n 's/.*>\(tests[^>]* is outdated: [^<]*\).*/  \1/p' "$trx" 2>/dev/null | sort -u
  report "$name" "$passed" "$failed" $(( total - passed - failed )) $(( SECONDS - began ))
}

# run_seeds JOURNAL --runs COUNT [ARGUMENT...]: the arguments go to akkapaxos simulate.
run_seeds() {
  local name=simulate-$1 runs=$3 began=$SECONDS
  # The program's garbage collector is set up for a node. A simulation needs neither short pauses nor a small heap.
  local -x DOTNET_GCgen0size=0x10000000 DOTNET_GCgen0MaxBudget=0x10000000 DOTNET_gcConcurrent=0 DOTNET_GCConserveMemory=0
  if scripts/akkapaxos simulate --journal "$@" >"$results/$name.log" 2>&1; then
    report "$name" "$runs" 0 0 $(( SECONDS - began ))
  else
    cat "$results/$name.log"
    report "$name" 0 1 0 $(( SECONDS - began ))
  fi
}

# use_program PART PROGRAM COMMAND...: makes the program that the part's nodes run. If PROGRAM is empty, the command prints it.
use_program() {
  if ! await "${@:3}" >/dev/null; then
    report "$1-build" 0 1 0 0
    return 1
  fi
  AKKAPAXOS_PROGRAM=${2:-$("${@:3}")}
}

# run_part_tests PART: leaves the outcome in $results.
run_part_tests() {
  local part=$1 project filter journal
  local -x AKKAPAXOS_PROGRAM=$AKKAPAXOS_PROGRAM AKKAPAXOS_STACK='' AKKAPAXOS_TESTS=all AKKAPAXOS_REWRITE=''
  if [[ $part == sql || $part == remoting ]]; then
    AKKAPAXOS_STACK=sql
    use_program "$part" '' scripts/build --program || return 0
  fi
  if [[ $part =~ ^(operator|soak|large|market)$ ]]; then local hang_timeout=25m; fi # a test may run for more than ten minutes
  if [[ $part == image ]]; then local hang_timeout=30m; fi # a test compiles the native program
  if [[ $part == native ]]; then
    use_program "$part" "$PWD/.build/tool/akkapaxos" scripts/install --native --tool-path .build/tool || return 0
    AKKAPAXOS_TESTS=fast # heavier loads run the same code
  fi
  if [[ $part == seeds ]]; then
    for journal in sql log; do await run_seeds $journal --runs 500 --keep "$results/seeds"; done
  fi
  # Its three clusters take the whole machine.
  if filter=$(part_filter "$part" $cluster_tests); then await run_project $cluster_tests --filter "$filter"; fi
  for project in $(longest_first | grep -vxF $cluster_tests); do
    if filter=$(part_filter "$part" "$project"); then spawn_in_turn run_project "$project" --filter "$filter"; fi
  done
  wait
}

print_slowest() {
  echo "the slowest tests:"
  sed -n 's/.*<UnitTestResult .*testName="\([^"]*\)".* duration="\([0-9]*\):\([0-9]*\):\([0-9.]*\)".*/\2 \3 \4 \1/p' "$results"/*.trx \
    | awk '{ seconds = $1 * 3600 + $2 * 60 + $3; $1 = $2 = $3 = ""; sub(/^ +/, ""); printf "%7.1f s  %s\n", seconds, $0 }' \
    | sort -rn | head -n 20
}

# Prints "PASSED FAILED SKIPPED" for all runs in $results.
count_results() {
  cat "$results"/*.line 2>/dev/null | awk '{ passed += $2; failed += $4; skipped += $6 } END { print passed + 0, failed + 0, skipped + 0 }'
}

# Fails if a test failed, or if none passed.
print_totals() {
  local passed failed skipped
  read -r passed failed skipped < <(count_results)
  if [[ $passed -eq 0 && $failed -eq 0 ]]; then echo "scripts/test: no test has run, so this does not count as a pass"; fi
  echo "$passed passed, $failed failed$(if [[ $skipped -gt 0 ]]; then echo ", $skipped skipped"; fi)"
  [[ $passed -gt 0 && $failed -eq 0 ]]
}
