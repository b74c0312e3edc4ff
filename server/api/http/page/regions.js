// ---- The regions, and the replication links between them

const kLagWarningMs = 30000;
const kRegionRadius = 46;

// Rounded up, because a lag is an upper bound.
const lagText = (ms) => (ms === null ? 'unknown' : ms < 10000 ? `${(Math.ceil(ms / 100) / 10).toFixed(1)} s` : lasting(Math.ceil(ms / 1000)));

function linksOf(regions) {
  return regions.flatMap((from) => from.links.map((link) => {
    const to = regions.find((each) => each.name === link.to);
    const [state, kind] = link.cut || from.ready === 0 || to.ready === 0 ? ['down', 'gone'] :
      link.overflowed ? ['comparing after an overflow', 'half'] :
        link.lag_ms === null || link.lag_ms > kLagWarningMs ? ['behind', 'half'] : ['up', 'well'];
    return {from: from.name, to: to.name, lag: lagText(link.lag_ms), outbox: from.ready === 0 ? '–' : bytes(link.outbox_bytes), state, kind};
  }));
}

// An arrow that bends to its right, so that the two directions of a link lie apart.
function linkArrow(link, [x1, y1], [x2, y2], labelled) {
  const length = Math.hypot(x2 - x1, y2 - y1);
  const along = (distance, aside) => [x1 + ((x2 - x1) * distance - (y2 - y1) * aside) / length, y1 + ((y2 - y1) * distance + (x2 - x1) * aside) / length];
  const tip = length - kRegionRadius - 6;
  const [x, y] = along(length / 2, 30);
  return svg('g', {class: `link ${link.kind}`},
    svg('path', {class: 'shaft', d: `M${along(kRegionRadius + 6, 8)}Q${along(length / 2, 22)} ${along(tip, 8)}`}),
    svg('path', {d: `M${along(tip - 9, 4)}L${along(tip, 8)}L${along(tip - 8, 14)}`}),
    labelled && svg('text', {x, y: y + 4}, link.kind === 'gone' ? 'down' : link.lag));
}

function drawRegions(regions, links) {
  const height = regions.length === 2 ? 130 : 380;
  const places = new Map(regions.map((region, i) => {
    const angle = (2 * Math.PI * i) / regions.length;
    return [region.name, [260 - 200 * Math.cos(angle), height / 2 - (height / 2 - 55) * Math.sin(angle)]];
  }));
  const circles = regions.map((region) => {
    const [x, y] = places.get(region.name);
    return svg('g', {class: `region ${region.ready === region.members ? 'well' : region.ready === 0 ? 'gone' : 'half'}`},
      svg('circle', {cx: x, cy: y, r: kRegionRadius}), svg('text', {class: 'name', x, y: y - 2}, region.name),
      svg('text', {x, y: y + 16}, `${region.ready} of ${region.members} ready`));
  });
  // With more links, their labels would overlap; the table has them all.
  return svg('svg', {viewBox: `0 0 520 ${height}`, role: 'img', 'aria-label': `${plural(regions.length, 'region')} and their links`},
    links.map((link) => linkArrow(link, places.get(link.from), places.get(link.to), links.length <= 6)), circles);
}

function showRegions(status) {
  $('regions').hidden = $('regions-link').hidden = !hasRegions(status);
  if (!hasRegions(status)) return;
  const links = linksOf(status.regions);
  const regions = status.regions.map((region) => ({...region, links: null}));
  render($('region-links'), [regions, links], () => [drawRegions(regions, links), h('div', {},
    links.length > 0 && table([['From'], ['To'], ['Lag', 'n'], ['Outbox', 'n'], ['State']],
      links.map((link) => [link.from, link.to, link.lag, link.outbox, h('span', {class: `link ${link.kind}`}, link.state)])),
    regions.filter((region) => region.arbiter).map((region) => h('p', {class: 'quiet'}, `${region.name} is an arbiter: it votes, and holds no data.`)),
    regions.filter((region) => region.replaced_as_home).map((region) => h('p', {}, `Another region runs the buckets whose home is ${region.name}.`)))]);
}
