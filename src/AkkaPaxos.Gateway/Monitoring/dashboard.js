'use strict';
const interval = 2000, shortest = 30, longest = 300; // milliseconds between two looks; the seconds that a chart shows
const home = location.origin + location.pathname.replace(/\/$/, ''); // a web service has this page under a prefix
const $ = id => document.getElementById(id);
const number = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const time = seconds => seconds < 1 ? `${+(seconds * 1000).toPrecision(2)} ms` : `${seconds.toPrecision(2)} s`;
const isUrl = text => /^https?:/.test(text ?? '');
const plural = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;
const nothingToDo = 'No action needed.';
let others = []; // where the other members serve clients
let isWell = false;
let before = null; // the figures of the last look
const points = []; // writes a second and the requests' 99 %, by time

function element(name, text, className) {
  const made = document.createElement(name);
  made.textContent = text;
  if (className) made.className = className;
  return made;
}

// ---- the state in a word, and what to do ----

// A node says that it has no problem only where a read through it has just been answered, which takes a majority.
const serves = status => !status.problem;

// What keeps a member from its vote, as the node that was asked has it.
const wrong = (status, peer) => peer.node === status.node ? status.notReady : !peer.reachable ? 'unreachable' : peer.problem;

const skipAdvice = status => [status, ...status.groups ?? []].filter(group => group.failedSlot).map(({ group, failedSlot }) =>
  `Group ${group} has stopped. Fix its state machine, or run \`akkapaxos skip ${failedSlot} --group ${group}\`.`);

function judge(status) {
  const voters = status.peers.filter(peer => peer.votes), down = voters.filter(peer => wrong(status, peer));
  const isMajority = status.quorums === 'majority', needed = Math.floor(voters.length / 2) + 1;
  const spare = voters.length - down.length - needed, todo = [];
  for (const peer of down)
    if (peer.node === status.node || peer.reachable) todo.push(`Node ${peer.node} is not ready: ${wrong(status, peer)}.`);
    else todo.push(`Restart node ${peer.node}.`
      + (serves(status) ? ` If it is permanently lost: \`akkapaxos member replace ${peer.node} NEW ADDRESS\`.` : ''));
  if (status.warning) todo.push(`Node ${status.node}: ${status.warning}.`);
  todo.push(...skipAdvice(status));
  if (!serves(status)) {
    if (!down.some(peer => peer.node === status.node)) todo.push(`Node ${status.node}: ${status.problem}.`);
    if (status.failedSlot && spare < 0) return { word: 'Stopped', tone: 'bad', todo };
    if (isMajority && spare >= 0 && status.leader)
      return { word: 'Available on other nodes', tone: 'warn', todo: [...todo, 'Use another node for now.'] };
    if (isMajority && spare >= 0) todo.push('A majority is running and should elect a leader within seconds.');
    else todo.push(`${isMajority ? `${needed} of ${voters.length} nodes must be running. ` : ''}Acknowledged writes are on disk.`,
      'If too many disks are permanently lost: `akkapaxos recover --help`.');
    return { word: 'Unavailable', tone: 'bad', todo };
  }
  const alarms = status.alarms ?? [], isFull = alarms.includes('NOSPACE');
  for (const alarm of alarms)
    todo.unshift(alarm !== 'NOSPACE' ? `Alarm ${alarm}.` : 'The store accepts only deletions (NOSPACE alarm). '
      + 'Delete keys or raise `akkapaxos.kv.quota`, then: `akkapaxos alarm disarm`.');
  if (isMajority && spare === 0)
    todo.push(down.length ? 'Do not stop another node, or writes will fail.' : 'If a node stops, writes will fail.');
  if (!todo.length) todo.push(nothingToDo);
  const degraded = `Degraded: ${down.length} ${down.length === 1 ? 'node' : 'nodes'} down`;
  const word = isFull ? 'Store full' : down.length ? degraded : status.warning ? 'Available with a warning' : 'Healthy';
  return { word, tone: alarms.length ? 'bad' : down.length || status.warning ? 'warn' : 'good', todo };
}

