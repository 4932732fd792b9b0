// Decides whether Play lets time pass when no message is in flight: only timers start an election, a catch-up or a retransmission.
import { preview } from './run.js';

export const valueIn = (role, name) => role.state.find(variable => variable.name === name)?.value;

const roleOf = (node, kind) => node.roles.find(role => role.kind === kind);
const hasTimer = role => role.hands.some(hand => hand.line.startsWith('fire '));

function awaitedInMultiPaxos({ nodes, cuts, chosen, logs }) {
  const members = nodes.filter(node => roleOf(node, 'leader')), running = members.filter(node => node.isUp);
  const isCut = (a, b) => cuts.some(cut => [a.name, b.name].every(name => Object.values(cut).includes(name)));
  const reachable = node => running.filter(other => other === node || !isCut(node, other));
  const leader = running.find(node => valueIn(roleOf(node, 'leader'), 'active') === 'yes' && 2 * reachable(node).length > members.length);
  const hadLeader = running.some(node => node.roles.some(role => (valueIn(role, 'promised') ?? '0.0') !== '0.0'));
  if (!leader) return hadLeader ? 'no leader is elected' : undefined; // the first election is left to the user
  const replicas = running.filter(node => reachable(node).some(other => reachable(leader).includes(other)))
    .map(node => roleOf(node, 'replica'));
  const behind = logs.length > 0 && replicas.find(replica => chosen.some(({ slot }) => slot >= +valueIn(replica, 'slotOut')));
  if (behind) return `${behind.name} has not caught up`;
  const hasCommands = replica => ['requests', 'proposals'].some(name => !['[]', '0', undefined].includes(valueIn(replica, name)));
  const isPending = replicas.some(hasCommands) || roleOf(leader, 'leader').children.some(child => !child.outcome);
  return isPending ? 'a command is pending' : undefined;
}

// A proposer has a timer until it knows the outcome, and a learner until it has learned the value.
function awaitedInSynod({ nodes, chosen }) {
  const kinds = chosen.length > 0 ? ['proposer', 'learner'] : ['proposer'];
  const role = nodes.flatMap(node => node.roles).find(one => kinds.includes(one.kind) && hasTimer(one));
  return role && `${role.name} has not learned a value`;
}

/** Describes what the roles have left to do, as in "r3 has not caught up"; undefined if the run is idle. */
export const awaited = moment => awaitedInMultiPaxos(moment) ?? awaitedInSynod(moment);

/** Whether a timer is about to send a message for work that no variable shows, such as a forwarded command or a read. */
export async function willRetry({ nodes, hands }) {
  const hasLeader = nodes.some(node => node.roles.some(role => valueIn(role, 'active') === 'yes'));
  if (!hasLeader || !hands.some(hand => hand.line === 'show heartbeats')) return false; // elections and heartbeats are no retries
  return preview('advance 1s').then(later => later.messages.length > 0, () => false);
}
