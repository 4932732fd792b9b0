// Shows every variable of every role, with the less common actions: timers, partitions and disk loss.
import { $, actionButton, fill, make } from './dom.js';
import { valueOf } from './wording.js';

const shownInLogs = ['accepted', 'decisions'];
let previous = new Map(); // the values that were shown last, by role and variable

const buttons = hands => make('div', hands.map(actionButton), { class: 'buttons' });

// A list such as [X; Y] becomes one chip per item.
const items = value => !value.startsWith('[') ? value
  : value === '[]' ? 'none' : value.slice(1, -1).split('; ').map(item => make('span', item, { class: 'chip' }));

const list = state =>
  make('dl', state.flatMap(v => [make('dt', v.name), make('dd', items(v.value), { class: v.isChanged ? 'changed' : '' })]));

function card(node) {
  const title = (name, note) => make('h3', [`${name} `, make('span', note)]);
  return make('article', [
    ...node.roles.length > 1 ? [title(node.name, node.isUp ? 'node' : 'node, crashed')] : [],
    ...node.roles.flatMap(role => [
      title(role.name, node.isUp ? role.kind : `${role.kind}, crashed`),
      list(role.state),
      buttons(role.hands.filter(hand => !/^(propose|ask|elect) /.test(hand.line))),
      ...role.children.filter(child => !child.outcome).flatMap(child => [title(child.kind, `of ${role.name}`), list(child.state)]),
    ]),
    buttons(node.hands),
  ]);
}

/** `isStep` is true if the moment directly follows the previous one, in which case changes are highlighted. */
export function renderRoles(moment, isStep) {
  const current = new Map();
  const variables = role => role.state.filter(v => !(moment.logs.length > 0 && shownInLogs.includes(v.name))).map((v, index) => {
    const key = `${role.name} ${index} ${v.name}`;
    current.set(key, v.value);
    return { ...v, value: valueOf(v), isChanged: isStep && (previous.get(key) ?? v.value) !== v.value };
  });
  fill($('roles'), moment.nodes.map(node => ({ ...node, roles: node.roles.map(role => ({ ...role, state: variables(role) })) })), card);
  previous = current;
}
