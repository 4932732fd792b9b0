// Draws the nodes with their roles, scouts and commanders, and the messages in flight as labeled arrows.
import { colorOf } from './colors.js';
import { $, fill, svg } from './dom.js';
import { labelHeight, layOut, placeLabel, route } from './layout.js';
import { collapsed, endsOf, valueOf } from './wording.js';

const maxLabels = 40, maxLabelWidth = 190, iconWidth = 24;
const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)'), touchScreen = matchMedia('(pointer: coarse)');
const ruler = Object.assign(document.createElement('canvas').getContext('2d'), { font: '12px system-ui, sans-serif' });
const widthOf = text => ruler.measureText(text).width;
let layout = null, layoutKey = '', gridKey = ''; // the grid is the layout without scouts and commanders
let labels = new Map(); // by message id

function shortened(text, width) {
  if (widthOf(text) <= width) return text;
  let length = Math.min(text.length, 60);
  while (length > 0 && widthOf(`${text.slice(0, length)}…`) > width) length--;
  return length > 0 ? `${text.slice(0, length)}…` : '';
}

/** The first of the texts that fits, or else the last one, shortened. */
const bestFit = (texts, width) => texts.find(text => widthOf(text) <= width) ?? shortened(texts.at(-1), width);

const rectangle = ({ x, y, width, height }, attributes) =>
  ['rect', { x: x - width / 2, y: y - height / 2, width, height, rx: 8, ...attributes }];

// ---- nodes ----

const titleOf = frame => ({ x: frame.x - frame.width / 2 + 16, y: frame.y - frame.height / 2 + 13, width: 20, height: 14 });

/** The most important variables of a role, each as a full and a short text. */
function summary(role) {
  const state = Object.fromEntries(role.state.map(variable => [variable.name, valueOf(variable)]));
  const number = state.ballot ?? state.ballotNum; // the paper's name, which custom roles may use
  const ballot = number ? [[`ballot ${number}`, number]] : [];
  if (state.active === 'yes') return [['★ active', '★'], ...ballot];
  if (state.active) return role.hands.some(hand => hand.line.startsWith('elect ')) ? [['passive', '']] : [['phase 1', '…'], ...ballot];
  if (state.slotOut) return [[`${state.slotOut - 1} executed`, `${state.slotOut - 1}`]];
  const known = ['phase', 'ballot', 'ballotNum', 'promised', 'accepted', 'chosen', 'answered', 'read'].filter(name => name in state);
  return (known.length > 0 ? known : Object.keys(state))
    .filter(name => !['none', '0', '0.0', '[]'].includes(state[name]) && (name === 'read' || !state[name].startsWith('[')))
    .slice(0, 2).map(name => [name === 'phase' ? state[name] : `${name} ${state[name]}`, state[name]]);
}

function drawRole(node, role, values) {
  const card = layout.cards.get(role.name), room = card.width - 4;
  const parts = node.isUp ? summary(role) : [['✕ crashed', '✕']], fitting = texts => bestFit(texts, room);
  // A low card has one line for its variables, so it shortens them from the last to the first.
  const lines = card.height > 48 || parts.length < 2 ? parts.map(fitting)
    : [fitting([[0, 0], [0, 1], [1, 1]].map(([a, b]) => `${parts[0][a]} · ${parts[1][b]}`))];
  const number = /\d*$/.exec(role.name)[0], boldRoom = room / 1.15;
  const abbreviations = [5, 3, 1].map(length => role.name.replace(/\d*$/, '').slice(0, length) + number);
  const name = [role.name, ...abbreviations].find(text => widthOf(text) <= boldRoom) ?? abbreviations.at(-1);
  const kind = widthOf(`${role.name} ${role.kind}`) + 6 <= room ? ` ${role.kind}` : '', top = card.y + 4 - 7.5 * lines.length;
  return ['g', { class: `role ${colorOf(lines.join(' '), values)}` }, rectangle(card),
    ['text', { x: card.x, y: top }, ['tspan', { class: 'name' }, name], kind],
    ...lines.map((line, i) => ['text', { class: 'variable', x: card.x, y: top + 15 * (i + 1) }, line])];
}

