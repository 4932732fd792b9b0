// The page changes by itself. That must not redirect a click, or take the keyboard focus.
const reactionTime = 1000;

// What a control does, which is the same after its section has been replaced.
const identityOf = control =>
  JSON.stringify([control.closest('tr')?.querySelector('[data-id]')?.dataset.id, control.href, control.textContent]);

// ---- the pointer ----

// Where the buttons that change an item are in the window. The current layout has no end.
const measureLayout = () => ({
  scrollY,
  end: Infinity,
  boxes: new Map([...document.querySelectorAll('[data-id] > button')].map(found => [identityOf(found), found.getBoundingClientRect()])),
});

let layouts = [measureLayout()];
let pointer = { layout: layouts[0] }; // where it stopped, and the layout at that time
const recentLayouts = () => layouts.filter(layout => performance.now() - layout.end < reactionTime);

function recordLayout() {
  layouts.at(-1).end = performance.now();
  layouts = [...recentLayouts(), measureLayout()];
}

// A user who scrolls or resizes the window aims again.
function forgetLayouts() {
  layouts = [measureLayout()];
  pointer.layout = layouts[0];
}

// If a change of the page has made the browser scroll, the latest layout already has that position.
function noticeScroll({ target }) {
  if (target !== document || scrollY !== layouts.at(-1).scrollY) forgetLayouts();
}

function noticePointer({ x, y, pointerType }) {
  if (x !== pointer.x || y !== pointer.y) pointer = { x, y, layout: layouts.at(-1) };
  pointer.isFinger = pointerType === 'touch';
}

// Whether the button was at the place of the click when the pointer stopped, and throughout the user's reaction time.
function wasAimed({ currentTarget, detail, x, y }) {
  const isByKeyboard = detail === 0, identity = identityOf(currentTarget);
  const isHit = box => box && x >= box.left - 1 && x <= box.right + 1 && y >= box.top - 1 && y <= box.bottom + 1; // x and y are rounded
  return isByKeyboard || [pointer.layout, ...recentLayouts()].every(({ boxes }) => isHit(boxes.get(identity)));
}

new MutationObserver(recordLayout).observe(document.body, { subtree: true, childList: true, attributes: true });
addEventListener('resize', forgetLayouts);
addEventListener('scroll', noticeScroll, { capture: true });
addEventListener('pointermove', noticePointer);
addEventListener('pointerdown', noticePointer); // a finger does not hover

// ---- the keyboard ----

// If the change removes or disables the focused control, the focus goes to its equivalent, or else to its section: never to another item.
function keepFocus(change) {
  const focused = document.activeElement, identity = identityOf(focused);
  const equivalents = () => [...document.querySelectorAll('a, button:enabled')].filter(control => identityOf(control) === identity);
  const position = equivalents().indexOf(focused), sectionAt = [...$('view').children].indexOf(focused.closest('section'));
  change();
  if (focused.isConnected && !focused.disabled) return;
  const successor = equivalents()[position] ?? Object.assign($('view').children[sectionAt] ?? $('view'), { tabIndex: -1 });
  successor.focus({ preventScroll: true });
}
