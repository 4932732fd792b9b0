// Exports the run: as a link, to the clipboard, as a scenario file, or as a page that plays by itself.
import { $, make, say } from './dom.js';
import { pack } from './links.js';
import { enqueue, run, textUpTo } from './run.js';
import { request } from './server.js';

const trusted = 'trusted';
let address = location.hash, timer = null;

/** Whether the run in the location bar is the user's own, or was accepted. A history entry's state survives a reload, but not a link. */
export const isTrusted = () => history.state === trusted;
export const trustAddress = () => history.replaceState(trusted, '');

/** Records that the page now shows the address in the location bar. */
export function claimAddress() {
  clearTimeout(timer);
  address = location.hash;
}

async function updateAddress() {
  const before = address, packed = await pack(textUpTo(run.lines.length));
  const link = new URLSearchParams({ ...run.lesson && { lesson: run.lesson.number }, at: run.at, run: packed });
  if (location.hash !== before) return; // the user has navigated elsewhere
  history.replaceState(trusted, '', address = `#${link}`);
}

/** Writes the run to the location bar after a short delay, because browsers limit how often it may change. */
export function updateAddressSoon() {
  clearTimeout(timer);
  timer = setTimeout(updateAddress, 200);
}

export function download(name, text) {
  const link = make('a', '', { href: URL.createObjectURL(new Blob([text])), download: name });
  link.click();
  URL.revokeObjectURL(link.href);
}

const copy = (text, what) => navigator.clipboard.writeText(text)
  .then(() => say(`${what} was copied.`), () => say('The browser denied access to the clipboard.'));

$('link').addEventListener('click', () => updateAddress().then(() => copy(location.href, 'The link')));
$('copy').addEventListener('click', () => copy(run.moment.file, 'The scenario'));
$('save').addEventListener('click', () => download('run.scenario', run.moment.file));
$('export').addEventListener('click', () => enqueue(async () => {
  const title = run.lesson?.title ?? $('title').textContent;
  const paragraphs = run.lesson ? [run.lesson.summary] : [...$('text').querySelectorAll(':not(.instruction)')].map(p => p.textContent);
  download('run.html', (await request('export', { text: textUpTo(run.lines.length), title, paragraphs })).html);
}));