/** What a scout or commander is working on, or how it has ended, from the longest text to the shortest. */
function childSummary({ state: variables, outcome }) {
  if (variables.length === 0) return [''];
  const { ballot, slot, value, promises, votes } = Object.fromEntries(variables.map(variable => [variable.name, variable.value]));
  const [subject, short] = slot ? [`slot ${slot}: ${value}`, `${slot}: ${value}`] : [`ballot ${ballot}`, ballot];
  const count = (promises ?? votes).match(/\w+/g)?.length ?? 0;
  const status = outcome ?? `${count} ${slot ? 'vote' : 'promise'}${count === 1 ? '' : 's'}`;
  return [`${subject} · ${status}`, `${short} · ${status}`, subject, short, slot ?? ballot];
}

function drawChildren(role, values) {
  const parent = layout.cards.get(role.name);
  return [...new Set(role.children.map(child => layout.cards.get(child.name)))].map(card => {
    const children = role.children.filter(child => layout.cards.get(child.name) === card), [{ kind, state }] = children;
    const room = card.width - 2, name = bestFit([kind, ...kind === 'commander' ? ['cmdr'] : [], kind[0]], room / 1.1);
    const detail = bestFit(children.length > 1 ? [`${children.length} more`, `+${children.length}`] : childSummary(children[0]), room);
    const color = children.length > 1 ? '' : colorOf(state.find(variable => variable.name === 'value')?.value ?? '', values);
    const stem = Math.min(Math.max(card.x, parent.x - parent.width / 2 + 8), parent.x + parent.width / 2 - 8);
    return ['g', { class: `child ${kind} ${children.every(child => child.outcome) ? 'exited' : ''} ${color}` },
      ['title', {}, children.map(child => `${role.name}'s ${child.kind} ${childSummary(child)[0]}`).join('\n')],
      ['path', { d: `M${stem} ${parent.y + parent.height / 2}L${card.x} ${card.y - card.height / 2}` }], rectangle(card, { rx: 4 }),
      ['text', { class: 'name', x: card.x, y: card.y + (detail ? -3 : 4) }, name],
      ['text', { class: 'variable', x: card.x, y: card.y + 11 }, detail]];
  });
}

function drawNode(node, values) {
  const frame = layout.frames.get(node.name), toggle = node.hands.find(hand => /^(crash|restart) \S+$/.test(hand.line));
  const name = toggle && `${toggle.text} ${node.name}`;
  return ['g', {
    class: node.isUp ? 'node' : 'node down', 'data-node': node.name,
    ...toggle && { role: 'button', tabindex: 0, 'aria-label': name, 'data-line': toggle.line },
  },
  ...toggle ? [['title', {}, name]] : [],
  ...frame ? [rectangle(frame, { class: 'frame' }),
    ['text', { class: 'name', x: titleOf(frame).x, y: titleOf(frame).y + 4 }, node.name]] : [],
  ...node.roles.flatMap(role => [drawRole(node, role, values), ...drawChildren(role, values)])];
}

// ---- messages ----