function judgePlacement(status, placement) {
  if (!placement) return { word: 'Placement unknown', tone: 'warn', todo: [`Node ${status.node} did not report the placement.`] };
  const having = (...states) => placement.groups.filter(group => states.includes(group.state));
  const stalled = having('NoMajority', 'NoLeader'), unavailable = stalled.filter(group => group.name !== 'paxos-placement').length;
  const weak = having('UnderReplicated').length, todo = placement.problems.map(text => `${text[0].toUpperCase()}${text.slice(1)}.`);
  if (unavailable) return { word: `${plural(unavailable, 'group')} unavailable`, tone: 'bad', todo };
  if (!placement.groups.length || having('Starting').length) return { word: 'Starting', tone: 'warn', todo };
  if (weak) return { word: `Degraded: ${plural(weak, 'group')} under-replicated`, tone: 'warn', todo };
  return todo.length ? { word: 'Available with a warning', tone: 'warn', todo } : { word: 'Healthy', tone: 'good', todo };
}

// The worse of the two verdicts gives the word. A node whose groups are all placed reports an empty group name.
function judgeAll(status, placement) {
  if (!status.hasPlacement) return judge(status);
  const placed = judgePlacement(status, placement), rank = ({ tone }) => ['good', 'warn', 'bad'].indexOf(tone);
  const warning = placement?.problems.includes(status.warning) ? undefined : status.warning;
  const own = status.group ? judge({ ...status, warning }) : {
    word: 'Available with a warning', tone: warning ? 'warn' : 'good',
    todo: [...warning ? [`Node ${status.node}: ${warning}.`] : [], ...skipAdvice(status)],
  };
  const todo = [...placed.todo, ...own.todo.filter(text => text !== nothingToDo)];
  return { ...rank(own) > rank(placed) ? own : placed, todo: todo.length ? todo : [nothingToDo] };
}

// Failed work stops no group, so it changes the advice but not the word.
function withFailedWork(verdict, status) {
  const has = [status, ...status.groups ?? []].some(({ outbox }) => outbox?.failingEffects || outbox?.parked?.some(type => type.count));
  const advice = 'Some work is parked or failing: see Entities, or `akkapaxos entity stuck`.';
  return has ? { ...verdict, todo: [...verdict.todo.filter(text => text !== nothingToDo), advice] } : verdict;
}

// Generated ids remain only in commands, and for nodes that have had the same address.
const withAddresses = (text, nodes) => text.replace(/`[^`]*`|\b(\d{6,})\b(?: at akka\S+:\d+)?/g, (found, id) => {
  const address = nodes.find(node => node.id === +id)?.address;
  return nodes.filter(node => node.address === address).length === 1 ? hostAndPort(address) : found;
});

// Commands stand between backquotes.
function show({ word, tone, todo }, who, nodes = []) {
  document.title = `${tone === 'good' ? '' : '! '}${word} – AkkaPaxos`;
  $('state').className = tone;
  if ($('word').textContent !== word) $('word').textContent = word; // a screen reader says each change
  $('who').textContent = withAddresses(who, nodes);
  $('todo').replaceChildren(...todo.map(text => {
    const item = element('li', '', text === nothingToDo && 'all-clear');
    item.append(...withAddresses(text, nodes).split('`').map((part, i) => i % 2 ? element('code', part) : part));
    return item;
  }));
}

// ---- members ----

function cell(label, text, className) {
  const td = element('td', text, className);
  td.dataset.label = label;
  return td;
}

function showMembers(status, asked) {
  const slots = peer => peer.node === status.node ? status.slotOut : peer.slotOut;
  const most = Math.max(...status.peers.map(slots));
  $('endpoints').textContent = [home, ...others].join();
  $('members').replaceChildren(...status.peers.map(peer => {
    const own = peer.node === status.node, row = element('tr', '');
    const role = peer.node === status.leader ? 'leader' : peer.votes ? 'follower' : 'learner';
    const problem = peer.votes || !peer.reachable ? wrong(status, peer) : own ? status.problem : peer.problem;
    const address = cell('address', '');
    if (isUrl(peer.clientUrl) && peer.clientUrl !== home) {
      const link = address.appendChild(element('a', peer.clientUrl));
      link.href = peer.clientUrl;
    } else address.textContent = peer.clientUrl ?? peer.address;
    row.append(cell('node', own ? `${peer.node} (${asked})` : peer.node), cell('state', problem ?? role, problem ? 'bad' : ''),
      cell('slots applied', slots(peer) ? number.format(slots(peer) - 1) : '–', 'number'),
      cell('behind by', slots(peer) && (own || peer.reachable) ? number.format(most - slots(peer)) : '–', 'number'),
      address, cell('max version', peer.supportedVersion ?? '–'));
    return row;
  }));
}

