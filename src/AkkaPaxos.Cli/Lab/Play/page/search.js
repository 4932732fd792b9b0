// Runs the model checker on the server, and plays the counterexample that it finds. A finding is shown only with the run that it is about.
import { $ } from './dom.js';
import { play, stop } from './player.js';
import { countLines, enqueue, loadSample, run, start, textUpTo, wholeText } from './run.js';
import { request } from './server.js';

let pending = null; // the AbortController of the search in progress
let found = null;   // the latest finding, with the run and the position at which the search was started

const isOnCounterexample = () => found?.text && wholeText().startsWith(found.text);

/** Cancels the search in progress, and removes the results of earlier ones. */
export function resetSearch() {
  pending?.abort();
  found = null;
  $('found').textContent = $('verdict').textContent = '';
}

export function renderFinding() {
  const isAsSearched = found?.asked === textUpTo(run.at);
  if (found && !pending) found.output.textContent = found.isAboutCode || isOnCounterexample() || isAsSearched ? found.says : '';
  $('show-found').hidden = !found?.text || isOnCounterexample() || !(isAsSearched || found.isAboutCode);
}

/** The moment's invariants. The model checker checks more than those, so at the end of a counterexample its finding may be added. */
export function invariantsWithFinding({ invariants }) {
  if (!isOnCounterexample() || run.at !== countLines(found.text) || invariants.some(one => one.problem)) return invariants;
  const rule = 'The roles can make progress, reply correctly, and do not fail.';
  const lastAction = run.commands.findLast(number => number <= run.at && !/^(expect|state|note) /.test(run.lines[number - 1]));
  return [...invariants, { name: 'finding', rule, problem: found.problem, lines: lastAction ? [lastAction] : [] }];
}

const showCounterexample = ({ text, from }) => enqueue(async () => {
  stop();
  if (await loadSample(text, text.startsWith(from) ? countLines(from) : 0)) play();
});

/** While a search runs, its button cancels it. `find` resolves to a finding, and so does this function unless the search fails. */
async function search(button, output, find) {
  if (pending) return pending.abort();
  const caption = button.textContent, asked = textUpTo(run.at);
  stop();
  pending = new AbortController();
  found = null;
  renderFinding();
  [button.textContent, output.textContent] = ['Cancel', 'Searching for up to 20 seconds …'];
  const finding = await find(async (path, from) => {
    const answer = await request(path, { text: from }, pending.signal);
    return { ...answer, problem: answer.says, from };
  }).catch(error => {
    output.textContent = error.name === 'AbortError' ? '' : error.message;
  });
  [pending, button.textContent] = [null, caption];
  if (!finding) return;
  found = { ...finding, asked, output };
  renderFinding();
  if (finding.text && output.textContent) await showCounterexample(found);
  return finding;
}

/** Grades the class in a lesson's start. The grade stays, because it is true of any run. */
export const grade = text => search($('grade'), $('verdict'), async ask => ({ ...await ask('grade', text), isAboutCode: true }));

// Once requests have been handled, it may be too late for a flaw to show.
async function findViolation(ask) {
  const [first, current] = [textUpTo(start()), textUpTo(run.at)], onward = await ask('find', current);
  if (onward.text || current === first || !/^\s*propose /m.test(current)) return onward;
  $('found').textContent = 'Nothing was found after this step. Searching from the start for up to 20 seconds …';
  const fromStart = await ask('find', first);
  const says = fromStart.text ? `Nothing was found after this step, but another run has a violation: ${fromStart.says}`
    : `After this step: ${onward.says} From the start: ${fromStart.says}`;
  return { ...fromStart, says };
}

$('find').addEventListener('click', () => search($('find'), $('found'), findViolation));
$('show-found').addEventListener('click', () => showCounterexample(found));
