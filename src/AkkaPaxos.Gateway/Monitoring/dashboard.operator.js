// The frame of the views that need an operator: navigation, sign-in, polling and tables.
// Ids, values and errors come from the service's users, so they only ever become text nodes.
const views = {}; // by the first part of the URL's fragment; each returns a function that loads its sections
let credentials = {}; // only in memory, because the application's own pages share this origin's storage
let refresh = () => {};
let visit = 0;

const bytes = size => {
  const power = Math.min(3, Math.floor(Math.log2(Math.abs(size) || 1) / 10));
  return power ? `${(size / 1024 ** power).toFixed(1)} ${'KMG'[power - 1]}iB` : `${size} B`;
};
const moment = text => text ? `${new Date(text).toISOString().slice(0, 19).replace('T', ' ')}Z` : '–';
const visible = text => text.replace(/(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu,
  found => `\\u${found.codePointAt(0).toString(16).padStart(4, '0')}`);
const sentence = text => visible(`${text.replace(/^akkapaxos: /, '').replace(/^[a-z]+ /, word => word[0].toUpperCase() + word.slice(1))}.`);
const note = (text, tone = 'dim') => text && element('p', text, tone);
const queryOf = values => new URLSearchParams(Object.entries(values).filter(([, value]) => value));
const hashOf = (view, values = {}) => `#${view}?${queryOf(values)}`;

function wrap(name, className, ...children) {
  const made = element(name, '', className);
  made.append(...children.filter(Boolean));
  return made;
}

const section = (title, ...children) => wrap('section', '', element('h2', title), ...children);
const link = (text, view, values) => Object.assign(element('a', text), { href: hashOf(view, values) });
const button = (text, onclick) => Object.assign(element('button', text), { type: 'button', onclick });
const entityLink = ({ type, id }, stale) => link(visible(`${type} ${id}`.trimEnd()), 'entity', { type, id, stale });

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

// A long or a decimal may not fit in JavaScript's numbers.
const keepDigits = (_, value, context) =>
  typeof value === 'number' && context && `${value}` !== context.source ? JSON.rawJSON(context.source) : value;

async function call(path, values = {}, options = {}) {
  const answer = await fetch(`${home}${path}?${queryOf(values)}`,
    { cache: 'no-store', headers: credentials, signal: AbortSignal.timeout(60_000), ...options });
  const body = answer.headers.get('content-type')?.includes('json') && JSON.parse(await answer.text(), keepDigits);
  if (answer.ok && body) return body;
  // A success without JSON is a login page.
  const isDenied = answer.ok || [401, 403].includes(answer.status) || /user name is empty/.test(body.message);
  const why = isDenied ? 'access denied: reload the page, and sign in as an operator' : `the node answered with HTTP ${answer.status}`;
  throw Object.assign(new Error(body.message ?? why), { status: answer.status, isDenied });
}

// A web service has an admin token, and the key-value store has users.
function signInForm(denial) {
  const hasUsers = denial.message.includes('etcdserver');
  if (!hasUsers && !denial.message.includes('token')) return section('Access denied', note(sentence(denial.message), 'bad'));
  const input = (type, label) => Object.assign(element('input', ''), { type, placeholder: label, ariaLabel: label, required: true });
  const name = input('text', 'user'), secret = input('password', hasUsers ? 'password' : 'admin token');
  const problem = element('p', Object.keys(credentials).length ? sentence(denial.message) : '', 'bad');
  const form = wrap('form', '', hasUsers && name, secret, element('button', 'Sign in'));
  form.onsubmit = async event => {
    event.preventDefault();
    credentials = {};
    try {
      const login = { method: 'POST', body: JSON.stringify({ name: name.value, password: secret.value }) };
      credentials = hasUsers ? { authorization: (await call('/v3/auth/authenticate', {}, login)).token }
        : { 'akkapaxos-admin-token': encodeURIComponent(secret.value.trim()) };
      navigate();
    } catch (failure) {
      problem.textContent = sentence(failure.message);
    }
  };
  return section('Sign in', note(`This view shows the service's data. ${hasUsers ? 'It needs a user with the root role.'
    : 'Paste the content of admin.token from the data directory of the node that serves this page.'}`), form, problem);
}

// A section that has not changed stays, and so does one with selected text.
function render(sections) {
  const shown = $('view').children, selection = getSelection();
  sections.forEach((made, at) => {
    if (!shown[at]) $('view').append(made);
    else if (!shown[at].isEqualNode(made) && (selection.isCollapsed || !shown[at].contains(selection.anchorNode)))
      shown[at].replaceWith(made);
  });
  while (shown.length > sections.length) shown[sections.length].remove();
}

function showFailure(failure, name, values) {
  const isOutdated = $('view').querySelector('section') && failure.status !== 404;
  if (!isOutdated) render([]);
  $('failure').replaceChildren(failure.status ? sentence(failure.message) : 'The node does not answer.',
    isOutdated ? ' The last known state is shown below. ' : ' ',
    failure.status === 503 && !values.stale ? link('Show possibly stale state', name, { ...values, stale: true }) : '');
}

// The pause grows with the time that a view takes to load, so that an open page never keeps a node busy.
async function navigate() {
  const [name, query] = location.hash.slice(1).split('?'), values = Object.fromEntries(new URLSearchParams(query)), own = ++visit;
  const load = Object.hasOwn(views, name) && views[name](values);
  $('overview').hidden = !!load;
  for (const tab of $('tabs').children) tab.ariaCurrent = tab.dataset.views.split(' ').includes(load ? name : '') ? 'page' : null;
  $('failure').textContent = $('outcome').textContent = '';
  $('view').replaceChildren(load ? note('Loading …') : '');
  while (load && own === visit) {
    const began = performance.now(), isIdle = document.hidden && $('view').querySelector('section');
    const result = isIdle ? null : await load().catch(failure => failure);
    if (own !== visit) return;
    if (result) $('failure').textContent = '';
    if (result?.isDenied) return $('view').replaceChildren(signInForm(result));
    if (Array.isArray(result)) render(result.filter(Boolean));
    else if (result) showFailure(result, name, values);
    await new Promise(resolve => setTimeout(refresh = resolve, Math.min(10_000, Math.max(1000, 3 * (performance.now() - began)))));
  }
}

addEventListener('hashchange', navigate);
addEventListener('DOMContentLoaded', navigate);
