// The geometry of the stage, in CSS pixels, so that text keeps its size on every screen. Each kind of role has a row, and the roles of one
// node share a column.

const maxCardWidth = 128, minColumnWidth = 48, frameHeader = 24, samples = 40;
const childHeight = 32, childGap = 7, minChildWidth = 44, maxChildWidth = 168;
const laneHeight = 26;
export const labelHeight = 24;

// In a recording a node has only the roles that take part, so the first node does not give their order.
const multiPaxosRows = ['client', 'replica', 'leader', 'scout', 'commander', 'confirmer', 'acceptor'];

// From roomy to tight. `spared` is the number of lanes that each gap between rows gives up.
const densities = [
  { cardHeight: 52, arrowRoom: 10, spared: 0 },
  { cardHeight: 38, arrowRoom: 8, spared: 0 },
  { cardHeight: 38, arrowRoom: 8, spared: 1 },
  { cardHeight: 34, arrowRoom: 4, spared: 1 },
];

const overlap = (a, b, gap = 0) =>
  Math.abs(a.x - b.x) < (a.width + b.width) / 2 + gap && Math.abs(a.y - b.y) < (a.height + b.height) / 2 + gap;
const contains = (box, point, gap) => overlap(box, { ...point, width: 0, height: 0 }, gap);

// Most messages travel to and from the acceptors, or between the replicas of a variant that has no slots. Those get more room.
function laneCount(above, below, isLeaderless) {
  if (isLeaderless) return above.kind === 'replica' ? 8 : 2;
  return below.kind === 'acceptor' ? 4 : 2;
}

/** Lines up a role's scouts and commanders below its card. If there are too many, the last card represents all that remain. */
function placeChildren(cards, children, parent, room) {
  const count = Math.min(children.length, Math.max(Math.floor(room / minChildWidth), 1));
  const step = Math.min(room / count, maxChildWidth), y = parent.y + parent.height / 2 + childGap + childHeight / 2;
  const boxes = Array.from({ length: count }, (_, i) =>
    ({ x: parent.x + (i - (count - 1) / 2) * step, y, width: step - 3, height: childHeight, row: parent.row + .5 }));
  children.forEach((child, i) => cards.set(child.name, boxes[Math.min(i, count - 1)]));
}

function layOutAt({ cardHeight, arrowRoom, spared }, { nodes, logs }, availableWidth) {
  const servers = nodes.filter(node => node.name !== node.roles[0].name);
  const roles = nodes.flatMap(node => node.roles.map(role => ({ node, role })));
  const kinds = roles.map(({ role }) => role.kind), first = kinds.includes('leader') ? multiPaxosRows : [];
  const rows = [...new Set([...first, ...kinds])].map(kind => roles.filter(({ role }) => role.kind === kind)).filter(row => row.length > 0);
  const width = Math.max(availableWidth, minColumnWidth * Math.max(servers.length, ...rows.map(row => row.length)));
  const cards = new Map(), lanes = []; // lanes: the heights between rows at which labels are placed
  const isLeaderless = logs.length === 0 && roles.some(({ role }) => role.kind === 'replica' && role.state.length > 0);
  let top = 4, isInFrame = false;
  const addLanes = wanted => {
    const count = wanted - spared;
    for (let i = 0; i < count; i++) lanes.push(top + arrowRoom + (i + .5) * laneHeight);
    top += count * laneHeight + 2 * arrowRoom;
  };
  rows.forEach((row, index) => {
    const opensFrame = !isInFrame && servers.includes(row[0].node);
    isInFrame ||= opensFrame;
    if (index > 0) addLanes(laneCount(rows[index - 1][0].role, row[0].role, isLeaderless));
    else if (opensFrame) top += frameHeader;
    row.forEach(({ node, role }, place) => {
      const [column, columns] = servers.includes(node) ? [servers.indexOf(node), servers.length] : [place, row.length];
      const step = width / columns, cardWidth = Math.min(maxCardWidth, step - (step > 100 ? 16 : 10));
      cards.set(role.name,
        { x: (column + .5) * step, y: top + cardHeight / 2, width: cardWidth, height: cardHeight, row: index, kind: role.kind });
      placeChildren(cards, role.children, cards.get(role.name), step - 8);
    });
    top += cardHeight;
    // Leaders always have room for children, so that the rows stay in place when one starts.
    if (row.some(({ role }) => role.kind === 'leader' || role.children.length > 0)) top += childGap + childHeight;
  });
  if (isLeaderless && rows.at(-1)[0].role.kind === 'replica') addLanes(laneCount(rows.at(-1)[0].role, null, isLeaderless));
  const frames = new Map(servers.map(node => {
    const own = node.roles.map(role => cards.get(role.name)), ys = own.map(card => card.y);
    const [from, to] = [Math.min(...ys) - cardHeight / 2 - frameHeader, Math.max(...ys) + cardHeight / 2 + 6];
    return [node.name, { x: own[0].x, y: (from + to) / 2, width: width / servers.length - 6, height: to - from }];
  }));
  return { cards, frames, lanes, width, height: top + 8, routes: new Map() };
}

