// Polls the cluster's health for the header and the overview.
const interval = 2000;
let others = []; // where the other members serve clients
let isWell = false;
let wasDenied = false;
let lookNow = () => {};

const poll = (from, path) => call(path, {}, { from, timeout: 5000 });
const isServing = answer => answer.status && serves(answer.status);
const statusSections = () => document.querySelectorAll('#overview > section:not(#figures)');

const ask = nodes =>
  Promise.all(nodes.map(from => poll(from, '/status').then(status => ({ from, status }), failure => ({ from, failure }))));

// A stopped node does not respond, and a partitioned one does not know the others' state. So the others are polled too, and the status of a
// serving node represents the cluster. The first answer is that of the page's own node.
async function askNodes() {
  const answers = await ask(isWell ? [home] : [home, ...others]);
  if (isWell && !isServing(answers[0])) answers.push(...await ask(others));
  isWell = isServing(answers[0]);
  return answers;
}

function describeSource({ from, status }, own) {
  const leader = !status.leader ? 'no leader is known'
    : `node ${status.leader} ${serves(status) ? 'is the' : 'was the last known'} leader`;
  return (status.group ? `Group ${status.group}, as seen by node ${status.node}: ${leader}.` : `As seen by node ${status.node}.`)
    + (from === home ? '' : ` The node hosting this page is ${own.status ? 'not serving' : 'not responding'}.`);
}

async function showStatus(source, own) {
  const { from, status } = source;
  others = status.peers.map(peer => peer.clientUrl).filter(url => isUrl(url) && url !== home);
  const placement = status.hasPlacement ? await poll(from, '/placement').catch(() => null) : null;
  const metrics = $('overview').hidden ? null : await poll(from, '/metrics').catch(() => null);
  const verdict = withUpgrades(withHeldWork(judgeAll(status, placement), status), status, placement);
  showVerdict(verdict, describeSource(source, own), placement?.nodes);
  showMembers(status, from === home ? 'this node' : 'queried');
  showGroups(status.groups?.filter(group => !group.isPlaced) ?? []);
  showPlacement(placement);
  for (const part of statusSections()) markCurrent(part);
  for (const part of document.querySelectorAll('.of-group')) part.hidden = !status.group;
  update($('endpoints'), [home, ...others].join());
  if (metrics) showFigures(status, metrics);
  else showNoFigures();
}

function showNoStatus(verdict) {
  showVerdict(verdict, '');
  for (const part of statusSections()) markOutdated(part);
  showNoFigures();
}

async function look() {
  const answers = await askNodes(), [own] = answers, isDenied = own.failure?.isDenied;
  const source = answers.find(isServing) ?? answers.find(answer => answer.status);
  if (isDenied) showSignIn(own.failure);
  else if (wasDenied && isSigningIn) navigate(); // the application's login was renewed in another tab
  wasDenied = isDenied;
  if (source) await showStatus(source, own);
  else showNoStatus(isDenied ? { word: 'Not signed in', tone: 'warn', todo: [] } : judgeSilence(answers));
  drawCharts();
}

async function keepLooking() {
  for (;;) {
    await look().catch(reportError);
    await new Promise(resolve => setTimeout(lookNow = resolve, $('overview').hidden ? 2 * interval : interval));
  }
}

addEventListener('hashchange', navigate);
navigate();
keepLooking();
