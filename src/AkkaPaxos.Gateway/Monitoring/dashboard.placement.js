// The overview's map and tables of the placed groups.
const marks = { leader: 'L', follower: '\u00a0', joining: '+', leaving: '−', failed: '×', removed: '·' };
const markNames = { failed: 'not serving', removed: 'removed, data not yet deleted' };
const stateNames = { UnderReplicated: 'under-replicated', NoLeader: 'without a leader', NoMajority: 'without a majority' };
const stateName = state => stateNames[state] ?? state.toLowerCase();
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
  update($('placement-summary'), summary);
  $('map').setAttribute('aria-label', summary);
  showMap(nodes, groups);
  showAttention(listed, new Map(nodes.map(node => [node.id, hostAndPort(node.address)])));
  const row = (address, zone, state, tone, ...numbers) => {
    const made = element('tr', '');
    made.append(cell('node', hostAndPort(address)), cell('zone', zone || '–'), cell('state', state, tone),
      cell('groups', numbers[0], 'number'), cell('leaders', numbers[1], 'number'));
    return made;
  };
  update($('nodes'), ...nodes.map(node => row(node.address, node.zone,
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
  update($('map'), ...nodes.flatMap(node => [element('span', hostAndPort(node.address)), strips.get(node.id)]));
  update($('legend'), ...Object.keys(marks).map(kind => {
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
  const rest = wrap('tr', '', cell('group', `${groups.length - shown.length} more`), cell('state', 'under-replicated', 'warn'));
  update($('attention-groups'), ...shown.map(group => {
    const [from, to] = ['Leaving', 'Joining'].map(role => names(group, replica => replica.role === role));
    const joining = group.replicas.find(replica => replica.role === 'Joining' && replica.slotOut), row = element('tr', '');
    const lag = joining && `(${plural(Math.max(...group.replicas.map(replica => replica.slotOut)) - joining.slotOut, 'slot')} behind)`;
    row.append(cell('group', group.name),
      cell('state', stateName(group.state), isStalled(group) ? 'bad' : group.state === 'Healthy' ? '' : 'warn'),
      cell('move', [from && `from ${from}`, to && `to ${to}`, lag].filter(Boolean).join(' ') || '–'),
      cell('not serving', names(group, replica => replica.problem && replica.role !== 'Joining') || '–'));
    return row;
  }), ...shown.length < groups.length ? [rest] : []);
}
