// Draws the chart and the table of a timeline from run, texts and packed, which timeline.go writes.
// Times are in seconds. Text from the run goes only into textContent and onto the canvas.
const $ = id => document.getElementById(id);
const seconds = nanoseconds => Math.floor(nanoseconds / 1e3) / 1e6;
const end = Math.max(seconds(run.End), 0.001) * 1.01, failedAt = seconds(run.Failed);
const spans = (run.Spans ?? []).map(s => ({
  ...s, at: seconds(s.From), to: seconds(s.To), needed: (run.Needed ?? []).includes(s.Number),
}));

// An event's level is the first choice of the table that shows it.
const offsetRequests = /Offset|EndTxn|JoinGroup|LeaveGroup/;
const requests = packed.map(([sent, answered, client, node, api, topic, detail, error, records, values, wrong]) => {
  const kind = wrong ? 'wrong' : texts[error] ? 'error' : records ? 'records' : 'idle';
  return {
    sent: sent / 1e6, at: answered / 1e6, who: texts[client], node, api: texts[api], topic: texts[topic], detail: texts[detail],
    error: texts[error], records, values: texts[values], kind,
    level: wrong || texts[error] ? 0 : records || offsetRequests.test(texts[api]) ? 1 : 2,
  };
});
const lines = (run.Lines ?? []).map(l => ({
  at: seconds(l.At), who: l.Row || (l.Kind === 'note' ? 'test' : ''), text: l.Text.replace(/^test: /, ''), kind: l.Kind,
  level: l.Kind === 'log' ? 3 : 0,
}));
const failure = {at: failedAt, who: 'test', text: run.Failure || 'The test fails.', kind: 'failure', level: 0};
const events = [...lines, ...requests, failure].sort((a, b) => a.at - b.at);

// Rows: the test, the nodes, and then whatever has faults or requests. Too many share the last one.
const rowsMax = 40, rows = [], rowByName = new Map();
function rowOf(name) {
  if (!rowByName.has(name)) {
    if (rows.length <= rowsMax) rows.push({name: rows.length < rowsMax ? name : 'all others', events: [], spans: []});
    rowByName.set(name, rows.at(-1));
  }
  return rowByName.get(name);
}
rowOf('test');
for (let node = 1; node <= run.Nodes; node++) rowOf('node ' + node);
for (const s of spans) rowOf(s.Row).spans.push(s);
for (const e of events) {
  if (e.api) rowOf('node ' + e.node).events.push(e);
  if (e.api || e.kind === 'note' || e.kind === 'failure') rowOf(e.who).events.push(e);
}
const ownRows = 1 + run.Nodes;
rows.push(...rows.splice(ownRows, rowsMax - ownRows).sort((a, b) => a.name.localeCompare(b.name, 'en', {numeric: true})),
  ...rows.splice(ownRows));

let from = 0, to = end, chosen = null, drag = null, first = 0, listed = [], words = '';

function duration(s) {
  return s >= 1 ? +s.toFixed(2) + ' s' : +(s * 1000).toFixed(1) + ' ms';
}

function details(e) {
  const records = e.records ? e.records + (e.records === 1 ? ' record' : ' records') + (e.values ? ': ' + e.values : '') : '';
  return [e.detail, records].filter(Boolean).join(' · ');
}

function describe(e) {
  const time = e.at.toFixed(3) + ' s  ';
  if (e.Kind) return time + (e.Text || e.Kind) + (e.to > e.at ? ', for ' + duration(e.to - e.at) : '');
  if (!e.api) return time + e.text;
  const heading = `${time}${e.who}: ${e.api} to node ${e.node}, ${duration(e.at - e.sent)}`;
  return [heading, e.topic, e.error, details(e)].filter(Boolean).join('\n');
}

function matches(e) {
  if (!words) return true;
  e.searched ??= (e.api ? [e.who, e.api, 'node ' + e.node, e.topic, e.error, e.detail, e.values] : [e.who, e.text]).join(' ').toLowerCase();
  return e.searched.includes(words);
}

