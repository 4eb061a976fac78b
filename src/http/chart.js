// ---- the last minutes: commands per second, their latency, and events ----

// The width of the drawing, whatever it shows.
const kWidth = 300;

const svg = (name, attributes) => {
  const made = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  return made;
};
// The path of this class in `parent`, which is made when it is first drawn.
const draw = (parent, kind, d) => {
  let path = parent.querySelector(`.${kind}`);
  if (!path) parent.append(path = svg('path', {class: kind}));
  path.setAttribute('d', d);
};
const points = (all) => all.map(([x, y]) => `${x.toFixed(1)},${y.toFixed(1)}`).join('L');

// The next of 1, 2, 5, 10, 20, ...
const roundUp = (value) => {
  const power = 10 ** Math.floor(Math.log10(Math.max(value, 1)));
  return power * [1, 2, 5, 10].find((step) => step * power >= value);
};

// Labels and grid lines. `ticks`: [y, text], with y from 0 (top) to 100.
const drawAxis = (plot, ticks) => {
  draw($(plot), 'grid', ticks.map(([y]) => `M0,${y.toFixed(1)}H${kWidth}`).join(''));
  each($(`${plot}-axis`), ticks, ([, text]) => text, ([, text]) => make('span', '', text),
      (label, [y]) => { label.style.top = `${y}%`; });
};

class Chart {
  constructor(root) {
    this.root = root;
    this.at = 0;  // seconds before now, where the cursor is
    this.seconds = 60;  // that are shown
    this.beats = [];
    root.addEventListener('pointermove', (event) => {
      const box = root.getBoundingClientRect();
      this.point(Math.round(((event.clientX - box.left) / box.width - 1) * this.seconds));
    });
    root.addEventListener('pointerleave', () => this.point(0));
    root.addEventListener('blur', () => this.point(0));
    root.addEventListener('keydown', (event) => {
      const step = {ArrowLeft: -1, ArrowRight: 1, ArrowDown: -1, ArrowUp: 1, PageDown: -30,
        PageUp: 30, Home: -this.seconds, End: this.seconds}[event.key];
      if (!step) return;
      event.preventDefault();
      this.point(this.at + step);
    });
  }

  // `beats`: [at_ms, commands, failures, p50, p99], the oldest first.
  show(now, beats, events) {
    Object.assign(this, {now, beats, events});
    // Whole minutes, up to five: a node that has just begun fills them, too.
    this.seconds = 60 * Math.min(5, Math.max(1, Math.ceil(beats.length / 60)));
    const x = (at) => kWidth * (1 - (now - at) / 1000 / this.seconds);
    const most = roundUp(Math.max(10, ...beats.map((beat) => beat[1])));
    const line = beats.map(([at, calls]) => [x(at), 100 - 96 * calls / most]);
    const failed = beats.map(([at, , failures]) => [x(at), 100 - 96 * failures / most]);
    const under = (curve) => curve.length === 0 ? ''
        : `M${curve[0][0].toFixed(1)},100L${points(curve)}L${curve.at(-1)[0].toFixed(1)},100Z`;
    const calls = document.getElementById('calls');
    drawAxis('calls', [1, 0.5, 0].map((share) => [100 - 96 * share, amount(most * share)]));
    draw(calls, 'area', under(line));
    draw(calls, 'failed', beats.some((beat) => beat[2] > 0) ? under(failed) : '');
    draw(calls, 'edge', line.length > 0 ? `M${points(line)}` : '');

    // Powers of ten from 10 µs on; seconds without a call leave a gap.
    const slowest = 10 ** Math.ceil(Math.log10(Math.max(10000, ...beats.map((beat) => beat[4]))));
    const y = (micros) => 100 * (1 - Math.log10(Math.max(micros, 10) / 10) / Math.log10(slowest / 10));
    const runs = [[]];
    for (const beat of beats) beat[1] > 0 ? runs.at(-1).push(beat) : runs.push([]);
    const full = runs.filter((run) => run.length > 1);
    const waits = document.getElementById('waits');
    const decades = [];
    for (let micros = slowest; micros >= 10; micros /= slowest > 1e4 ? 100 : 10) decades.push(micros);
    drawAxis('waits', decades.map((micros) => [y(micros), waited(micros)]));
    draw(waits, 'band', full.map((run) => `M${points(run.map((beat) => [x(beat[0]), y(beat[4])]))}L${
        points(run.toReversed().map((beat) => [x(beat[0]), y(beat[3])]))}Z`).join(''));
    draw(waits, 'median',
        full.map((run) => `M${points(run.map((beat) => [x(beat[0]), y(beat[3])]))}`).join(''));
    const ago = [1, 0.5, 0].map((share) => share * this.seconds);
    each($('time-axis'), ago, (seconds) => seconds, () => make('span'),
        (label, seconds) => put(label, clock(now - 1000 * seconds)));
    this.mark();
    this.point(this.at);
  }

  // A line for each event, and words where there is room for them.
  mark() {
    const moments = document.getElementById('moments');
    const width = this.root.clientWidth;
    const titleWidth = $('calls-title').offsetWidth;
    const made = [];
    let free = width;
    for (const event of this.events) {
      const share = 1 - (this.now - event.at_ms) / 1000 / this.seconds;
      if (share < 0) break;
      const words = told(event);
      const moment = document.createElement('div');
      moment.className = 'moment';
      moment.style.left = `${100 * share}%`;
      const needs = 8 * words.length + 8;
      if (share * width <= free && share * width - needs > titleWidth) {
        const label = document.createElement('span');
        label.textContent = words;
        moment.append(label);
        moment.classList.add('told');
        free = share * width - needs;
      }
      made.push(moment);
    }
    moments.replaceChildren(...made);
  }

  // Moves the cursor, and says what was there.
  point(at) {
    this.at = Math.min(0, Math.max(-this.seconds, at));
    const cursor = document.getElementById('cursor');
    cursor.hidden = this.at === 0;
    cursor.style.left = `${100 * (1 + this.at / this.seconds)}%`;
    const wanted = (this.now ?? 0) + 1000 * this.at;
    const near = (ms) => Math.abs(ms - wanted) < 1000;
    const beat = this.beats.findLast((each) => near(each[0]));
    const words = [this.at === 0 ? 'now' : clock(wanted)];
    if (beat) words.push(`${rate(beat[1])} commands/s`);
    if (beat?.[2] > 0) words.push(`${rate(beat[2])} failed`);
    if (beat?.[1] > 0) words.push(`p50 ${waited(beat[3])}`, `p99 ${waited(beat[4])}`);
    if (!beat && this.at < 0) words.push('no data');
    words.push(...(this.events ?? []).filter((event) => this.at < 0 && near(event.at_ms)).map(told));
    put(document.getElementById('reading'), words.join(' · '));
    this.root.setAttribute('aria-valuemin', -this.seconds);
    this.root.setAttribute('aria-valuenow', this.at);
    this.root.setAttribute('aria-valuetext', words.join(', '));
  }
}
