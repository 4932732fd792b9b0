# Replaces scripts/test on systems without Linux and bash 4.4. It must run on the bash 3.2 and the BSD tools of macOS.
# shellcheck shell=bash
set -e
source scripts/testing/filters.sh

fail() {
  echo "scripts/test: $*" >&2
  exit 2
}

requirement="needs Linux and bash 4.4, but this is $OSTYPE with bash $BASH_VERSION"
omitted='the 100 seeds and the installation of test tools'
filter=$fast_filter
case "$*" in
  '' | --quick)
    if [[ $1 == --quick || $OSTYPE != linux* ]]; then
      export AKKAPAXOS_QUICK=1
      filter=$quick_filter
      omitted="the tests that start processes, $omitted"
    fi
    set -- --filter "$filter" ;;
  --slow)
    filter=$ci_filter
    if [[ $OSTYPE != linux* ]]; then
      filter=$in_process_filter
      omitted="the tests that start processes, $omitted"
    fi
    set -- --filter "$filter" ;;
  *--all* | *--background* | *--part* | *--status* | *--coverage*)
    fail "$* $requirement: run it in a Linux container, or use --filter NAME" ;;
  *--quick* | *--slow*) fail "cannot combine $*: see scripts/test --help" ;;
esac

echo "scripts/test: the runner $requirement: falling back to dotnet test, which leaves out $omitted" >&2
scripts/build
exec dotnet test AkkaPaxos.sln -c Release --no-build "$@"
