// The page holds the run as the text of a scenario. Whatever the player does adds a line to it, and the server says what there is to see
// after the last line. A step back is a shorter text.
import { fill, make } from './dom.js';
import { colour, draw, point } from './stage.js';

const $ = id => document.getElementById(id);
let course = { beginnings: [], lessons: [] };
let lesson = null;       // its number in the course
let lines = [];          // the run's text, with what was played later than the present moment
let commands = [];       // the numbers of the lines that are commands, from 1
let at = 0;              // how many lines have been played
let moment = null;       // what there is to see after them
let playing = null;      // by what a run that goes on by itself is known
let before = [];         // the nodes as they were shown last
let chance = 1;          // of messages at random
const known = new Map(); // moments, by task and text

const say = text => { $('say').textContent = text; };

// ---- the server ----

async function get(path, order) {
  const answer = await fetch(path, order && { method: 'POST', body: JSON.stringify(order) }).catch(() => null);
  if (!answer) throw new Error('The playground server has stopped. Run akkapaxos play again.');
  const content = await answer.json();
  if (!answer.ok) throw new Error(content.problem);
  return content;
}

async function ask(text) {
  const task = lesson === null ? [] : course.lessons[lesson].goal, key = `${task.join('\n')}\n\n${text}`;
  if (!known.has(key)) {
    if (known.size > 300) known.clear();
    known.set(key, await get('run', { text, task }));
  }
  return known.get(key);
}

// One thing after the other: a click that comes while the server plays waits for its turn.
let turn = Promise.resolve();
const inTurn = work => (turn = turn.then(work).catch(error => { stop(); say(error.message); }));

// ---- the run ----

const textTo = count => `${lines.slice(0, count).join('\n')}\n`;
const isSilent = line => line.trim() === '' || line.trimStart().startsWith('#');

/** Begins a run: at its end, or where so many lines have been played. */
async function load(text, count) {
  const whole = await ask(text);
  lines = whole.text.trimEnd().split('\n');
  commands = whole.lines.filter(l => !l.isDeclaration).map(l => l.number);
  await show(count === undefined ? lines.length : count, 'none');
}

const beginning = () => (commands[0] ?? lines.length + 1) - 1;

const broken = of => of?.invariants.filter(i => i.problem).length ?? 0;

async function show(count, how) {
  const shown = await ask(textTo(count));
  if (broken(shown) > broken(moment)) stop();
  [moment, at] = [shown, count];
  render(how);
}

/** Does what a line says, after the present moment. What was played later is gone. */
const act = line => inTurn(async () => {
  const text = `${textTo(at)}${line}\n`, next = await ask(text), done = next.lines.at(-1);
  if (done.problem) throw new Error(`${line}: ${done.problem}`);
  say('');
  lines = [...lines.slice(0, at), line];
  commands = [...commands.filter(n => n <= at), lines.length];
  await show(lines.length, line.split(' ')[0]);
});

const go = count => inTurn(async () => {
  say('');
  await show(count, count > at ? lines[count - 1].split(' ')[0] : 'none');
});

const forward = () => commands.find(n => n > at);
const back = () => commands.findLast(n => n < at && n <= lines.length) ?? beginning();

// ---- by itself ----

function stop() {
  playing = null;
  $('play').textContent = 'Play';
}

// What was played before comes again; after that the messages that wait arrive.
async function playOn(run) {
  while (playing === run) {
    const next = forward(), waiting = moment.messages.filter(m => m.due === null && m.hands.length > 0);
    if (next) await go(next);
    else if (waiting.length > 0) {
      chance = chance * 48271 % 2147483647;
      await act(waiting[$('order').value ? chance % waiting.length : 0].hands[0].line);
    } else stop();
    await new Promise(done => setTimeout(done, +$('speed').value));
  }
}

// ---- what there is to see ----

const button = hand => make('button', hand.text, { 'data-line': hand.line });

