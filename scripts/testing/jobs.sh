# Part of scripts/test: runs each step in a process group of its own, so that an interruption also ends the nodes that the step started.

fail() {
  echo "scripts/test: $*" >&2
  exit 2
}

# Descriptors 7 and 8 hold locks. Build servers outlive a step, so they must not inherit them.
spawn() {
  set -m
  guarded "$@" </dev/null 7>&- 8>&- &
  set +m
}

# Runs a step, and ends its process group if this script dies without running its trap.
guarded() {
  { while kill -0 $$; do sleep 1; done; kill -TERM 0; } >/dev/null 2>&1 &
  local guard=$! code
  disown
  "$@"
  code=$?
  kill $guard
  return $code
}

await() {
  spawn "$@"
  wait $!
}

# Starts a step that uses only CPU time that the others leave over. It must not depend on the clock.
spawn_idle() {
  spawn at_lowest_priority "$@"
  idle_job=$!
}

at_lowest_priority() {
  renice -n 19 -p $BASHPID >/dev/null
  "$@"
}

# Starts a step as soon as fewer than three are running, not counting an idle one.
spawn_in_turn() {
  while [[ $(jobs -rp | grep -cvx "${idle_job:-}") -ge 3 ]]; do wait -n; done
  spawn "$@"
}

stop_jobs() {
  trap '' INT TERM HUP
  local job
  # A node that a test has paused takes the signal only once it continues.
  for job in $(jobs -p); do kill -TERM -- "-$job" && kill -CONT -- "-$job"; done 2>/dev/null
  wait 2>/dev/null
  echo "scripts/test: interrupted" >&2
  exit 130
}
trap stop_jobs INT TERM HUP