// The chart.
const canvas = $('chart'), pen = canvas.getContext('2d');
const axis = 24, rowHeight = 36;
const xOf = at => left + (at - from) / (to - from) * width;
const timeOf = x => from + Math.min(Math.max(x - left, 0), width) / width * (to - from);
let left = 0, width = 1, colors = {};

// fitted shortens a text in its middle: the names of copies differ at their ends.
function fitted(text, room) {
  if (pen.measureText(text).width <= room) return text;
  for (let kept = Math.min(text.length >> 1, 40); kept > 2; kept--) {
    const short = text.slice(0, kept) + '…' + text.slice(-kept);
    if (pen.measureText(short).width <= room) return short;
  }
  return '';
}

function box(color, x, y, w, h, alpha = 1) {
  pen.globalAlpha = alpha;
  pen.fillStyle = colors[color];
  pen.fillRect(x, y, w, h);
  pen.globalAlpha = 1;
}

function label(color, text, x, y, align = 'left') {
  pen.fillStyle = colors[color];
  pen.textAlign = align;
  pen.fillText(text, x, y);
}

function drawAxis(height) {
  const least = (to - from) / Math.max(width / 90, 1), power = 10 ** Math.floor(Math.log10(least));
  const step = [1, 2, 5, 10].map(n => n * power).find(n => n >= least);
  for (let i = Math.ceil(from / step); i * step <= to; i++) {
    const x = Math.round(xOf(i * step));
    box('grid', x, axis - 5, 1, height);
    if (x < left + width - 16) label('faint', +(i * step).toFixed(6) + ' s', x, 10, 'center');
  }
}

function drawSpan(s, y, height, nextAt) {
  const x = Math.max(xOf(s.at), left - 3), w = Math.max(xOf(s.to) - x, 3);
  if (s.needed) box('fault', x, axis, w, height, 0.16);
  box('fault', x, y + 1, w, rowHeight - 2, s.needed ? 0.9 : 0.4);
  const text = s.needed ? `fault ${s.Number}: ${s.Kind}` : s.Kind, inside = pen.measureText(text).width + 8 < w;
  pen.font = (s.needed ? 'bold ' : '') + '11px system-ui, sans-serif';
  if (inside) label(s.needed ? 'onFault' : 'text', text, x + 4, y + 8);
  else label('text', fitted(text, Math.min(xOf(nextAt), left + width) - x - w - 6), x + w + 3, y + 8);
  pen.font = '12px system-ui, sans-serif';
}

function drawMark(kind, x, y) {
  if (kind === 'idle') return box(kind, x, y + 25, 1, 7);
  if (kind === 'records') return box(kind, x, y + 18, 1.5, 14);
  y += 23;
  pen.beginPath();
  if (kind === 'note') {
    pen.arc(x, y, 4, 0, 2 * Math.PI);
  } else if (kind === 'wrong') {
    for (const [dx, dy] of [[0, -8], [7, 0], [0, 8], [-7, 0]]) pen.lineTo(x + dx, y + dy);
    pen.closePath();
  } else {
    for (const dy of [-4.5, 4.5]) {
      pen.moveTo(x - 4.5, y - dy);
      pen.lineTo(x + 4.5, y + dy);
    }
  }
  pen.strokeStyle = colors.page;
  pen.lineWidth = kind === 'error' ? 5 : 2.5;
  pen.stroke();
  pen.fillStyle = pen.strokeStyle = colors[kind];
  pen.lineWidth = 2.2;
  if (kind === 'error') pen.stroke();
  else pen.fill();
}