// A button may be gone after it was used. Who uses the keyboard goes on at the one that has come into its place.
function keepFocus() {
  const focused = document.activeElement, list = focused.closest('#asks, #hands, #messages, #roles, #lines');
  const fields = () => [...list.querySelectorAll('button, input')], place = list && fields().indexOf(focused);
  return () => {
    if (list && !focused.isConnected) (fields()[place] ?? fields().at(-1) ?? $('line')).focus({ preventScroll: true });
  };
}

function render(how) {
  const focus = keepFocus();
  const values = [...new Set(lines.map(l => /^\s*propose \S+ -> \S+ (\S+)/.exec(l)?.[1]).filter(v => v))];
  draw($('stage'), moment, values, how, act, light);
  renderLamps();
  fill($('chosen'), moment.chosen.map(({ slot, value, ballot, by }) =>
    [`${slot ? `Slot ${slot}: ` : ''}${value} is chosen under ${ballot} by ${by.join(' ')}. `, colour(value, values)]),
  ([text, ink]) => make('span', text, { class: ink }));
  renderAsks(values);
  fill($('hands'), moment.hands, button);
  renderMessages(values);
  renderRoles();
  renderLines();
  $('drawing').textContent = moment.drawing;
  $('first').disabled = $('back').disabled = at <= beginning();
  $('forward').disabled = !forward();
  renderGoal();
  focus();
  requestAnimationFrame(scroll); // the page is laid out once, and not here as well
  clearTimeout(keeping);
  keeping = setTimeout(keep, 200);
}

function scroll() {
  const list = $('lines'), now = list.querySelector('.at');
  if (now) list.scrollTop = now.offsetTop - list.offsetTop - list.clientHeight / 2;
  $('drawing').scrollTop = $('drawing').scrollHeight;
}

function renderLamps() {
  fill($('lamps'), moment.invariants.map(({ name, rule, problem }) => ({ name, rule, isBroken: problem !== null })), i => {
    const lamp = make('li', i.name, { title: i.rule, class: i.isBroken ? 'bad' : '' });
    lamp.append(make('span', i.isBroken ? ' is violated' : ' holds', { class: 'hidden' }));
    return lamp;
  });
  const by = numbers => numbers.map(n => `“${lines[n - 1].trim()}” (line ${n})`).join(' and ');
  fill($('broken'), moment.invariants.filter(i => i.problem).map(i => `${i.rule} Violated: ${i.problem}, by ${by(i.lines)}.`),
    text => make('p', text));
}

// For each client a value, and whom to ask for it.
function renderAsks(values) {
  const next = [...'XYZUVWABCDEFGH'].find(v => !values.includes(v)) ?? `X${values.length}`;
  const askers = moment.nodes.flatMap(n => n.roles).filter(r => r.hands.some(h => h.takesValue));
  fill($('asks'), askers.map(({ name, hands }) => ({ name, hands, next })), ({ name, hands, next }) => {
    const row = make('div'), value = make('input', '', { value: next, 'aria-label': `Value proposed by ${name}` });
    const asks = hands.filter(h => h.takesValue).map(h => [h, button(h)]), reads = hands.filter(h => h.line.startsWith('ask '));
    const complete = () => asks.forEach(([h, b]) => { b.dataset.line = h.line + value.value.trim(); });
    value.addEventListener('input', complete);
    complete();
    row.append(make('span', `${name} proposes`), value, ...asks.map(([, b]) => b), ...reads.map(button));
    return row;
  });
}

function renderMessages(values) {
  const wait = ({ due }) => due === null ? '' : ` in ${Math.round(due - moment.now)} ms`;
  fill($('messages'), moment.messages, message => {
    const row = make('li', '', { 'data-message': message.id }), what = make('span', '', { class: 'what' });
    what.append(make('span', `${message.from} → ${message.to} `, { class: 'ends' }),
      make('span', message.text, { class: colour(message.text, values) }), wait(message));
    row.append(what, ...message.hands.map(button));
    for (const event of ['pointerenter', 'focusin']) row.addEventListener(event, () => light(message.id));
    for (const event of ['pointerleave', 'focusout']) row.addEventListener(event, () => light(null));
    return row;
  }, message => [message.id, message.hands[0]?.line, message.hands.at(-1)?.text, colour(message.text, values), wait(message)].join());
}