// An upgrade waits until every member supports the new version.
function version({ version, peers }) {
  const next = Math.max(...peers.map(peer => peer.supportedVersion ?? 0));
  const behind = peers.filter(peer => peer.supportedVersion !== next).map(peer => peer.node);
  return !version ? '–' : next > version && behind.length ? `${version} (${next} waits for node ${behind.join(', ')})` : `${version}`;
}

function showGroups(groups) {
  $('other-groups').hidden = !groups.length;
  $('groups').replaceChildren(...groups.map(group => {
    const row = element('tr', ''), members = group.peers.map(peer => peer.reachable ? peer.node : `${peer.node} (unreachable)`);
    row.append(cell('group', group.group), cell('state', group.problem ?? 'available', group.problem ? 'bad' : ''),
      cell('leader', group.leader ? `node ${group.leader}` : '–'), cell('members', members.join(', ')),
      cell('slots applied', group.slotOut ? number.format(group.slotOut - 1) : '–', 'number'), cell('version', version(group)));
    return row;
  }));
}

// ---- placement ----

const marks = { leader: 'L', follower: '\u00a0', joining: '+', leaving: '−', failed: '×', removed: '·' };
const markNames = { failed: 'not serving', removed: 'removed, data not yet deleted' };
const stateNames = { UnderReplicated: 'under-replicated', NoLeader: 'without a leader', NoMajority: 'without a majority' };
const stateName = state => stateNames[state] ?? state.toLowerCase();
const hostAndPort = address => address.replace(/.*@/, '');
const mark = kind => element('i', marks[kind], `mark ${kind}`);
const kindOf = (group, replica) => replica.role !== 'Voter' ? replica.role.toLowerCase()
  : replica.problem ? 'failed' : replica.node === group.leader ? 'leader' : 'follower';

function showPlacement(placement) {
  const { nodes, routers, groups } = placement ?? { groups: [] };
  const listed = groups.filter(group => group.isMoving || !['Healthy', 'Starting'].includes(group.state));
  $('placement').hidden = $('placed-nodes').hidden = !groups.length;
  $('attention').hidden = !listed.length;
  if (!groups.length) return;
  const counts = [...new Set(groups.map(group => group.state))]
    .map(state => `${groups.filter(group => group.state === state).length} ${stateName(state)}`);
  const summary = `${plural(groups.length, 'group')} on ${plural(nodes.length, 'node')}: ${counts.join(', ')}; `
    + `${groups.filter(group => group.isMoving).length} moving.`;
  $('placement-summary').textContent = summary;
  $('map').setAttribute('aria-label', summary);
  showMap(nodes, groups);
  showAttention(listed, new Map(nodes.map(node => [node.id, hostAndPort(node.address)])));
  const row = (address, zone, state, tone, ...numbers) => {
    const made = element('tr', '');
    made.append(cell('node', hostAndPort(address)), cell('zone', zone || '–'), cell('state', state, tone),
      cell('groups', numbers[0], 'number'), cell('leaders', numbers[1], 'number'));
    return made;
  };
  $('nodes').replaceChildren(...nodes.map(node => row(node.address, node.zone,
    node.isReachable ? stateName(node.state) : node.state === 'Active' ? 'unreachable' : `${stateName(node.state)}, unreachable`,
    !node.isReachable && node.groups ? 'bad' : '', node.groups, node.leaders)),
  ...routers.map(address => row(address, '', 'router', '', '–', '–')));
}

function showMap(nodes, groups) {
  const strips = new Map(nodes.map(node => [node.id, element('div', '', 'strip')]));
  groups.forEach((group, at) => {
    for (const replica of group.replicas) {
      const kind = kindOf(group, replica), made = mark(kind);
      made.style.setProperty('--at', at);
      made.title = `${group.name}: ${withAddresses(replica.problem ?? markNames[kind] ?? kind, nodes)}`;
      strips.get(replica.node)?.append(made);
    }
  });
  $('map').style.setProperty('--groups', groups.length);
  $('map').classList.toggle('dense', groups.length > 100);
  $('map').replaceChildren(...nodes.flatMap(node => [element('span', hostAndPort(node.address)), strips.get(node.id)]));
  $('legend').replaceChildren(...Object.keys(marks).map(kind => {
    const entry = element('span', ` ${markNames[kind] ?? kind}`);
    entry.prepend(mark(kind));
    return entry;
  }));
}

