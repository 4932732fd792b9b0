// The playback controls. Play replays later steps if there are any, and otherwise delivers messages and waits for timers until the
// run is idle.
import { $, say } from './dom.js';
import { act, events, go, nextStep, previousStep, run, start } from './run.js';
import { awaited, valueIn, willRetry } from './waiting.js';

let session = null; // identifies the current playback
let random = 1;
let waits = 0; // how often this playback has advanced time for a timer

const maxWaits = 30; // of 100 ms each; without a majority, the roles retry forever

export function stop() {
  session = null;
  $('play').textContent = 'Play';
}

const violations = () => run.moment.invariants.filter(invariant => invariant.problem).length;

const roles = () => run.moment.nodes.flatMap(node => node.roles);
const isRecording = () => run.moment.hands.length === 0;

/** The line that Play adds next; undefined if there is nothing to do. */
async function nextLine() {
  const { messages, hands, now } = run.moment, pending = messages.filter(message => message.hands.length > 0);
  const ready = pending.filter(message => message.due === null);
  random = random * 48271 % 2147483647;
  if (ready.length > 0) return ready[$('order').value ? random % ready.length : 0].hands[0].line;
  if (pending.length > 0) return `advance ${Math.min(Math.ceil(Math.min(...pending.map(message => message.due)) - now), 9999)}ms`;
  const sync = hands.find(hand => hand.text === 'Sync disks');
  if (sync) return sync.line;
  if (awaited(run.moment) || await willRetry(run.moment)) return waits++ < maxWaits ? 'advance 100ms' : undefined;
  if (run.lines.some(line => /^\s*propose /.test(line))) return undefined;
  const send = roles().flatMap(role => role.hands).find(hand => hand.takesValue);
  return send && `${send.line}X`;
}

function advice() {
  const leaders = roles().filter(role => role.kind === 'leader');
  const needsLeader = leaders.some(role => role.hands.some(hand => hand.line.startsWith('elect ')))
    && !leaders.some(role => valueIn(role, 'active') === 'yes');
  return `${needsLeader ? 'No leader is active: start phase 1 on one' : 'Send a request'}, or wait so that timers fire.`;
}

function reasonToStop(isReplay) {
  if (isReplay || isRecording()) return 'This is the end of the run.';
  const unfinished = awaited(run.moment);
  return unfinished ? `After waiting ${maxWaits / 10} s, ${unfinished}. Restart a node, heal the network, or press Play to wait longer.`
    : `No messages are in flight. ${advice()}`;
}

const pause = () => new Promise(resolve => setTimeout(resolve, +$('speed').value));

/** Starts the playback. With `showsStart`, the current moment stays for as long as any other. A finished recording starts over. */
export async function play({ showsStart } = {}) {
  const own = session = {}, isReplay = nextStep() !== undefined, startsOver = !isReplay && isRecording();
  random = +$('seed').value || 1;
  waits = 0;
  $('play').textContent = 'Pause';
  if (startsOver) await go(start);
  if (startsOver || showsStart) await pause();
  while (session === own) {
    const before = violations(), line = isReplay || isRecording() ? undefined : await nextLine();
    if (session !== own) break;
    if (nextStep()) await go(nextStep);
    else if (line) await act(line);
    else {
      stop();
      say(reasonToStop(isReplay));
    }
    if (violations() > before) stop();
    await pause();
  }
}

export function renderPlayer() {
  $('first').disabled = $('back').disabled = run.at <= start();
  $('forward').disabled = !nextStep();
}

for (const [id, target] of Object.entries({ first: start, back: previousStep, forward: nextStep }))
  $(id).addEventListener('click', () => {
    stop();
    go(target);
  });
$('play').addEventListener('click', () => session ? stop() : play());
$('order').addEventListener('change', () => { $('seeded').hidden = !$('order').value; });
events.addEventListener('failure', stop);
