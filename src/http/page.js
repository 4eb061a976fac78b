// ---- /status.json, once a second ----
//
// Names and texts of others are only ever set as text, never as markup.

const kEveryMs = 1000;
const kGoneAfterMs = 3500;
const kWindowMs = 60000;
const kReservedMsNoted = 600;  // of a minute

const $ = (id) => document.getElementById(id);
// Only what changes is touched: so that what somebody has selected, or is being read, stays.
function put(node, text) {
  if (node.textContent !== String(text)) node.textContent = text;
}
// Server messages mark commands with backticks.
function putMessage(node, text) {
  if (node.dataset.message === text) return;
  node.dataset.message = text;
  node.replaceChildren(...text.split('`').map((part, i) => i % 2 ? make('code', '', part) : part));
}
function rowHead(...children) {
  const head = make('th', '', ...children);
  head.scope = 'row';
  return head;
}
function make(name, kind, ...children) {
  const made = document.createElement(name);
  if (kind) made.className = kind;
  made.append(...children);
  return made;
}
// A child of `parent` for each item, in their order; those that stay are kept.
const kept = new WeakMap();
function each(parent, items, keyOf, create, update) {
  const before = kept.get(parent) ?? new Map();
  const rows = new Map(items.map((item) => [keyOf(item), before.get(keyOf(item)) ?? create(item)]));
  kept.set(parent, rows);
  for (const item of items) update(rows.get(keyOf(item)), item);
  const wanted = [...rows.values()];
  if (wanted.length !== parent.children.length ||
      wanted.some((row, place) => row !== parent.children[place])) {
    parent.replaceChildren(...wanted);
  }
}
const pairs = (parent, items) => each(parent, items, ([name]) => name,
    ([name]) => make('div', '', make('dt', '', name), make('dd')),
    (row, [, value]) => put(row.lastChild, value));

// ---- commands: what was counted within the last minute ----

class Window {
  looks = [];

  // The commands that were called, and for how long they were counted.
  add(data) {
    const look = {
      at: data.at_ms,
      id: data.status.id,
      counts: new Map(data.commands.map((command) => [command.name,
        {...command, latencies: new Map(command.latencies)}])),
    };
    const sum = (one) => [...one.counts.values()].reduce((all, command) => all + total(command), 0);
    const last = this.looks.at(-1);
    if (last && (last.id !== look.id || sum(last) > sum(look))) this.looks = [];
    this.looks = this.looks.filter((one) => look.at - one.at <= kWindowMs);
    this.looks.push(look);
    const first = this.looks[0];
    const known = look.at - first.at >= 5000;  // before, what was since the node began
    const ms = known ? look.at - first.at : data.status.uptime_ms;
    const commands = [...look.counts.values()].map((command) => {
      const before = known ? first.counts.get(command.name) : undefined;
      const latencies = [...command.latencies]
          .map(([limit, count]) => [limit, count - (before?.latencies.get(limit) ?? 0)])
          .filter(([, count]) => count > 0);
      return {
        name: command.name,
        ever: total(command),
        calls: latencies.reduce((all, [, count]) => all + count, 0),
        failed: failures(command) - (before ? failures(before) : 0),
        latencies,
      };
    });
    return {known, ms, commands: commands.sort((a, b) => b.ever - a.ever)};
  }
}
// A redirect to another shard is no failure.
const failures = ({failed, rejected, redirected}) => failed + rejected - redirected;
const total = (command) => [...command.latencies.values()].reduce((all, count) => all + count, 0);

const within = (share, {calls, latencies}) => {
  let seen = 0;
  return latencies.find(([, count]) => (seen += count) >= share * calls)?.[0] ?? 0;
};

// Bars from 10 µs to a second and more, four to each doubling, as tall as the root of their share.
const spread = ({latencies}) => {
  const most = Math.max(...latencies.map(([, count]) => count));
  return latencies.map(([limit, count]) => {
    const x = Math.min(68, Math.max(0, Math.round(4 * Math.log2(limit / 10))));
    const height = 2 + 18 * Math.sqrt(count / most);
    return `M${x},20v${-height.toFixed(1)}h.8v${height.toFixed(1)}z`;
  }).join('');
};

