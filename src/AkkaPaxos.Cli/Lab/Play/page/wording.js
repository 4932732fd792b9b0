// How the page presents messages and variables, where that differs from a scenario's output.

/** Merges identical messages, such as retransmissions, into the first of them, whose text gets their count. */
export function collapsed(messages) {
  const groups = new Map();
  for (const message of messages) {
    const key = [message.from, message.to, message.text, message.due].join();
    if (groups.has(key)) groups.get(key).count++;
    else groups.set(key, { ...message, count: 1 });
  }
  return [...groups.values()].map(message => message.count > 1 ? { ...message, text: `${message.count}× ${message.text}` } : message);
}

/** The sender and receiver of a message, as in "l1's scout → a2". */
export function endsOf({ from, fromChild, to, toChild }, nodes) {
  const children = () => nodes.flatMap(node => node.roles.flatMap(role => role.children));
  const end = (role, name) => name ? `${role}'s ${children().find(child => child.name === name).kind}` : role;
  return `${end(from, fromChild)} → ${end(to, toChild)}`;
}

export const valueOf = ({ name, value }) => name === 'phase' && value === 'Resting' ? 'Backing off' : value;
