// The overview's tables of the groups with a member list.
const isUrl = text => /^https?:/.test(text ?? '');
const lastKnown = (text, isCurrent) => isCurrent ? text : `${text} (last known)`;

// Without a majority, nodes that do not answer may be ahead of all that do. A follower's figures of the others are older than its own, so
// it compares those only with each other.
function showMembers(status, asked) {
  const slots = peer => peer.node === status.node ? status.slotOut : peer.slotOut;
  const isComparable = (peer, other) => [peer.node, status.leader].includes(status.node) || other.node !== status.node;
  const lagOf = peer => Math.max(...status.peers.filter(other => isComparable(peer, other)).map(slots)) - slots(peer);
  update($('members'), ...status.peers.map(peer => {
    const own = peer.node === status.node, row = element('tr', ''), isReachable = own || peer.reachable;
    const role = peer.node === status.leader ? 'leader' : peer.votes ? 'follower' : 'learner';
    const problem = peer.votes || !peer.reachable ? faultOf(status, peer) : own ? status.problem : peer.problem;
    const address = cell('address', '');
    if (isUrl(peer.clientUrl) && peer.clientUrl !== home) {
      const link = address.appendChild(element('a', peer.clientUrl));
      link.href = peer.clientUrl;
    } else address.textContent = peer.clientUrl ?? peer.address;
    const lag = !serves(status) || !isReachable ? 'unknown' : role === 'leader' && !own ? '–' : number.format(lagOf(peer));
    row.append(cell('node', own ? `${peer.node} (${asked})` : peer.node), cell('state', problem ?? role, problem ? 'bad' : ''),
      cell('slots applied', slots(peer) ? lastKnown(number.format(slots(peer) - 1), isReachable) : '–', 'number'),
      cell('behind by', slots(peer) ? lag : '–', 'number'),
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
  update($('groups'), ...groups.map(group => {
    const row = element('tr', ''), members = group.peers.map(peer => peer.reachable ? peer.node : `${peer.node} (unreachable)`);
    row.append(cell('group', group.group), cell('state', group.problem ?? 'available', group.problem ? 'bad' : ''),
      cell('leader', group.leader ? lastKnown(`node ${group.leader}`, serves(group)) : '–'), cell('members', members.join(', ')),
      cell('slots applied', group.slotOut ? lastKnown(number.format(group.slotOut - 1), serves(group)) : '–', 'number'),
      cell('version', version(group)));
    return row;
  }));
}