function renderRoles() {
  const earlier = new Map(before.flatMap(n => n.roles).map(r => [r.name, new Map(r.state.map(v => [v.name, v.value]))]));
  const changed = (role, { name, value }) => (earlier.get(role.name)?.get(name) ?? value) !== value;
  fill($('roles'), moment.nodes.map(node =>
    ({ ...node, roles: node.roles.map(role => ({ ...role, state: role.state.map(v => ({ ...v, isNew: changed(role, v) })) })) })), node => {
    const card = make('article', '', { class: node.isUp ? '' : 'down' });
    const row = hands => {
      const element = make('div', '', { class: 'role-hands' });
      element.append(...hands.map(button));
      return element;
    };
    if (node.roles.length > 1) card.append(make('h3', `${node.name}${node.isUp ? '' : ' is down'}`));
    for (const role of node.roles) {
      const title = make('h3', `${role.name} `), state = make('dl');
      title.append(make('span', node.isUp ? role.kind : `${role.kind}, down`));
      for (const { name, value, isNew } of role.state) state.append(make('dt', name), make('dd', value, { class: isNew ? 'changed' : '' }));
      card.append(title, state, row(role.hands.filter(h => !h.takesValue && !h.line.startsWith('ask '))));
    }
    card.append(row(node.hands));
    return card;
  });
  before = moment.nodes;
}

function renderLines() {
  const guilty = new Set(moment.invariants.flatMap(i => i.lines));
  fill($('lines'), lines.map((line, i) => ({
    line, to: Math.max(i + 1, beginning()),
    marks: [i + 1 > at && 'later', i + 1 === at && 'at', guilty.has(i + 1) && 'guilty'].filter(mark => mark).join(' '),
  })), ({ line, to, marks }) => {
    if (isSilent(line)) return make('li', line, { class: 'comment' });
    const row = make('li');
    row.append(make('button', line, { class: marks, 'data-go': to }));
    return row;
  });
}

// Shows which dot a message of the list is, and the other way round.
function light(id) {
  for (const one of document.querySelectorAll('.lit')) one.classList.remove('lit');
  for (const one of document.querySelectorAll(`[data-message="${id}"]`)) one.classList.add('lit');
  point(id);
}

// ---- lessons ----

function renderLesson() {
  $('lesson').hidden = lesson === null;
  if (lesson === null) return;
  const { title, text, task } = course.lessons[lesson];
  $('title').textContent = `${lesson + 1}. ${title}`;
  $('text').replaceChildren(...text.map(paragraph => make('p', paragraph)));
  $('task').textContent = task;
  $('next').hidden = lesson + 1 === course.lessons.length;
}

function renderGoal() {
  if (lesson === null) return;
  const isSolved = moment.task.every(part => part.missing === null);
  $('goal').replaceChildren(...moment.task.map(part => {
    const isDone = part.missing === null;
    const row = make('li', isDone ? '✓ ' : '○ ', { class: isDone ? 'done' : '', title: part.missing ?? '' });
    row.append(make('code', part.line.replace(/^expect /, '')));
    return row;
  }));
  if (isSolved) $('goal').append(make('li', 'Solved.', { class: 'done', id: 'solved' }));
}

/** Begins what the list at the top names: `lesson 3`, or `run 0`. */
const begin = what => inTurn(async () => {
  stop();
  say('');
  const [kind, number] = what.split(' ');
  lesson = kind === 'lesson' ? +number : null;
  renderLesson();
  before = [];
  await load(lesson === null ? course.beginnings[+number].text : course.lessons[lesson].start);
});

// ---- links ----

async function packed(text) {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream('deflate-raw'));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  return btoa(Array.from(bytes, b => String.fromCharCode(b)).join('')).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

async function unpacked(text) {
  const bytes = Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), c => c.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate-raw'))).text();
}

let kept = '', keeping = null; // the address as this page has made or read it; the timer that makes it anew