function showCommands(data) {
  const {known, ms, commands} = recent.add(data);
  const busy = commands.filter((command) => command.calls + command.failed > 0);
  const idle = commands.filter((command) => !busy.includes(command)).map((each) => each.name);
  const period = known ? `in the last ${time(ms)}` : `since this node started ${time(ms)} ago`;
  put($('commands-note'), [
    busy.length > 0 ? `Commands ${period}. Latency runs from reading a command to sending its reply.`
        : `No commands ${period}.`,
    idle.length > 0 ? `Called earlier: ${list(idle)}.` : ''].join(' '));
  each($('commands'), busy, (command) => command.name, (command) => {
    const name = rowHead(command.name.replace('|', ' '));
    const cell = make('td', 'spread', svg('svg', {viewBox: '0 0 70 20', preserveAspectRatio: 'none',
      'aria-hidden': 'true'}));
    return make('tr', '', name, make('td'), make('td', 'medium'), make('td'), cell, make('td'));
  }, (row, command) => {
    const [, calls, p50, p99, cell, failed] = row.children;
    put(calls, rate(command.calls / ms * 1000));
    put(p50, command.calls > 0 ? waited(within(0.5, command)) : '');
    put(p99, command.calls > 0 ? waited(within(0.99, command)) : '');
    draw(cell.firstChild, 'bars', spread(command));
    put(failed, command.failed > 0 ? amount(command.failed) : '–');
    failed.className = command.failed > 0 ? 'bad' : '';
  });
}

// `slow` is missing if the user may not see it.
function showSlow({slow, at_ms: now}) {
  put($('slow-note'), !slow ? 'Your user may not run SLOWLOG GET, and so may not see these.'
      : slow.length === 0 ? 'The slow log is empty.' : 'From the slow log, which SLOWLOG RESET clears.');
  each($('slow'), slow ?? [], (entry) => `${entry.id} ${entry.at_ms}`,
      () => make('tr', '', rowHead(), make('td'), make('td'), make('td', 'medium where')), (row, entry) => {
        const [command, took, when, client] = row.children;
        put(command, entry.command);
        put(took, waited(entry.microseconds));
        put(when, `${time(now - entry.at_ms)} ago`);
        put(client, entry.client);
      });
}

// ---- nodes ----

const markOf = (member) => member.state === 'silent' ? 'mark silent'
    : member.state === 'joining' ? 'mark joining'
    : member.state !== 'up' ? 'mark care'
    : member.role === 'standby' ? 'mark standby' : 'mark';

const stateOf = (member) => {
  if (member.state === 'silent') return `unreachable for ${time(member.since_ms)}`;
  if (member.state === 'joining') return `waits for ${member.waiting_for || 'the leader'}`;
  return member.delaying_ms > 0 ? 'delays writes' : member.state.replace('-', ' ');
};

// Empty if this node does not know.
const readsOf = ({state, lease, lease_reason: why}) => {
  if (state === 'silent' || state === 'joining') return '';
  return lease ? 'from memory' : why && `through the leader: ${kNoLease[why] ?? why}`;
};

// The address comes from another machine: it becomes a link only if it is a plain HOST:PORT.
function linkOf(status, {http}) {
  // Without a certificate, HTTPS is that of a proxy, which the other nodes lack.
  const scheme = status.certificate_until > 0 ? location.protocol : 'http:';
  return /^([\w.-]+|\[[\da-f:.]+\]):\d+$/i.test(http) ? `${scheme}//${http}/` : '';
}
const linked = (text, href) => Object.assign(make(href ? 'a' : 'span', '', text), href ? {href} : {});

// In a fleet, the voters and the living pods must not be scattered among dead ones.
const isFleet = (members) => members.length > 9;
const rankOf = (member) => member.role === 'voter' ? 0 : member.state !== 'silent' ? 1 : 2;

