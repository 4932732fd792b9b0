// The overview's figures and charts, from one node's metrics.
const shortest = 30, longest = 300; // the seconds that a chart shows
let before = null; // the figures of the previous poll
const points = []; // writes per second and the p99 latency, by time

// Prometheus' text: NAME{LABELS} VALUE.
function parseMetrics(text) {
  const figures = { at: performance.now() / 1000, requests: new Map(), syncs: new Map(), slots: new Map() };
  const histograms = { requests_duration_seconds_bucket: figures.requests, journal_sync_duration_seconds_bucket: figures.syncs };
  for (const [, name, labels, value] of text.matchAll(/^akkapaxos_(\w+)(?:\{(.*)\})? (\S+)/gm)) {
    if (!(name in histograms)) {
      if (name === 'slots_executed_total') figures.slots.set(/group="([^"]*)"/.exec(labels)?.[1], +value);
      else figures[name] = +value;
      continue;
    }
    const limit = +/le="([^"]+)"/.exec(labels)[1].replace('+Inf', 'Infinity');
    histograms[name].set(limit, (histograms[name].get(limit) ?? 0) + +value);
  }
  return figures;
}

const count = (now, earlier) => (now.get(Infinity) ?? 0) - (earlier.get(Infinity) ?? 0);

// As in Prometheus, it interpolates linearly within a bucket, and values above the last bound count as that bound.
function quantile(now, earlier, share) {
  const wanted = share * count(now, earlier);
  let [from, below] = [0, 0];
  if (wanted <= 0) return undefined;
  for (const limit of [...now.keys()].sort((a, b) => a - b)) {
    const upTo = now.get(limit) - (earlier.get(limit) ?? 0);
    if (upTo >= wanted) return limit === Infinity ? from : from + (limit - from) * (wanted - below) / (upTo - below);
    [from, below] = [limit, upTo];
  }
}

// A web service has no gateway, which measures the store and its requests, so its charts show the log instead.
function showFigures(status, metrics) {
  const isCaughtUp = group => serves(group) && !group.notReady;
  const now = { ...parseMetrics(metrics), node: status.node, isCaughtUp: isCaughtUp(status) }, hasStore = now.watchers !== undefined;
  for (const group of status.groups ?? []) if (!isCaughtUp(group)) now.slots.delete(group.group);
  const rates = before?.node === now.node ? ratesSince(before, now, hasStore) : {};
  for (const part of document.querySelectorAll('.of-store')) part.hidden = !hasStore;
  update($('writes-title'), hasStore ? 'Writes per second' : 'Slots applied per second');
  update($('latency-title'), hasStore ? 'Request latency (p99)' : 'Sync latency (p99)');
  update($('requests-of'), `requests/s, node ${status.node}`);
  update($('requests'), rates.requests >= 0 ? number.format(rates.requests) : '–');
  update($('syncs'), rates.syncs >= 0 ? time(rates.syncs) : '–');
  update($('keys'), now.store_keys >= 0 ? number.format(now.store_keys) : 'unknown');
  update($('store'), now.store_used_bytes >= 0 ? `${(now.store_used_bytes / 1048576).toFixed(1)} MiB` : 'unknown');
  update($('version'), version(status));
  update($('durability'), status.durability?.level ?? '–');
  $('durability').title = status.durability?.detail ?? '';
  markCurrent($('figures'), serves(status) ? undefined : `Possibly stale: node ${status.node} may lack acknowledged writes`);
  points.push({ at: now.at, ...rates });
  before = now;
}

// A rate is known only if it is at least 0: a metric may be missing, and a restart resets the counters.
function ratesSince(earlier, now, hasStore) {
  const seconds = now.at - earlier.at, syncs = quantile(now.syncs, earlier.syncs, .99);
  // A group that has just moved here, or caught up, brings its earlier slots along.
  const written = hasStore ? now.store_revision - earlier.store_revision
    : [...now.slots].reduce((sum, [group, slots]) => sum + slots - (earlier.slots.get(group) ?? slots), 0);
  return {
    requests: count(now.requests, earlier.requests) / seconds,
    syncs,
    writes: now.isCaughtUp && earlier.isCaughtUp ? written / seconds : undefined, // otherwise it misses writes, or replays old ones
    latency: hasStore ? quantile(now.requests, earlier.requests, .99) : syncs,
  };
}

function showNoFigures() {
  before = null;
  markOutdated($('figures'));
}

// A chart has a gap for the time in which no node responded, or none was polled.
function draw(name, format) {
  const title = $(`${name}-title`).textContent;
  const now = performance.now() / 1000, line = points.filter(p => p[name] >= 0), last = line.at(-1);
  const highest = Math.max(...line.map(p => p[name]), 0), scale = highest || 1, [left, right] = $(name).nextElementSibling.children;
  const seconds = Math.max(shortest, now - (points[0]?.at ?? now));
  $(name).querySelector('path').setAttribute('d', line.map((p, i) => {
    const isNext = i > 0 && p.at - line[i - 1].at < 3 * interval / 1000;
    return `${isNext ? 'L' : 'M'}${(300 - 300 * (now - p.at) / seconds).toFixed(1)},${(99 - 95 * p[name] / scale).toFixed(1)}`;
  }).join(''));
  const period = seconds < 100 ? `${number.format(seconds)} s` : `${number.format(seconds / 60)} min`;
  update(left, last ? `peak ${format(highest)} in ${period}` : 'no data yet');
  update(right, last && now - last.at < 2 * interval / 1000 ? `now ${format(last[name])}` : '');
  $(name).setAttribute('aria-label', `${title}: ${left.textContent}, ${right.textContent}`);
}

function drawCharts() {
  while (points.length && points[0].at < performance.now() / 1000 - longest) points.shift();
  draw('writes', number.format);
  draw('latency', time);
}
