// The cluster's state in a word, and what to do.
const nothingToDo = 'No action needed.';
const withAdvice = (verdict, advice) =>
  advice.length ? { ...verdict, todo: [...verdict.todo.filter(text => text !== nothingToDo), ...advice] } : verdict;

// A node reports no problem only if a read through it has just succeeded, which requires a majority.
const serves = status => !status.problem;

// Why a member cannot vote, according to the polled node.
const faultOf = (status, peer) => peer.node === status.node ? status.notReady : !peer.reachable ? 'unreachable' : peer.problem;

const skipAdvice = status => [status, ...status.groups ?? []].filter(group => group.failedSlot).map(({ group, failedSlot }) =>
  `Group ${group} has stopped. Fix its state machine, or run \`akkapaxos skip ${failedSlot} --group ${group}\`.`);

function judge(status) {
  const voters = status.peers.filter(peer => peer.votes), down = voters.filter(peer => faultOf(status, peer));
  const isMajority = status.quorums === 'majority', needed = Math.floor(voters.length / 2) + 1;
  const spare = voters.length - down.length - needed, todo = [];
  for (const peer of down)
    if (peer.node === status.node || peer.reachable) todo.push(`Node ${peer.node} is not ready: ${faultOf(status, peer)}.`);
    else todo.push(`Restart node ${peer.node}.`
      + (serves(status) ? ` If it is permanently lost: \`akkapaxos member replace ${peer.node} NEW ADDRESS\`.` : ''));
  if (status.warning) todo.push(`Node ${status.node}: ${status.warning}.`);
  todo.push(...skipAdvice(status));
  if (!serves(status)) {
    const hasOwnFault = down.some(peer => peer.node === status.node);
    if (!hasOwnFault) todo.push(`Node ${status.node}: ${status.problem}.`);
    if (status.failedSlot && spare < 0) return { word: 'Stopped', tone: 'bad', todo };
    // A node takes a moment to notice that others have died.
    if (isMajority && spare >= 0 && hasOwnFault && status.leader && status.leader !== status.node)
      return { word: 'Available on other nodes', tone: 'warn', todo: [...todo, 'Use another node for now.'] };
    if (isMajority && spare >= 0) todo.push('A majority was reachable a moment ago. If it still runs, it should serve within seconds.');
    else todo.push((isMajority ? `${needed} of ${voters.length} nodes must be running. ` : '')
      + `Acknowledged writes are on disk, but node ${status.node} may lack some of them.`,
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

// A problem's advice follows its first semicolon. Of several with the same advice, only the last keeps it.
function withoutRepeatedAdvice(problems) {
  const parts = problems.map(text => text.split(/(?=; )(.*)/s));
  return parts.map(([fact, advice], at) => advice && parts.slice(at + 1).some(later => later[1] === advice) ? fact : problems[at]);
}

function judgePlacement(status, placement) {
  if (!placement) return { word: 'Placement unknown', tone: 'warn', todo: [`Node ${status.node} did not report the placement.`] };
  const having = (...states) => placement.groups.filter(group => states.includes(group.state));
  const stalled = having('NoMajority', 'NoLeader'), unavailable = stalled.filter(group => group.name !== 'paxos-placement').length;
  const weak = having('UnderReplicated').length, todo = withoutRepeatedAdvice(placement.problems).map(sentence);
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

// Work that has failed or is paused stops no group, so it changes the advice but not the word.
function withHeldWork(verdict, status) {
  const outboxes = [status, ...status.groups ?? []].flatMap(group => group.outbox ?? []);
  const types = outboxes.flatMap(outbox => outbox.parked ?? []);
  const paused = new Set(types.filter(type => type.isPaused).map(type => visible(type.name)));
  const advice = [...paused].sort().map(name => `${name} is paused, so its work waits. To continue: \`akkapaxos outbox resume ${name}\`.`);
  if (outboxes.some(outbox => outbox.failingEffects) || types.some(type => type.count))
    advice.push('Some work is parked or failing: see Entities, or `akkapaxos entity stuck`.');
  return withAdvice(verdict, advice);
}

// Nor does an upgrade that waits.
function withUpgrades(verdict, status, placement) {
  const upgrades = [...[status, ...status.groups ?? []].flatMap(group => group.upgrade ?? []), ...placement?.upgrades ?? []];
  return withAdvice(verdict, [...new Set(upgrades.map(({ message }) => sentence(message)))]);
}

// The cluster may be healthy even if this browser reaches no node.
function judgeSilence([own, ...others]) {
  const silence = own.failure.status ? `answers with HTTP ${own.failure.status}` : 'does not answer';
  const todo = [`${own.from} ${silence}, so the state of the cluster is unknown.`];
  if (others.length) todo.push(`This page gets no status from ${others.map(({ from }) => from).join(' or ')} either.`);
  todo.push('Other nodes may still be serving: open the dashboard of another one, or run `akkapaxos status`.');
  return { word: 'No response', tone: 'bad', todo };
}

// Generated ids remain only in commands, and for nodes that have had the same address.
const withAddresses = (text, nodes) => text.replace(/`[^`]*`|\b(\d{6,})\b(?: at akka\S+:\d+)?/g, (found, id) => {
  const address = nodes.find(node => node.id === +id)?.address;
  return nodes.filter(node => node.address === address).length === 1 ? hostAndPort(address) : found;
});

// Commands are enclosed in backticks.
function showVerdict({ word, tone, todo }, who, nodes = []) {
  document.title = `${tone === 'good' ? '' : '! '}${word} – AkkaPaxos`;
  $('state').className = tone;
  update($('word'), word);
  update($('who'), withAddresses(who, nodes));
  update($('todo'), ...todo.map(text => {
    const item = element('li', '', text === nothingToDo && 'all-clear');
    item.append(...withAddresses(text, nodes).split('`').map((part, i) => i % 2 ? element('code', part) : part));
    return item;
  }));
  markCurrent($('state'));
}