// The address has the whole run, a moment after each step.
async function keep() {
  if (course.isRecording) return;
  const link = new URLSearchParams({ ...(lesson === null ? {} : { lesson: lesson + 1 }), at, run: await packed(textTo(lines.length)) });
  if (location.hash !== kept) return; // somebody has followed another link
  kept = `#${link}`;
  history.replaceState(null, '', kept);
}

async function open() {
  if (course.isRecording) {
    await load(course.start);
    $('about').textContent = lines[0].slice(2);
    return show(beginning(), 'none');
  }
  kept = location.hash;
  const link = new URLSearchParams(kept.slice(1)), number = +link.get('lesson');
  lesson = number >= 1 && number <= course.lessons.length ? number - 1 : null;
  $('begin').value = lesson === null ? '' : `lesson ${lesson}`;
  renderLesson();
  if (link.has('run')) {
    const text = await unpacked(link.get('run')).catch(() => { throw new Error('The link is incomplete or corrupt.'); });
    return load(text, Math.min(+link.get('at') || 0, text.trimEnd().split('\n').length) || undefined);
  }
  if (lesson !== null) return load(course.lessons[lesson].start);
  await load(course.start);
  if (commands.length > 0) await show(beginning(), 'none');
}

// ---- the hands ----

document.addEventListener('click', event => {
  const { line, go: to } = event.target.closest?.('button')?.dataset ?? {};
  if (line) act(line);
  else if (to) go(+to);
});
$('type').addEventListener('submit', event => {
  event.preventDefault();
  const line = $('line').value.trim();
  if (line && !isSilent(line)) act(line).then(() => { if (!$('say').textContent) $('line').value = ''; });
});
$('begin').addEventListener('change', () => { if ($('begin').value) begin($('begin').value); });
$('first').addEventListener('click', () => go(beginning()));
$('back').addEventListener('click', () => go(back()));
$('forward').addEventListener('click', () => go(forward()));
$('play').addEventListener('click', () => {
  if (playing !== null) return stop();
  chance = +$('seed').value || 1;
  $('play').textContent = 'Stop';
  playOn(playing = {});
});
$('order').addEventListener('change', () => { $('seeded').hidden = !$('order').value; });
$('way').addEventListener('click', () => inTurn(async () => {
  const { start, way } = course.lessons[lesson], from = start.trimEnd().split('\n').length;
  await load(`${start}${way.join('\n')}\n`, from);
  say('Step forward, or press Play.');
}));
$('next').addEventListener('click', () => {
  $('begin').value = `lesson ${lesson + 1}`;
  begin($('begin').value);
  $('title').scrollIntoView({ block: 'nearest' });
});
$('find').addEventListener('click', () => inTurn(async () => {
  say('Searching all states reachable from here, for up to 20 seconds …');
  const found = await get('find', { text: textTo(at) });
  if (found.text) {
    const before = moment.lines.length;
    await load(found.text);
    await show(moment.lines[before - 1].number, 'none');
  }
  say(found.text ? `Found: ${found.says}. Step forward, or press Play.` : found.says);
}));
const copy = (text, what) => navigator.clipboard.writeText(text)
  .then(() => say(`${what} was copied.`), () => say('The browser denied access to the clipboard.'));
$('link').addEventListener('click', () => keep().then(() => copy(location.href, 'The link')));
$('copy').addEventListener('click', () => copy(moment.file, 'The scenario'));
$('save').addEventListener('click', () => {
  const link = make('a', '', { href: URL.createObjectURL(new Blob([moment.file])), download: 'run.scenario' });
  link.click();
  URL.revokeObjectURL(link.href);
});
addEventListener('hashchange', () => { if (location.hash !== kept) inTurn(open); });

inTurn(async () => {
  course = await get('course');
  document.body.classList.toggle('recorded', course.isRecording);
  const group = (label, options) => {
    const element = make('optgroup', '', { label });
    element.append(...options.map(([value, text]) => make('option', text, { value })));
    return element;
  };
  $('begin').append(make('option', 'with …', { value: '' }),
    group('Lessons', course.lessons.map((l, i) => [`lesson ${i}`, `${i + 1}. ${l.title}`])),
    group('Runs', course.beginnings.map((b, i) => [`run ${i}`, b.title])));
  await open();
});
