// The frame of the views that need an operator: navigation, polling and rendering.
const views = {}; // by the first part of the URL's fragment; each returns a function that loads its sections
let refresh = () => {};
let visit = 0;
let isSigningIn = false;

// Replacing a section would drop its selection, or move another row's button under the pointer.
function whyHeld(part) {
  const selection = getSelection();
  if (!pointer.isFinger && part.querySelector('td:hover > .actions')) return 'the pointer is on its buttons'; // a tap's hover never ends
  return part.matches('section') && !selection.isCollapsed && selection.containsNode(part, true) ? 'text is selected' : null;
}

function render(sections) {
  const shown = $('view').children;
  $('failure').textContent = '';
  sections.forEach((made, at) => {
    const part = shown[at];
    if (!part) $('view').append(made);
    else if (contentOf(part) === contentOf(made)) copyReading(made, part);
    else if (whyHeld(part)) markOutdated(part, `Not current while ${whyHeld(part)}`);
    else part.replaceWith(made);
  });
  while (shown.length > sections.length) shown[sections.length].remove();
}

// The node advises a stale read only if that can succeed.
function showFailure(failure, name, values) {
  const mayReadStale = failure.status === 503 && failure.message.includes('--stale');
  if (failure.status === 404 || !$('view').querySelector('section')) render([]);
  for (const part of $('view').children) markOutdated(part);
  $('failure').replaceChildren(failure.status ? sentence(failure.message) : 'The node does not answer.', ' ',
    mayReadStale ? link('Show possibly stale state', name, { ...values, stale: true }) : '');
}

function showSignIn(denial) {
  if (isSigningIn) return;
  isSigningIn = true;
  visit++;
  $('overview').hidden = true;
  $('failure').textContent = '';
  $('view').replaceChildren(signInForm(denial, navigate));
}

// The pause grows with the time that a view takes to load, so that an open page never keeps a node busy.
async function navigate() {
  const [name, query] = location.hash.slice(1).split('?'), values = Object.fromEntries(new URLSearchParams(query)), own = ++visit;
  const load = Object.hasOwn(views, name) && views[name](values);
  isSigningIn = false;
  $('overview').hidden = !!load;
  if (!load || wasDenied) lookNow();
  for (const tab of $('tabs').children) tab.ariaCurrent = tab.dataset.views.split(' ').includes(load ? name : '') ? 'page' : null;
  $('failure').textContent = $('outcome').textContent = '';
  $('view').replaceChildren(load ? note('Loading …') : '');
  while (load && own === visit) {
    const began = performance.now(), isIdle = document.hidden && $('view').querySelector('section');
    const result = isIdle ? null : await load().catch(failure => failure);
    if (own !== visit) return;
    if (result?.isDenied) return showSignIn(result);
    if (result) keepFocus(() => Array.isArray(result) ? render(result.filter(Boolean)) : showFailure(result, name, values));
    await new Promise(resolve => setTimeout(refresh = resolve, Math.min(10_000, Math.max(1000, 3 * (performance.now() - began)))));
  }
}