// The worst come first, then moves. A lost node affects many groups alike, so the list is cut short, except for the unavailable ones.
function showAttention(groups, addresses) {
  const isStalled = group => ['NoMajority', 'NoLeader'].includes(group.state), rank = group => isStalled(group) ? 2 : +group.isMoving;
  const shown = [...groups].sort((a, b) => rank(b) - rank(a)).filter((group, i) => rank(group) > 0 || i < 10);
  const names = (group, isNamed) => group.replicas.filter(isNamed).map(replica => addresses.get(replica.node)).join(', ');
  $('attention-groups').replaceChildren(...shown.map(group => {
    const [from, to] = ['Leaving', 'Joining'].map(role => names(group, replica => replica.role === role));
    const joining = group.replicas.find(replica => replica.role === 'Joining' && replica.slotOut), row = element('tr', '');
    const lag = joining && `(${plural(Math.max(...group.replicas.map(replica => replica.slotOut)) - joining.slotOut, 'slot')} behind)`;
    row.append(cell('group', group.name),
      cell('state', stateName(group.state), isStalled(group) ? 'bad' : group.state === 'Healthy' ? '' : 'warn'),
      cell('move', [from && `from ${from}`, to && `to ${to}`, lag].filter(Boolean).join(' ') || '–'),
      cell('not serving', names(group, replica => replica.problem && replica.role !== 'Joining') || '–'));
    return row;
  }));
  if (shown.length < groups.length)
    $('attention-groups').insertRow()
      .append(cell('group', `${groups.length - shown.length} more`), cell('state', 'under-replicated', 'warn'));
}

// ---- figures and charts ----

// Prometheus' text: NAME{LABELS} VALUE.
function read(text, from) {
  const figures = { from, at: performance.now() / 1000, requests: new Map(), syncs: new Map(), slots: new Map() };
  const histograms = { requests_duration_seconds_bucket: figures.requests, journal_sync_duration_seconds_bucket: figures.syncs };
  for (const [, name, labels, value] of text.matchAll(/^akkapaxos_(\w+)(?:\{(.*)\})? (\S+)/gm)) {
    if (!(name in histograms)) {
      if (name === 'slots_executed_total') figures.slots.set(labels, +value);
      else figures[name] = +value;
      continue;
    }
    const limit = +/le="([^"]+)"/.exec(labels)[1].replace('+Inf', 'Infinity');
    histograms[name].set(limit, (histograms[name].get(limit) ?? 0) + +value);
  }
  return figures;
}

const count = (now, earlier) => (now.get(Infinity) ?? 0) - (earlier.get(Infinity) ?? 0);

// As Prometheus does it: within a bucket the times are taken to be spread evenly, and what is over the last bound counts as that.
function quantile(now, earlier, share) {
  const wanted = share * count(now, earlier);
  let [from, below] = [0, 0];
  if (wanted <= 0) return undefined;
  for (const limit of [...now.keys()].sort((a, b) => a - b)) {
    const upTo = now.get(limit) - (earlier.get(limit) ?? 0);
    if (upTo >= wanted) return limit === Infinity ? from : from + (limit - from) * (wanted - below) / (upTo - below);
    [from, below] = [limit, upTo];
  }
}

// A web service has no gateway, which measures the store and its requests, so its charts show the log instead.
function showFigures(now) {
  const hasStore = now.watchers !== undefined;
  for (const part of document.querySelectorAll('.of-store')) part.hidden = !hasStore;
  $('writes-title').textContent = hasStore ? 'Writes per second' : 'Slots applied per second';
  $('latency-title').textContent = hasStore ? 'Request latency (p99)' : 'Sync latency (p99)';
  $('keys').textContent = number.format(now.store_keys);
  $('store').textContent = `${(now.store_used_bytes / 1048576).toFixed(1)} MiB`;
  if (before?.from === now.from) {
    const seconds = now.at - before.at, syncs = quantile(now.syncs, before.syncs, .99);
    $('requests').textContent = number.format(count(now.requests, before.requests) / seconds);
    $('syncs').textContent = syncs === undefined ? '–' : time(syncs);
    // A group that has just moved here brings its earlier slots along.
    const written = hasStore ? now.store_revision - before.store_revision
      : [...now.slots].reduce((sum, [group, slots]) => sum + slots - (before.slots.get(group) ?? slots), 0);
    points.push({
      at: now.at, writes: Math.max(0, written / seconds),
      latency: hasStore ? quantile(now.requests, before.requests, .99) : syncs,
    });
  }
  before = now;
}