// drawEvents draws at most one mark of each kind for a pixel, the important kinds on top.
function drawEvents(row, y) {
  const pixels = {idle: new Set(), records: new Set(), note: new Set(), wrong: new Set(), error: new Set()};
  let lastError = -Infinity;
  for (const e of row.events) {
    if (e.at < from || (e.sent ?? e.at) > to || e === failure || !matches(e)) continue;
    const x = Math.round(xOf(e.at)), kind = e.kind;
    if (kind !== 'idle' && kind !== 'note' && !pixels[kind].has(x) && e.api !== 'Fetch') {
      const sent = Math.max(xOf(e.sent), left);
      if (x - sent > 3) box(e.error ? 'error' : kind, sent, y + 22.5, Math.min(x, left + width) - sent, 1, 0.7);
    }
    if (kind !== 'error') pixels[kind].add(x);
    if (e.error && x - lastError >= 6) {
      lastError = x;
      pixels.error.add(x);
    }
  }
  for (const [kind, xs] of Object.entries(pixels)) for (const x of xs) drawMark(kind, x, y);
}

function drawChart() {
  const height = rows.length * rowHeight, scale = devicePixelRatio, style = getComputedStyle(document.body);
  canvas.style.height = axis + height + 'px';
  canvas.width = canvas.clientWidth * scale;
  canvas.height = (axis + height) * scale;
  colors = {onFault: '#1f2328'};
  for (const name of ['page', 'band', 'grid', 'text', 'faint', 'idle', 'records', 'error', 'fault', 'wrong', 'note']) {
    colors[name] = style.getPropertyValue('--' + name);
  }
  pen.scale(scale, scale);
  pen.font = '12px system-ui, sans-serif';
  pen.textBaseline = 'middle';
  left = Math.min(Math.max(...rows.map(row => pen.measureText(row.name).width)) + 24, canvas.clientWidth / 4);
  width = canvas.clientWidth - left - 8;
  rows.forEach((row, i) => {
    const y = axis + i * rowHeight;
    if (i % 2 === 0) box('band', 0, y, left + width, rowHeight);
    if (i === 1 || i === ownRows) box('grid', 0, y, left + width, 1);
    label('text', fitted(row.name, left - 14), 6, y + rowHeight / 2);
  });
  drawAxis(height + 5);
  pen.beginPath();
  pen.rect(left - 4, axis, width + 4, height);
  pen.clip();
  for (const [i, row] of rows.entries()) {
    for (const [j, s] of row.spans.entries()) {
      if (s.to >= from && s.at <= to) drawSpan(s, axis + i * rowHeight, height, row.spans[j + 1]?.at ?? to);
    }
  }
  for (const [i, row] of rows.entries()) drawEvents(row, axis + i * rowHeight);
  const x = xOf(failedAt), early = x < left + 100;
  box('error', x - 1, axis, 2, height);
  label('error', 'the test fails', x + (early ? 6 : -6), axis + 9, early ? 'left' : 'right');
  if (chosen) box('text', xOf(chosen.at), axis, 1, height, 0.6);
  if (drag) box('records', Math.min(drag.from, drag.to), axis, Math.abs(drag.to - drag.from), height, 0.2);
}

// pointedAt returns the event or fault next to the pointer. Errors and notes win over plain requests.
function pointedAt({offsetX: x, offsetY: y}) {
  const row = rows[Math.floor((y - axis) / rowHeight)];
  if (!row || x < left - 4) return null;
  const span = row.spans.find(s => xOf(s.at) - 3 <= x && x <= xOf(s.to) + 5);
  if (span && (y - axis) % rowHeight < 15) return span;
  let best = span, least = Infinity;
  for (const e of row.events) {
    const distance = Math.abs(xOf(e.at) - x), score = distance + 4 * e.level;
    if (distance <= 7 && score < least && matches(e)) [best, least] = [e, score];
  }
  return best;
}

// The table has the events of the chart's time, a page at a time.
const pageSize = 200;

function add(parent, tag, text) {
  const element = parent.appendChild(document.createElement(tag));
  element.textContent = text;
  return element;
}