function showNodes({status, members: listed}) {
  const members = isFleet(listed) ? [...listed].sort((a, b) => rankOf(a) - rankOf(b)) : listed;
  each($('marks'), members, (member) => member.id, () => make('span'),
      (mark, member) => { mark.className = `${markOf(member)}${member.leader ? ' leads' : ''}`; });
  const hrefOf = (member) => member.id === status.id ? '' : linkOf(status, member);
  each($('nodes'), members, (member) => `${member.id} ${hrefOf(member)}`, (member) => {
    const name = linked(member.name, hrefOf(member));
    const cells = ['text', 'text', 'text wide', 'medium', 'medium', 'wide', 'wide', 'wide where',
      'wide where'];
    return make('tr', '', rowHead(make('span'), name), ...cells.map((kind) => make('td', kind)));
  }, (row, member) => {
    const [head, role, state, reads, commands, clients, lag, delay, where, version] = row.children;
    const answers = member.state !== 'silent' && member.state !== 'joining';
    const figure = (value) => answers && value >= 0 ? amount(value) : '–';
    head.firstChild.className = markOf(member);
    put(role, member.leader ? 'leader' : member.copy_for ? `copy for ${member.copy_for}` : member.role);
    put(state, stateOf(member));
    state.classList.toggle('bad', member.state === 'silent');
    state.classList.toggle('care', member.delaying_ms > 0 || member.state === 'catching-up');
    put(reads, (status.leader && readsOf(member)) || '–');
    put(commands, figure(member.commands_per_second));
    put(clients, figure(member.clients));
    put(lag, figure(status.leader ? member.lag : -1));
    put(delay, member.delayed_ms > 0 ? waited(1000 * member.delayed_ms) : '–');
    put(where, member.client || member.address);
    put(version, member.version || '?');
  });
  put($('nodes-note'), members.length === 0 ? 'This node is not in a cluster yet.'
      : 'Lag is in log entries. Delay is the total time that writes have waited for a node under this leader.' +
        (status.role === 'leader' ? '' : " The leader's page says if reservations hold back writes."));
}

function showResources({members}) {
  // Embedded and unreachable standbys report nothing.
  const shown = members.filter((member) => !isFleet(members) || member.role === 'voter' ||
      member.resident_bytes >= 0 || member.disk !== 'off');
  each($('resources'), shown, (member) => member.id,
      (member) => make('tr', '', rowHead(), ...['', '', '', 'medium', ''].map((kind) => make('td', kind))),
      (row, member) => {
        const [name, memory, cpu, disk, files, free] = row.children;
        const hasFigures = member.disk_bytes + member.disk_free_bytes > 0;
        put(name, member.name);
        put(memory, member.resident_bytes >= 0 ? bytes(member.resident_bytes) : '–');
        put(cpu, member.cpu_percent >= 0 ? `${member.cpu_percent} %` : '–');
        put(disk, member.state === 'silent' ? '–' : member.disk);
        disk.className = {full: 'bad', pending: 'care'}[member.disk] ?? '';
        put(files, hasFigures ? bytes(member.disk_bytes) : '–');
        put(free, hasFigures ? bytes(member.disk_free_bytes) : '–');
      });
}

// ---- the rest ----

function showFigures({status, members, pulse}) {
  const [, calls, , p50, p99] = pulse.at(-1) ?? [0, 0, 0, 0, 0];
  // Nodes inside programs have no server to report on.
  const reporting = members.filter((member) => member.state !== 'silent' && member.clients >= 0);
  const sum = (field) => reporting.reduce((all, member) => all + member[field], 0);
  const scope = reporting.length < members.length ? `, ${reporting.length} of ${members.length} nodes` : '';
  pairs($('cluster-figures'), [
    [`commands/s${scope}`, amount(sum('commands_per_second'))],
    [`clients${scope}`, amount(sum('clients'))],
    ['keys', amount(status.keys)],
    [`data, of ${bytes(status.memory_bytes_max)}`, bytes(status.memory_bytes)],
  ]);
  put($('node-title'), `This node, ${status.name}`);
  pairs($('node-figures'), [
    ['commands/s', rate(calls)],
    ['p50', calls > 0 ? waited(p50) : '–'],
    ['p99', calls > 0 ? waited(p99) : '–'],
    ['clients', amount(status.connected_clients)],
    [`allocated, of ${bytes(status.memory_room_bytes)} RAM`, bytes(status.memory_data_bytes)],
    ['log', bytes(status.memory_log_bytes)],
    ['watch history', bytes(status.memory_history_bytes)],
    ['unread replies', bytes(status.unread_bytes)],
  ]);
}

