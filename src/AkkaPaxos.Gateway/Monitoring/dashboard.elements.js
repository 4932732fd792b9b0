'use strict';
// Formats and elements for all parts of the page. Ids, values and errors come from the service's users, so they only become text nodes.
const $ = id => document.getElementById(id);
const number = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const time = seconds => seconds < 1 ? `${+(seconds * 1000).toPrecision(2)} ms` : `${seconds.toPrecision(2)} s`;
const plural = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;
const hostAndPort = address => address.replace(/.*@/, '');
const bytes = size => {
  const power = Math.min(3, Math.floor(Math.log2(Math.abs(size) || 1) / 10));
  return power ? `${(size / 1024 ** power).toFixed(1)} ${'KMG'[power - 1]}iB` : `${size} B`;
};
const moment = when => when ? `${new Date(when).toISOString().slice(0, 19).replace('T', ' ')}Z` : '–';
const escaped = character => `\\u${character.codePointAt(0).toString(16).padStart(4, '0')}`;
const visible = text => text.replace(/(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, escaped);
// HTML shows several spaces as one, and the other kinds of space look the same.
const quoted = text => visible(JSON.stringify(text)).replace(/[^\S ]|(?<= ) /g, escaped);
// A name has quotes only if it could otherwise be taken for another one.
const exact = name => quoted(name) === `"${name.trim()}"` ? name : quoted(name);
const nameOf = ({ type, id }) => `${visible(type)} ${exact(id)}`.trimEnd();
const sentence = text => visible(`${text.replace(/^akkapaxos: /, '').replace(/^[a-z]+ /, word => word[0].toUpperCase() + word.slice(1))}.`);
const queryOf = values => new URLSearchParams(Object.entries(values).filter(([, value]) => value));
const hashOf = (view, values = {}) => `#${view}?${queryOf(values)}`;

function element(name, text, className) {
  const made = document.createElement(name);
  made.textContent = text;
  if (className) made.className = className;
  return made;
}

function wrap(name, className, ...children) {
  const made = element(name, '', className);
  made.append(...children.filter(Boolean));
  return made;
}

// Replaces only the nodes that differ, so that a selection or the focus survives a poll. The nodes must have no event handlers.
function update(part, ...content) {
  const shown = [...part.childNodes], made = content.map(child => child instanceof Node ? child : new Text(child));
  made.forEach((child, at) => {
    if (!shown[at]) part.append(child);
    else if (shown[at].cloneNode().isEqualNode(child.cloneNode())) update(shown[at], ...child.childNodes);
    else shown[at].replaceWith(child);
  });
  for (const surplus of shown.slice(made.length)) surplus.remove();
}

function cell(label, text, className) {
  const td = element('td', text, className);
  td.dataset.label = label;
  return td;
}

const note = (text, tone = 'dim') => text && element('p', text, tone);
const panel = (title, ...children) => wrap('section', '', element('h2', title), ...children);
const link = (text, view, values) => Object.assign(element('a', text), { href: hashOf(view, values) });
const entityLink = ({ type, id }, stale) => link(nameOf({ type, id }), 'entity', { type, id, stale });

// The second click of a double click was not aimed at what is under the pointer by then.
const button = (text, act) => Object.assign(element('button', text), { type: 'button', onclick: event => event.detail > 1 || act(event) });

// A column is a title and a function of an item. A title that starts with # has numbers.
function table(items, columns, whenEmpty) {
  if (!items.length) return note(whenEmpty);
  const all = Object.entries(columns).map(([title, read]) => ({ title: title.replace('#', ''), read, kind: title[0] === '#' && 'number' }));
  const rowOf = (item, at) => wrap('tr', '', ...all.map(({ title, read, kind }) => {
    const made = cell(title, '', kind);
    made.append(read(item, at) ?? '–');
    return made;
  }));
  return wrap('table', '', wrap('thead', '', wrap('tr', '', ...all.map(({ title, kind }) => element('th', title, kind)))),
    wrap('tbody', '', ...items.map(rowOf)));
}
