# Part of scripts/test: measures line coverage. Microsoft.CodeCoverage, which comes with the test SDK, instruments the libraries as the
# tests load them, and ReportGenerator merges the results of the test projects.
# shellcheck shell=bash disable=SC2154 # runs.sh sets results

report_generator_version=5.6.0
report_generator=.build/reportgenerator-$report_generator_version/reportgenerator

install_report_generator() {
  if [[ -x $report_generator ]]; then return; fi
  dotnet tool install dotnet-reportgenerator-globaltool --version $report_generator_version --tool-path "${report_generator%/*}" >/dev/null
}

# write_coverage_report: merges the files in $results, and prints a line for each project in src.
write_coverage_report() {
  local report=$results/report
  await "$report_generator" "-reports:$results/*/*.cobertura.xml" "-targetdir:$report" '-reporttypes:Html;Cobertura;TextSummary' \
    '-filefilters:-*/obj/*' -verbosity:Error || fail "the coverage report could not be written, see above"
  # The collector only warns if it cannot instrument.
  grep -q '^AkkaPaxos' "$report/Summary.txt" || fail "no coverage was recorded: check that libxml2 is installed, and the logs in $results"
  echo "line coverage:"
  awk '/^AkkaPaxos/ { printf "  %-30s %6s\n", $1, $2 }' "$report/Summary.txt"
  echo "the uncovered lines are marked in $report/index.html, and listed in Cobertura.xml in the same directory"
}

# run_coverage FILTER
run_coverage() {
  local collector project
  await install_report_generator || fail "ReportGenerator could not be installed, see above"
  await scripts/build || build_failed
  collector=$(dotnet msbuild tests/AkkaPaxos.Tests -getProperty:TraceDataCollectorDirectoryPath)
  start_results .run/coverage
  for project in $(longest_first); do
    may_match_nothing=yes spawn_in_turn run_project "$project" --filter "$1" --settings tests/coverage.runsettings \
      --test-adapter-path "$collector"
  done
  wait
  if ! compgen -G "$results/*.line" >/dev/null; then fail "no test matches $1"; fi
  write_coverage_report
  print_totals
}