// [mood, words].
function shardHealthOf({health, health_reason: reason, silent, differs}) {
  if (health === 'down') return ['bad', `down: ${reason}`];
  if (silent) return ['bad', 'silent'];
  if (health === 'degraded') return ['care', `degraded: ${reason}`];
  return differs ? ['care', 'its definitions differ'] : ['', health || 'not reported'];
}

function showShards({status, members, shards: listed}) {
  const nodes = members.filter((member) => member.state !== 'joining' && !member.copy_for);
  const shards = listed.map((shard) => !shard.own ? shard
      : {...shard, nodes, health: status.health, health_reason: status.health_reason});
  $('shards-section').hidden = shards.length === 0;
  // A copy shows the figures of its parent.
  const name = shards.find((shard) => shard.own)?.name ?? status.shard;
  put($('cluster-title'), name ? `Shard ${name}` : 'Whole cluster');
  each($('shards'), shards, (shard) => shard.name,
      (shard) => make('tr', '', rowHead(shard.name), make('td', 'medium'), make('td', 'text'),
          make('td', 'text', make('ul'))), (row, shard) => {
        const [, slots, health, {firstChild: items}] = row.children;
        const [mood, words] = shardHealthOf(shard);
        put(slots, `${shard.first}–${shard.last}`);
        put(health, words);
        health.className = `text ${mood}`;
        // What a silent shard last said of its nodes may no longer be true.
        const isOld = shard.silent && !shard.health;
        each(items, [...shard.nodes.entries()], ([place, node]) => `${place} ${node.name} ${node.client} ${node.http}`,
            ([, node]) => make('li', '', make('span'), linked(node.name || node.client || '?', linkOf(status, node)),
                make('span', 'where')),
            (item, [, node]) => {
              const state = {up: node.leader ? 'leader' : '', silent: 'unreachable'}[node.state] ??
                  node.state.replace('-', ' ');
              item.firstChild.className = isOld ? 'mark silent' : markOf(node);
              put(item.lastChild, [!isOld && state, node.name && node.client, node.version].filter(Boolean).join(', '));
            });
      });
}

function showTables({status, tables}) {
  put($('tables-note'), tables.length === 0 ? 'There are no keys.'
      : tables.length < status.tables ? `The ${tables.length} largest of ${amount(status.tables)} tables.`
      : 'Every node holds every table.');
  each($('tables'), tables, (table) => table.name,
      (table) => make('tr', '', rowHead(table.name), make('td'), make('td'), make('td')), (row, table) => {
        put(row.children[1], amount(table.keys));
        put(row.children[2], amount(table.expires));
        put(row.children[3], bytes(table.bytes));
      });
}

function showEvents({events, at_ms: now}) {
  each($('events'), events.slice(0, 30), (event) => `${event.at_ms} ${event.kind} ${event.member}`,
      (event) => {
        const when = make('time', '', clock(event.at_ms));
        when.dateTime = new Date(event.at_ms).toISOString();
        if (now - event.at_ms > 86400000) when.textContent = new Date(event.at_ms).toLocaleString('en-GB');
        return make('li', '', when, make('span', '', told(event)));
      }, () => {});
}

