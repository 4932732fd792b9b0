// A part of the page with figures is either current or labeled as outdated. A part that is no longer updated is labeled after `maxAge`.
const maxAge = 10_000;
const readings = new WeakMap(); // by part: when its figures were read, and why they may be wrong

function markCurrent(part, doubt) {
  readings.set(part, { at: Date.now(), doubt });
  updateLabel(part);
  return part;
}

function markOutdated(part, verdict = 'Not current') {
  if (readings.has(part)) readings.get(part).verdict = verdict;
  updateLabel(part);
}

// For a part that stays on the page, because a newer one has the same content.
function copyReading(from, to) {
  if (readings.has(from)) readings.set(to, readings.get(from));
  updateLabel(to);
}

function updateLabel(part) {
  if (!readings.has(part)) return;
  const { at, doubt, verdict = Date.now() - at > maxAge && 'Not current' } = readings.get(part);
  const text = verdict ? `${verdict}: read at ${moment(at)}` : doubt, label = part.querySelector('.age');
  if (label?.textContent === text) return;
  label?.remove();
  if (text) part.prepend(element('span', text, 'age'));
}

const updateLabels = () => document.querySelectorAll('header, section').forEach(updateLabel);
const contentOf = part => [...part.children].filter(child => !child.matches('.age')).map(child => child.outerHTML).join('');

// A panel with figures that have just been read.
const section = (title, ...children) => markCurrent(panel(title, ...children));

setInterval(updateLabels, 1000);
document.addEventListener('visibilitychange', updateLabels); // a hidden page's timers are throttled
