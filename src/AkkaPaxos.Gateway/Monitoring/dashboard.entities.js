// The Entities view, which finds entities and stuck work, and the live view of one entity.
const staleNote = (view, values) => values.stale && wrap('p', 'warn',
  'Possibly stale: this is the state of one replica, which may lack acknowledged commands. ',
  link('Show current state', view, { ...values, stale: false }));
const problemNote = (problem, view, values) => problem && wrap('p', 'warn', sentence(problem), ' ',
  !values.stale && link('Show possibly stale state', view, { ...values, stale: true }));

function valueOf(value, showAll) {
  const text = 'json' in value ? JSON.stringify(value.json) : value.text ?? `${value.size} bytes, Base64: ${value.base64}`;
  return wrap('span', '', element('span', visible(text), 'data'), value.isTruncated && ` … ${bytes(value.size)} in all `,
    value.isTruncated && showAll);
}

// ---- work ----

const changing = new Set(); // the ids of the items with a request in flight
const titleOf = ({ owner, receiver, name }) => `${nameOf(owner)}${receiver ? ` to ${nameOf(receiver)}` : ''}: ${visible(name)}`;

async function change(action, item, click) {
  const title = titleOf(item), buttons = [...click.currentTarget.parentElement.children];
  if (!wasAimed(click)) {
    $('outcome').textContent = 'The click was ignored, because the page moved under the pointer. Point at the button again.';
    return;
  }
  if (action === 'discard' && !confirm(`${title} will be deleted permanently. Its entity gets no answer, reply or onFailure command.`))
    return;
  keepFocus(() => buttons.forEach(made => made.disabled = true));
  changing.add(item.id);
  try {
    await call(`/outbox/${action}`, { id: item.id, group: item.group }, { method: 'POST' });
    const result = action === 'retry' ? 'retried' : 'discarded';
    update(buttons[0].closest('tr').firstChild, result); // the row stays while the pointer is on it
    $('outcome').textContent = `${title} was ${result}.${action === 'retry' ? ' If it fails again, it reappears.' : ''}`;
  } catch (failure) {
    $('outcome').textContent = failure.status ? `${title}: the ${action} reports an error. ${sentence(failure.message)}`
      : `${title}: the node does not answer, so the ${action} may or may not have happened.`;
  }
  changing.delete(item.id);
  refresh();
}

// Another site could show this page in a frame, and trick the operator into a click.
function actionsOf(item, stale) {
  if (!item.id || stale || top !== self) return '';
  const buttonFor = (action, text) =>
    Object.assign(button(text, click => change(action, item, click)), { disabled: changing.has(item.id) });
  const made = wrap('span', 'actions nowrap', item.state !== 'paused' && buttonFor('retry', 'Retry'), buttonFor('discard', 'Discard'));
  made.dataset.id = item.id; // a new id makes the section differ
  return made;
}

function workSection(title, work, values, view) {
  const details = item => wrap('div', '', `${item.kind}${item.timer ? ` ${quoted(item.timer)}` : ''} `, element('b', `${item.name} `),
    valueOf(item.content, link('Show all', 'entity', { ...item.owner, stale: values.stale, full: true })),
    item.reply && wrap('div', '', 'reply ',
      valueOf(item.reply, link('Show all', 'entity', { ...item.owner, stale: values.stale, full: true }))),
    item.error && element('div', visible(item.error), 'bad data'),
    element('div',
      [item.since && `since ${moment(item.since)}`, item.due && `due ${moment(item.due)}`, item.traceId && `trace ${item.traceId}`]
      .filter(Boolean).join(' · '), 'dim small'));
  return section(title, table(work.items, {
    state: item => element('span', item.state, item.error ? 'bad' : ''),
    from: item => entityLink(item.owner, values.stale),
    to: item => item.receiver && entityLink(item.receiver, values.stale),
    work: details,
    '': item => actionsOf(item, values.stale),
  }, work.hasMore || work.problem ? '' : 'None.'),
  work.hasMore && wrap('p', 'dim', 'The list may be incomplete. ', !values.limit && link('Show more', view, { ...values, limit: 500 })),
  problemNote(work.problem, view, values));
}

// ---- finding ----

function searchSection(types, values) {
  const entities = types.filter(type => type.isEntity), machines = types.filter(type => !type.isEntity);
  const type = wrap('select', '', ...entities.map(({ name }) => new Option(name, name, false, name === values.type)));
  const id = Object.assign(element('input', ''), { placeholder: 'id or prefix', ariaLabel: 'id or prefix', value: values.prefix ?? '' });
  const list = () => {
    history.pushState(null, '', hashOf('entities', { type: type.value, prefix: id.value, stale: values.stale }));
    navigate();
  };
  const form = wrap('form', '', type, id, element('button', 'List'),
    button('Open', () => id.value ? location.hash = hashOf('entity', { type: type.value, id: id.value, stale: values.stale }) : list()));
  type.ariaLabel = 'type';
  form.onsubmit = event => list(event.preventDefault());
  return panel('Find an entity', staleNote('entities', values), entities.length && form,
    machines.length && wrap('p', 'actions', 'State machines: ', ...machines.map(({ name }) => entityLink({ type: name, id: '' }))),
    !types.length && note('No group has a typed state machine or typed entities.'));
}