function say(mood, headline, detail, reasons = []) {
  $('news').className = mood;
  put($('headline'), headline);
  $('headline').classList.toggle('long', headline.length > 70);
  putMessage($('detail'), detail);
  each($('reasons'), [...reasons.entries()], ([place, {code}]) => `${place} ${code}`,
      ([, {code, severity}]) => make('li', severity, make('b', '', `${code} (${severity})`), make('span')),
      (row, [, {text}]) => putMessage(row.lastChild, text));
  const color = {fine: '0d7a70', care: 'c98a1b'}[mood] ?? 'c4372c';
  const icon = `data:image/svg+xml,${encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg"
      viewBox="0 0 16 16"><path fill="#${color}" d="M1 2h4v12H1zM6 2h4v12H6zM11 2h4v12h-4z"/></svg>`)}`;
  if ($('icon').href !== icon) $('icon').href = icon;
  document.title = `${headline} – ram`;
}

// What needs attention although it has no health code, in the form of reasons.
function notesOf({status}) {
  const notes = [];
  if (status.clock_distrusted) {
    notes.push({code: 'clock', severity: 'note', text: `${status.name} distrusts its clock, so it has no read ` +
        'lease and refuses ephemeral keys and locks; its log says why. Correct the clock, and restart the node'});
  }
  if (status.recently_reserved_ms >= kReservedMsNoted) {
    notes.push({code: 'reservations', severity: 'note', text: `reservations have held back writes for ${
      waited(1000 * status.recently_reserved_ms)} of the last minute, mostly from ${
      status.reserved_by}; \`SLOWLOG GET\` at that node shows the script or transaction`});
  }
  return notes;
}

function show(data) {
  latest = data;
  // A node of a shard may be current, and still serve no keys.
  for (const event of data.events) {
    if (data.status.shard && event.kind === 'current') event.kind = 'caught-up';
  }
  say(...newsOf(data), [...data.reasons, ...notesOf(data)]);
  put($('name'), data.status.name + (data.status.build ? ` (${data.status.build})` : ''));
  showFigures(data);
  // A deploy would bury the chart under a line for each pod.
  const voters = data.members.filter((member) => member.role === 'voter').map(({name}) => name);
  chart.show(data.at_ms, data.pulse, data.events.filter((event) =>
    !isFleet(data.members) || !event.kind.startsWith('member-') || voters.includes(event.member)));
  showNodes(data);
  showResources(data);
  showShards(data);
  showTables(data);
  showCommands(data);
  showSlow(data);
  showEvents(data);
  pairs($('metrics'), Object.entries(data.status).map(([name, value]) => [name, value === '' ? '–' : value]));
}

// ---- asking, and saying when nobody answers ----

const recent = new Window();
const chart = new Chart($('chart'));
let latest = null;
let heardAt = Date.now();  // by this browser's clock
let trouble = '';
let paused = false;
let timer = 0;

function life() {
  const name = latest?.status.name ?? 'This node';
  const gone = !paused && Date.now() - heardAt > kGoneAfterMs;
  document.body.classList.toggle('gone', gone);
  $('life').className = gone ? 'gone' : '';
  put($('life'), paused ? `as of ${clock(heardAt)}` : gone ? `no answer since ${clock(heardAt)}` : 'live');
  if (gone) {
    say('bad', `${name} does not answer`, `${trouble || 'It has been unreachable'} for ${
      time(Date.now() - heardAt)}. ${latest ? `The figures below are from ${clock(heardAt)}.` : ''}`);
  }
}

// What this node says; nothing if it does not answer.
async function ask() {
  trouble = '';
  try {
    // Whole, as fetch() refuses a page whose address has a user in it, as those of wall screens do.
    const address = `${location.origin}${location.pathname}status.json`;
    const answer = await fetch(address, {signal: AbortSignal.timeout(3000)});
    if (answer.ok) return await answer.json();
    trouble = `It has answered “${(await answer.text()).trim()}”`;
  } catch {
    // life() reports it.
  }
  return null;
}

async function look() {
  clearTimeout(timer);
  if (paused || document.hidden) return;
  const begun = Date.now();
  const data = await ask();
  timer = setTimeout(look, Math.max(0, kEveryMs - (Date.now() - begun)));
  if (data && !paused) {
    heardAt = Date.now();
    show(data);
  }
  life();
}

$('pause').addEventListener('click', () => {
  paused = !paused;
  $('pause').setAttribute('aria-pressed', paused);
  if (!paused) heardAt = Date.now();
  life();
  look();
});
// A page that nobody looks at asks nothing.
document.addEventListener('visibilitychange', () => {
  if (!document.hidden) heardAt = Date.now();
  look();
});
look();
