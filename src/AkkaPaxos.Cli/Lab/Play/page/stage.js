// Draws who takes part and which messages wait. What it knows of a role is its name, its node and its variables.
import { fill, svg } from './dom.js';

const radius = 21, down = 84;
const calm = matchMedia('(prefers-reduced-motion: reduce)'), phone = matchMedia('(max-width: 500px)');
// The first of these that a role has stands below its name.
const told = ['accepted', 'chosen', 'executed', 'phase', 'active'];

/** The class with the colour of the value that a text has, by the order in which values were proposed; '' where it has none. */
export function colour(text, values) {
  if (values.length === 0) return '';
  const words = text.split(/[^\p{L}\p{N}_.-]+/u), found = values.findLastIndex(value => words.includes(value));
  return found < 0 ? '' : `value-${found % 5}`;
}

// What stands below a role's name.
function toldOf(node, role) {
  if (!node.isUp) return 'down';
  const { name, value } = told.map(one => role.state.find(v => v.name === one)).find(v => v) ?? { value: 'none' };
  return value === 'yes' ? name : ['none', 'no', '[]'].includes(value) ? '' : value;
}

/** Where each role stands: a column for each kind where roles are alone on their nodes, else a column for each node. */
function places(nodes, across) {
  const place = new Map(), frames = [], columns = [];
  for (const node of nodes) {
    const kind = node.roles.length > 1 ? node.name : node.roles[0].kind;
    let column = columns.find(c => c.kind === kind);
    if (!column) columns.push(column = { kind, roles: [], isNode: node.roles.length > 1 });
    column.roles.push(...node.roles);
  }
  const most = Math.max(...columns.map(c => c.roles.length)), height = most * down + 30;
  columns.forEach((column, i) => {
    const x = i * across + across / 2;
    column.roles.forEach((role, j) => place.set(role.name, { x, y: (j + .5) * (height - 30) / column.roles.length + 24 }));
    frames.push({ x, title: column.isNode ? column.kind : `${column.kind}s`, isNode: column.isNode });
  });
  return { place, frames, width: columns.length * across, height };
}

// The way from one role to another. It goes around the roles that stand between them.
function way(a, b, across) {
  const sameColumn = a.x === b.x, passes = Math.abs(b.y - a.y) < down / 2 && Math.abs(b.x - a.x) > across;
  const x = (a.x + b.x) / 2 + (sameColumn ? 76 * Math.sign(b.y - a.y) : 0), y = (a.y + b.y) / 2 - (passes ? 76 : 0);
  return {
    line: `M${a.x} ${a.y}Q${x} ${y} ${b.x} ${b.y}`,
    at: t => {
      const [from, bend, to] = [(1 - t) ** 2, 2 * t * (1 - t), t ** 2];
      return { x: from * a.x + bend * x + to * b.x, y: from * a.y + bend * y + to * b.y };
    },
  };
}

// Between a sender and a receiver the oldest message is farthest.
function spots(messages, place, across) {
  const seen = new Map(), spot = new Map();
  for (const message of messages) {
    const key = `${message.from} ${message.to}`, n = seen.get(key) ?? 0;
    seen.set(key, n + 1);
    const [a, b] = [place.get(message.from), place.get(message.to)];
    if (!a || !b) continue;
    const { line, at } = way(a, b, across);
    // Messages of two senders would meet where their ways cross.
    spot.set(message.id, { ...at((a.y / down % 2 < 1 ? .42 : .52) / (1 + n * .35)), a, b, line, text: message.text });
  }
  return spot;
}

const layers = ['ways', 'roles', 'dots', 'gone', 'label'].map(name => svg(['g', { class: name }]));
const [ways, roles, dots, gone, label] = layers;
let last = { spot: new Map(), ink: new Map(), width: 0 };