function drawTable() {
  $('events').replaceChildren();
  for (const e of listed.slice(first, first + pageSize)) {
    const tr = add($('events'), 'tr', '');
    tr.className = e.kind + (e.error ? ' error' : '') + (e === chosen ? ' chosen' : '');
    const cells = e.api ? [e.api, e.node, e.topic, e.error, details(e), duration(e.at - e.sent)] : [e.text];
    for (const text of [e.at.toFixed(3), e.who, ...cells]) add(tr, 'td', text);
    if (!e.api) tr.lastChild.colSpan = 6;
    tr.onclick = () => {
      $('events').querySelector('.chosen')?.classList.remove('chosen');
      tr.classList.add('chosen');
      chosen = e;
      drawChart();
    };
  }
  const last = Math.min(first + pageSize, listed.length);
  $('count').textContent = (last ? `${first + 1} to ${last} of ${listed.length}` : 'No') +
    ` events between ${from.toFixed(3)} s and ${to.toFixed(3)} s`;
  $('previous').disabled = first === 0;
  $('next').disabled = last === listed.length;
}

function update() {
  words = $('search').value.trim().toLowerCase();
  const level = words ? Math.max($('level').value, 2) : +$('level').value;
  listed = events.filter(e => e.at >= from && e.at <= to && (e.level <= level && matches(e) || e.kind === 'fault' || e === failure));
  first = Math.max(listed.indexOf(chosen) - 5, 0);
  drawChart();
  drawTable();
}

function zoom(begin, finish) {
  const length = Math.min(Math.max(finish - begin, 0.001), end);
  from = Math.min(Math.max(begin, 0), end - length);
  to = from + length;
  update();
}

function zoomToFault(s) {
  const margin = Math.max((s.to - s.at) / 2, 0.25);
  $('level').value = Math.max($('level').value, 1);
  zoom(s.at - margin, s.to + 2 * margin);
}

function showTip(event) {
  const e = drag ? null : pointedAt(event), tip = $('tip');
  tip.hidden = !e;
  if (!e) return;
  tip.textContent = describe(e);
  tip.style.left = '0';
  tip.style.left = Math.max(Math.min(event.clientX + 14, innerWidth - tip.offsetWidth - 24), 0) + 'px';
  tip.style.top = Math.min(event.clientY + 16, innerHeight - tip.offsetHeight) + 'px';
}

canvas.onpointerdown = event => {
  canvas.setPointerCapture(event.pointerId);
  drag = {from: event.offsetX, to: event.offsetX};
};
canvas.onpointermove = event => {
  showTip(event);
  if (!drag) return;
  drag.to = event.offsetX;
  drawChart();
};
canvas.onpointerup = event => {
  if (!drag) return;
  const [a, b] = [drag.from, event.offsetX].sort((x, y) => x - y), e = pointedAt(event);
  drag = null;
  if (b - a > 5) return zoom(timeOf(a), timeOf(b));
  if (e?.Kind) return zoomToFault(e);
  chosen = e;
  if (e) $('level').value = Math.max($('level').value, e.level);
  update();
};
canvas.onpointercancel = () => { drag = null; };
canvas.onpointerleave = () => { $('tip').hidden = true; };
const move = (begin, finish) => () => zoom(from + begin * (to - from), to + finish * (to - from));
$('whole').onclick = () => zoom(0, end);
$('in').onclick = move(0.25, -0.25);
$('out').onclick = move(-0.5, 0.5);
$('left').onclick = move(-0.5, -0.5);
$('right').onclick = move(0.5, 0.5);
$('level').onchange = $('search').oninput = update;
for (const [id, step] of [['previous', -pageSize], ['next', pageSize]]) {
  $(id).onclick = () => {
    first = Math.max(first + step, 0);
    drawTable();
  };
}
window.onresize = matchMedia('(prefers-color-scheme: dark)').onchange = drawChart;

$('more').textContent = run.Failure.split('\n').slice(1).join('\n');
$('more').hidden = !$('more').textContent;
for (const s of spans.filter(s => s.needed && s.Text).slice(0, 12)) add($('needed'), 'button', describe(s)).onclick = () => zoomToFault(s);
const errorCounts = new Map();
for (const e of requests) if (e.error) errorCounts.set(e.error, (errorCounts.get(e.error) ?? 0) + 1);
for (const [error, count] of [...errorCounts].slice(0, 12)) {
  add($('errors'), 'button', `${count} × ${error}`).onclick = () => {
    $('search').value = $('search').value === error ? '' : error;
    update();
  };
}
update();