const pathOf = points => `M${points.map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`).join('L')}`;

/** Gives each message its full label if there is room, else its kind, else only an arrowhead. Full labels stay in place. */
function placeLabels(messages) {
  const identity = ({ text, from, to }) => [text, from, to, layout.cards.get(from).x, layout.cards.get(to).x].join();
  const placed = new Map(messages.filter(m => labels.get(m.id)?.full === identity(m)).map(m => [m.id, labels.get(m.id)]));
  const obstacles = [...layout.cards.values(), ...[...layout.frames.values()].map(titleOf), ...placed.values()];
  for (const message of messages.filter(m => !placed.has(m.id))) {
    const points = route(layout, message.from, message.to), [first, last] = [points[0], points.at(-1)];
    let label = { ...points[Math.floor(points.length / 2)], width: iconWidth, height: labelHeight, text: '' };
    const texts = placed.size < maxLabels ? [shortened(message.text, maxLabelWidth), message.text.split('(')[0], ''] : [];
    for (const text of texts) {
      const box = placeLabel(layout, message, text ? Math.ceil(widthOf(text)) + iconWidth + 4 : iconWidth, obstacles);
      if (!box) continue;
      label = { ...box, text, full: text === texts[0] && identity(message) };
      obstacles.push(label);
      break;
    }
    placed.set(message.id, { ...label, first, last, angle: Math.round(Math.atan2(last.y - first.y, last.x - first.x) * 180 / Math.PI) });
  }
  return placed;
}

function drawMessage({ message, label, color }) {
  const left = label.x - label.width / 2;
  const element = svg(['g', { class: `message ${color}`, 'data-message': message.id, 'data-line': message.hands[0]?.line },
    ['title', {}, `${message.ends} ${message.text}`], rectangle(label, { rx: labelHeight / 2 }),
    ['path', { d: 'M-5 -4L6 0L-5 4L-3 0Z', transform: `translate(${left + iconWidth / 2} ${label.y}) rotate(${label.angle})` }],
    ['text', { x: left + iconWidth - 3, y: label.y + 4 }, label.text]]);
  if (!labels.has(message.id)) slide(element, [{ translate: offset(label, label.first), opacity: 0 }, {}]);
  return element;
}

const offset = (from, to) => `${to.x - from.x}px ${to.y - from.y}px`;
const slide = (element, frames) => element.animate(frames, { duration: reducedMotion.matches ? 0 : 300, easing: 'ease-out' });

/** Lets the messages that are gone travel on to their receivers, or fall if they were dropped. */
function animateRemoved(placed, command) {
  const removed = [...$('labels').children].filter(element => !placed.has(+element.dataset.message)).slice(0, maxLabels);
  $('removed').replaceChildren(...removed.map(element => {
    const label = labels.get(+element.dataset.message), copy = element.cloneNode(true);
    for (const name of ['data-message', 'data-line']) copy.removeAttribute(name);
    slide(copy, [{}, { translate: command === 'drop' ? '0 40px' : offset(label, label.last), opacity: 0 }]).onfinish = () => copy.remove();
    return copy;
  }));
}

/** The height at which the stage and the logs below it fit in the window. A touch screen scrolls instead, to keep large targets. */
function availableHeight() {
  if (touchScreen.matches) return Infinity;
  const box = id => $(id).getBoundingClientRect(), bottom = Math.max(...['stage', 'chosen', 'logs'].filter(id => box(id).height > 0)
    .map(id => box(id).bottom));
  const others = document.querySelector('header').offsetHeight + bottom - box('scene').top - box('stage').height;
  return Math.floor(document.documentElement.clientHeight - others);
}

/** Draws a moment. `command` is the first word of the line that led to it, and is missing after a jump. */
export function drawStage(moment, values, command) {
  const stage = $('stage'), roles = moment.nodes.flatMap(node => node.roles);
  const next = layOut(moment, stage.parentElement.clientWidth, availableHeight());
  const grid = `${next.width} ${next.height} ${roles.map(role => role.name + role.kind)}`;
  const key = `${grid} ${roles.map(role => role.children.map(child => child.name))}`;
  if (key !== layoutKey) [layout, layoutKey] = [next, key];
  if (grid !== gridKey) {
    [gridKey, labels, command] = [grid, new Map(), null];
    stage.setAttribute('width', layout.width);
    stage.setAttribute('height', layout.height);
  }
  const messages = collapsed(moment.messages)
    .map(m => ({ ...m, ends: endsOf(m, moment.nodes), from: m.fromChild ?? m.from, to: m.toChild ?? m.to }))
    .filter(message => route(layout, message.from, message.to));
  const placed = placeLabels(messages);
  fill($('nodes'), moment.nodes.map(node => drawNode(node, values)), svg);
  const firstRole = name => moment.nodes.find(node => node.name === name).roles[0].name;
  fill($('arrows'), [
    ...moment.cuts.map(cut => ['cut', firstRole(cut.one), firstRole(cut.other)]),
    ...messages.map(({ id, from, to, text }) => [`arrow ${colorOf(text, values)}`, from, to, id]),
  ], ([kind, from, to, id]) => svg(['path', { class: kind, d: pathOf(route(layout, from, to)), 'data-message': id }]),
  item => `${key} ${item}`);
  if (command) animateRemoved(placed, command);
  const items = messages.map(message => ({ message, label: placed.get(message.id), color: colorOf(message.text, values) }));
  fill($('labels'), items, drawMessage,
    ({ message, label, color }) => [message.id, message.from, message.to, message.text, label.x, label.y, label.text, color].join());
  labels = placed;
}