/** Draws a moment. `act` is called with the line of a message that is clicked, `light` with the one that is pointed at. */
export function draw(stage, moment, values, how, act, light) {
  if (!ways.parentNode) stage.append(...layers);
  const across = phone.matches ? 88 : 150; // four columns have room without being made smaller
  const { place, frames, width, height } = places(moment.nodes, across), spot = spots(moment.messages, place, across);
  const ink = new Map(moment.messages.map(message => [message.id, colour(message.text, values)]));
  const box = `0 0 ${width} ${height}`;
  if (stage.getAttribute('viewBox') !== box) stage.setAttribute('viewBox', box); // it would be laid out anew
  stage.setAttribute('aria-label', `${moment.nodes.length} nodes, ${moment.messages.length} messages in flight: see the lists below`);

  const cuts = moment.cuts.map(cut =>
    [cut.one, cut.other].map(name => place.get(moment.nodes.find(node => node.name === name).roles[0].name)));
  fill(ways, [
    ...frames.map(f => ['text', { class: 'small', x: f.x, y: 14 }, f.title]),
    ...frames.filter(f => f.isNode)
      .map(f => ['rect', { class: 'node', x: f.x - across / 2 + 6, y: 20, width: across - 12, height: height - 24, rx: 8 }]),
    ...[...new Set([...spot.values()].map(at => at.line))].map(line => ['path', { class: 'way', d: line }]),
    ...cuts.map(([a, b]) => ['line', { class: 'cut', x1: a.x, y1: a.y, x2: b.x, y2: b.y }]),
  ], svg);
  fill(roles, moment.nodes.flatMap(node => node.roles.map(role => {
    const { x, y } = place.get(role.name), text = toldOf(node, role), most = across / 7.5;
    return ['g', { class: node.isUp ? 'role' : 'role down' }, ['circle', { class: colour(text, values), cx: x, cy: y, r: radius }],
      ['text', { x, y: y + 4 }, role.name],
      ['text', { class: 'small', x, y: y + radius + 13 }, text.length > most ? `${text.slice(0, most - 1)}…` : text]];
  })), svg);
  fill(dots, moment.messages.filter(m => spot.has(m.id)), ({ id, hands }) => {
    const { x, y, a } = spot.get(id), dot = svg(['circle', { class: `dot ${ink.get(id)}`, 'data-message': id, cx: x, cy: y, r: 7 }]);
    if (hands.length > 0) dot.addEventListener('click', () => act(hands[0].line));
    dot.addEventListener('pointerenter', () => light(id));
    dot.addEventListener('pointerleave', () => light(null));
    if (!last.spot.has(id)) move(dot, a.x - x, a.y - y, 0, 0);
    return dot;
  }, ({ id, hands }) => `${id} ${spot.get(id).x} ${spot.get(id).y} ${ink.get(id)} ${hands[0]?.line}`);

  // What has gone goes on to its receiver, or falls.
  const left = how === 'none' || calm.matches ? [] : [...last.spot].filter(([id]) => !spot.has(id)).slice(0, 60);
  gone.replaceChildren(...left.map(([id, { x, y, b }]) => {
    const ghost = svg(['circle', { class: `dot ${last.ink.get(id)}`, cx: x, cy: y, r: 7 }]);
    move(ghost, 0, 0, ...(how === 'drop' ? [0, 40, 0] : [b.x - x, b.y - y])).onfinish = () => ghost.remove();
    return ghost;
  }));
  last = { spot, ink, width };
  point(null);
}

/** Writes what the message with a dot is; null: nothing. */
export function point(id) {
  const at = last.spot.get(id);
  label.replaceChildren(...(at ? [svg(['text', { x: Math.min(Math.max(at.x, 60), last.width - 60), y: at.y - 12 }, at.text])] : []));
}

function move(element, x1, y1, x2, y2, opacity = 1) {
  if (calm.matches) return null;
  return element.animate([{ transform: `translate(${x1}px, ${y1}px)`, opacity: 1 }, { transform: `translate(${x2}px, ${y2}px)`, opacity }],
    { duration: 250, easing: 'ease-out' });
}
