# Part of scripts/test: tells whether a change can affect the tests that have the trait Guards.
# shellcheck shell=bash

# paths_guarded_by GUARD: prints git pathspecs, one per line.
paths_guarded_by() {
  printf '%s\n' 'Directory.*' global.json .ci 'scripts/test*' tests/Directory.Build.targets tests/AkkaPaxos.Testing ':!*.md'
  case $1 in
    # All that the simulator and the searches could run, so that a new folder counts until it is listed here.
    protocol)
      printf '%s\n' src hocon tests/AkkaPaxos.{TestKit,Experiments,Cli}.Tests tests/AkkaPaxos.Scenarios ':!src/*/PublicAPI.*' \
        ':!src/AkkaPaxos/Typed' ':!src/AkkaPaxos.'{Analyzers,AspNetCore,Aspire.Hosting,Client,Client.Grpc,Coordination,Gateway,Hosting} ;;
    scripts) printf '%s\n' scripts tests/AkkaPaxos.Cli.Tests ;;
    benchmarks) printf '%s\n' 'tests/AkkaPaxos.Benchmarks*' tests/AkkaPaxos.Cluster.Tests samples/Seats 'src/*/PublicAPI.*' ;;
  esac
}

# differs_from COMMIT [PATHSPEC...]: includes untracked files.
differs_from() { ! git diff --quiet "$1" -- "${@:2}" || [[ -n $(git ls-files --others --exclude-standard -- "${@:2}") ]]; }

# is_affected GUARD: true unless the change is known. It is what differs from $AKKAPAXOS_BASE, or else from the upstream branch.
is_affected() {
  local base paths
  [[ -e .git ]] && base=$(git merge-base HEAD "${AKKAPAXOS_BASE:-@{upstream\}}" 2>/dev/null) && differs_from "$base" || return 0
  mapfile -t paths < <(paths_guarded_by "$1")
  differs_from "$base" "${paths[@]}"
}

# Prints what to append to a filter, so that it leaves out the tests that the change cannot affect.
unaffected_filter() {
  local guard
  for guard in protocol scripts benchmarks; do
    if is_affected $guard; then continue; fi
    echo "scripts/test: leaving out the tests with Guards=$guard, because their code has not changed" >&2
    printf '&Guards!=%s' $guard
  done
}