/**
 * Places a card for each role and child, and a frame around each node that hosts roles. All boxes are given by their center and size. The
 * layout is the roomiest that fits the height, or else the tightest.
 */
export function layOut(moment, width, height) {
  const layouts = densities.map(density => layOutAt(density, moment, width));
  return layouts.find(layout => layout.height <= height) ?? layouts.at(-1);
}

function curve(from, to, bend) {
  const [dx, dy] = [to.x - from.x, to.y - from.y], length = Math.hypot(dx, dy);
  const control = { x: (from.x + to.x) / 2 - dy / length * bend, y: (from.y + to.y) / 2 + dx / length * bend };
  return Array.from({ length: samples + 1 }, (_, i) => {
    const t = i / samples, [a, b, c] = [(1 - t) ** 2, 2 * t * (1 - t), t ** 2];
    return { x: a * from.x + b * control.x + c * to.x, y: a * from.y + b * control.y + c * to.y };
  });
}

// A message from a role to itself leaves at the bottom of its card and returns there.
const loop = ({ x, y, height }) => Array.from({ length: 13 }, (_, i) =>
  ({ x: x - 18 * Math.cos(i * Math.PI / 12), y: y + height / 2 + 2 + 22 * Math.sin(i * Math.PI / 12) }));

// An arrow within a row arcs through the lanes below it, or above it if it has none. Each direction has half of them; long arcs are deeper.
function bends(layout, from, to) {
  if (from.row !== to.row) return [16, 70, -70, 120, -120, 170, -170, 220, -220];
  const cards = [...layout.cards.values()], next = cards.find(card => card.row === from.row + 1), direction = Math.sign(to.x - from.x);
  const below = layout.lanes.filter(y => y > from.y && y < (next?.y ?? Infinity)).length, half = below / 2 || 1;
  const skipped = cards.filter(card => card.row === from.row && (card.x - from.x) * (card.x - to.x) < 0).length;
  const lane = Math.max(Math.min(skipped, half - 1), 0) + (direction < 0 ? Math.floor(half) : 0);
  const firstLane = below > 0 ? layout.lanes.find(y => y > from.y) - from.y : from.height / 2 + laneHeight;
  return [(below > 0 ? 2 : -2) * direction * (firstLane + lane * laneHeight)];
}

/** The points of an arrow between two roles. It avoids other cards, and bends so that it does not cover the opposite arrow. */
export function route(layout, fromName, toName) {
  const key = `${fromName} ${toName}`, [from, to] = [layout.cards.get(fromName), layout.cards.get(toName)];
  if (!from || !to) return null;
  if (from === to) return loop(from);
  if (!layout.routes.has(key)) {
    const cards = [...layout.cards.values()];
    const isBlocked = p => p.x < 2 || p.x > layout.width - 2 || p.y < 2 || p.y > layout.height - 2 || cards.some(c => contains(c, p, 1));
    let best = { cost: Infinity };
    for (const bend of bends(layout, from, to)) {
      const points = curve(from, to, bend).filter(point => !contains(from, point, 2) && !contains(to, point, 2));
      const cost = points.length < 6 ? samples : points.filter(isBlocked).length;
      if (cost < best.cost) best = { cost, points };
      if (cost === 0) break;
    }
    layout.routes.set(key, best.points.length > 1 ? best.points : loop(to));
  }
  return layout.routes.get(key);
}

// Arrows to and from the acceptors fan out, so their labels are easiest to match near the acceptor. Long arrows are labeled near their end.
function preferredFraction(from, to) {
  if (from.row === to.row) return .5;
  if (Math.abs(from.row - to.row) > 1) return .85;
  return to.kind === 'acceptor' ? .65 : from.kind === 'acceptor' ? .35 : .5;
}

/** Finds a place on a message's arrow for a label that covers none of the obstacles; null if there is none. */
export function placeLabel(layout, { from, to }, width, obstacles) {
  const points = route(layout, from, to), fraction = preferredFraction(layout.cards.get(from), layout.cards.get(to));
  const ideal = points[Math.floor(points.length * fraction)], reach = Math.max(width / 2 - 12, laneHeight);
  const crossings = layout.lanes
    .map(y => ({ y, point: points.reduce((best, point) => Math.abs(point.y - y) < Math.abs(best.y - y) ? point : best) }))
    .filter(({ y, point }) => Math.abs(point.y - y) < laneHeight).sort((a, b) => Math.abs(a.y - ideal.y) - Math.abs(b.y - ideal.y));
  for (const shift of [0, -reach / 2, reach / 2, -reach, reach])
    for (const { y, point } of crossings) {
      const x = Math.min(Math.max(point.x + shift, width / 2 + 1), layout.width - width / 2 - 1);
      const box = { x, y, width, height: labelHeight };
      if (!obstacles.some(other => overlap(box, other, 1))) return box;
    }
  return null;
}