const previousPages = new Map(); // by the fragment of a list's page

function listSection({ entities, next, problem }, values) {
  const { type, prefix, stale, after } = values, page = +values.page || 1;
  const following = { type, prefix, stale, after: next, page: page + 1 }, previous = previousPages.get(hashOf('entities', values));
  if (next) previousPages.set(hashOf('entities', following), values);
  const found = `${entities.length} ${entities.length === 1 ? 'entity' : 'entities'}${after ? ` after ${quoted(after)}` : ''}`;
  return section(`${visible(type)} ${exact(prefix ?? '')}…`, problemNote(problem, 'entities', values),
    note(`${problem ? 'Incomplete page' : 'Page'} ${page}: ${found}, read at ${moment(Date.now())}.`),
    table(entities, { entity: e => entityLink(e, stale), group: e => e.group, '#estimated size': e => bytes(e.bytes) },
      problem ? '' : 'No entity matches.'),
    wrap('p', 'actions', button('Refresh', navigate), after && link('First page', 'entities', { type, prefix, stale }),
      previous && link('Previous page', 'entities', previous), next && link('Next page', 'entities', following),
      link('Stuck work', 'entities', { stale })));
}

// A listing wakes all groups of its type, so it is read only until it is complete.
views.entities = values => {
  let search, list, isComplete;
  return async () => {
    search ??= searchSection((await call('/entities')).types, values);
    if (values.type && !isComplete) {
      const page = await call('/entities/list', { ...values, limit: 50 });
      list = listSection(page, values);
      isComplete = !page.problem;
    }
    return [search, list ?? workSection('Parked, failing and delayed work', await call('/entities/stuck', values), values, 'entities')];
  };
};

// ---- one entity ----

function stateSection(entity, values) {
  const { type, id, stale } = values, singles = entity.collections.filter(collection => collection.kind === 'value');
  const nodes = entity.nodes.map(node => node === entity.leader ? `${node} (leader)` : node).join(', ');
  return section(nameOf(entity), staleNote('entity', values),
    note(`Version ${entity.version} · about ${bytes(entity.bytes)} · group ${entity.group} on ${nodes}`),
    values.collection && wrap('p', '', link('Show the whole entity', 'entity', { type, id, stale })),
    table(singles, {
      name: ({ name }) => exact(name),
      value: ({ name, items }) => valueOf(items[0].value, link('Show all', 'entity', { type, id, stale, collection: name, full: true })),
    }, entity.collections.length ? '' : 'Nothing is stored.'));
}

function collectionSection({ name, kind, count, items, hasMore, ...collection }, { type, id, stale, after }) {
  const from = (at, text, more) =>
    link(text, 'entity', { type, id, stale, collection: name, after: items[at - 1]?.cursor ?? after, ...more });
  const position = after ? `; a later page of ${items.length}` : hasMore ? `; the first ${items.length}` : '';
  return section(exact(name), note(`A ${kind} of ${plural(count, 'item')}, about ${bytes(collection.bytes)}${position}`), table(items, {
    ...kind === 'map' && { key: item => valueOf({ json: item.key }) },
    value: (item, at) => valueOf(item.value, from(at, 'Show all', { limit: 1, full: true })),
  }, 'No further items.'), (after || hasMore) && wrap('p', 'actions', after && from(0, 'First page', { after: '', limit: 100 }),
    hasMore && from(items.length, 'Next page', { limit: 100 })));
}

function commandsSection({ commands }, { stale }) {
  if (!commands) return section('Recent commands', note('No replica has answered.', 'warn'));
  return section('Recent commands', table(commands.items, {
    time: command => element('span', moment(command.time), 'nowrap'),
    command: command => wrap('span', '', element('b', `${command.name} `), valueOf(command.content),
      !command.tookEffect && element('div', 'no effect: it threw, was refused, or was a repetition', 'warn small')),
    sender: ({ origin, sender }) => wrap('span', '', origin, sender && ' from ', sender && entityLink(sender, stale)),
    trace: command => command.traceId && element('span', command.traceId, 'data nowrap'),
  }), note(commands.since ? `The log was searched back to ${moment(commands.since)}.` : 'The log is empty since the last snapshot.'));
}

views.entity = values => async () => {
  const entity = await call('/entities/show', values);
  return [stateSection(entity, values), entity.work && workSection('Timers, messages and effects', entity.work, values, 'entity'),
    ...entity.collections.filter(({ kind }) => kind !== 'value').map(collection => collectionSection(collection, values)),
    entity.work && commandsSection(entity, values)];
};