// A chart has a gap where nobody answered, or nothing was asked.
function draw(name, format) {
  const title = $(`${name}-title`).textContent;
  const now = performance.now() / 1000, line = points.filter(p => p[name] !== undefined), last = line.at(-1);
  const highest = Math.max(...line.map(p => p[name]), 0), most = highest || 1, [left, right] = $(name).nextElementSibling.children;
  const seconds = Math.max(shortest, now - (points[0]?.at ?? now));
  $(name).querySelector('path').setAttribute('d', line.map((p, i) => {
    const isNext = i > 0 && p.at - line[i - 1].at < 3 * interval / 1000;
    return `${isNext ? 'L' : 'M'}${(300 - 300 * (now - p.at) / seconds).toFixed(1)},${(99 - 95 * p[name] / most).toFixed(1)}`;
  }).join(''));
  const period = seconds < 100 ? `${number.format(seconds)} s` : `${number.format(seconds / 60)} min`;
  left.textContent = last ? `peak ${format(highest)} in ${period}` : 'no data yet';
  right.textContent = last && now - last.at < 2 * interval / 1000 ? `now ${format(last[name])}` : '';
  $(name).setAttribute('aria-label', `${title}: ${left.textContent}, ${right.textContent}`);
}

// ---- looking ----

async function get(url) {
  const answer = await fetch(url, { cache: 'no-store', signal: AbortSignal.timeout(5000) });
  if (!answer.ok) throw new Error(`${url}: HTTP ${answer.status}`);
  return answer;
}

async function ask(nodes) {
  const asked = await Promise.allSettled(nodes.map(async from => ({ from, status: await (await get(`${from}/status`)).json() })));
  return asked.filter(a => a.status === 'fulfilled').map(a => a.value);
}

// A node that has stopped says nothing, and one that is cut off cannot know what the others do. So these are asked as well, and one that
// serves speaks for the cluster.
async function look() {
  const isSilent = answers => !answers.some(a => serves(a.status));
  let answers = await ask(isWell ? [home] : [home, ...others]);
  if (isWell && isSilent(answers)) answers = [...answers, ...await ask(others)];
  isWell = answers[0]?.from === home && serves(answers[0].status);
  const told = answers.find(a => serves(a.status)) ?? answers[0];
  if (told) {
    const { from, status } = told;
    others = status.peers.map(peer => peer.clientUrl).filter(url => isUrl(url) && url !== home);
    const leader = status.leader ? `node ${status.leader} is the leader` : 'no leader is known';
    const placement = status.hasPlacement ? await get(`${from}/placement`).then(answer => answer.json()).catch(() => null) : null;
    show(withFailedWork(judgeAll(status, placement), status),
      (status.group ? `Group ${status.group}, as seen by node ${status.node}: ${leader}.` : `As seen by node ${status.node}.`)
      + (from === home ? '' : ` The node hosting this page is ${answers[0].from === home ? 'not serving' : 'not responding'}.`),
      placement?.nodes);
    showMembers(status, from === home ? 'this node' : 'queried');
    showGroups(status.groups?.filter(group => !group.isPlaced) ?? []);
    showPlacement(placement);
    for (const part of document.querySelectorAll('.of-group')) part.hidden = !status.group;
    $('requests-of').textContent = `requests/s, node ${status.node}`;
    $('version').textContent = version(status);
    $('durability').textContent = status.durability?.level ?? '–';
    $('durability').title = status.durability?.detail ?? '';
    try {
      if (!$('overview').hidden) showFigures(read(await (await get(`${from}/metrics`)).text(), from));
    } catch {
      before = null;
    }
  } else show({ word: 'No response', tone: 'bad', todo: ['No node is reachable from this browser. Showing the last known state.'] }, '');
  while (points.length && points[0].at < performance.now() / 1000 - longest) points.shift();
  draw('writes', number.format);
  draw('latency', time);
  setTimeout(look, $('overview').hidden ? 3 * interval : interval);
}
look();
