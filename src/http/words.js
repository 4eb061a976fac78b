// ---- numbers and names as people say them ----

const two = new Intl.NumberFormat('en', {maximumSignificantDigits: 2});
const three = new Intl.NumberFormat('en', {maximumSignificantDigits: 3});
const whole = new Intl.NumberFormat('en', {maximumFractionDigits: 0});

const scaled = (value, step, units, digits) => {
  let unit = 0;
  for (; value >= step && unit + 1 < units.length; ++unit) value /= step;
  return digits.format(value) + units[unit];
};
const amount = (value) => value < 10000 ? whole.format(value)
    : scaled(value, 1000, ['', ' k', ' M', ' G'], three);
const rate = (value) => value > 0 && value < 10 ? two.format(value) : amount(value);
const bytes = (value) => scaled(value, 1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB'], three);
const waited = (micros) => scaled(micros, 1000, [' µs', ' ms', ' s'], two);

const time = (ms) => {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 100) return `${seconds} s`;
  if (seconds < 6000) return `${Math.round(seconds / 60)} min`;
  if (seconds < 48 * 3600) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86400)} days`;
};
const clock = (ms) => new Date(ms).toLocaleTimeString('en-GB');

const list = (names) => names.length < 2 ? names.join('')
    : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
const counted = (count, noun) => `${amount(count)} ${noun}${count === 1 ? '' : 's'}`;

// Why a node holds no lease, and so asks the leader before it answers a read.
const kNoLease = {
  'off': 'leases are off',
  'clock': 'it cannot rely on its clock',
  'joining': 'it is joining',
  'installing': 'it is receiving a snapshot',
  'no-leader': 'there is no leader',
  'not-ready': 'it has just become the leader',
  'no-majority': 'no quorum answers it',
  'not-granted': 'it has no lease',
  'silent': 'it is unreachable',
  'not-asked': 'it wants no lease',
  'leader-has-none': 'the leader has no lease',
  'lags': 'it lags',
  'readmission': 'it lagged a moment ago',
  'behind': 'it is behind',
};

const kEvents = {
  'member-joined': (name) => `${name} joined`,
  'member-left': (name) => `${name} left`,
  'member-lost': (name) => `${name} is unreachable`,
  'member-found': (name) => `${name} is reachable again`,
  'leader-changed': (name) => `${name} became the leader`,
  'quorum-lost': () => 'the quorum was lost',
  'quorum-regained': () => 'the quorum is back',
  'current': (name) => `${name} serves reads and writes`,
  'caught-up': (name) => `${name} has caught up with its cluster`,
  'stale': (name) => `${name} stopped serving`,
};
const told = (event) => (kEvents[event.kind] ?? ((name) => `${event.kind} ${name}`))(event.member);

const toleranceOf = ({failures_survived: spare}, members) => {
  if (members.length === 1) return 'No other node has the data.';
  return spare > 0 ? `${counted(spare, 'voter')} can fail without losing the quorum.`
      : 'If one more voter fails, the quorum is lost.';
};

// The cluster's health: [mood, headline, detail].
const newsOf = ({status, reasons, shards, members: all}) => {
  const isTold = reasons.some(({text}) => text.includes(status.waiting_for));
  const waiting = status.waiting_for && !isTold ? `Waiting: ${status.waiting_for}.` : '';
  if (status.health === 'down') return ['bad', `Down: ${status.health_reason}`, waiting];
  const members = all.filter((member) => member.state !== 'joining');
  const detail = [
    `${counted(members.length, 'node')}${status.leader ? `; ${status.leader} is the leader` : ''}.`,
    toleranceOf(status, members),
    status.durable && 'Writes are durable: they survive a power loss.',
    status.delayed_by && `Writes are waiting for ${status.delayed_by}.`,
    waiting,
  ].filter(Boolean).join(' ');
  const subject = status.shard ? `Shard ${status.shard}` : 'The cluster';
  if (status.health !== 'ok') return ['care', `Degraded: ${status.health_reason}`, detail];
  const has = (wanted) => reasons.some(({code}) => code === wanted);
  if (has('shard-copy')) return ['care', `${subject} has no slots yet`, detail];
  if (has('shard-rival')) return ['bad', `Another deployment claims shard ${status.shard}`, detail];
  if (has('clients-refused')) return ['care', 'This node is at its client limit', detail];
  const silent = shards.filter((shard) => shard.silent).map((shard) => shard.name);
  if (silent.length === 0) return ['fine', `${subject} is healthy`, detail];
  const others = silent.length === 1 ? `shard ${silent[0]} is` : `${silent.length} other shards are`;
  return ['care', `${subject} serves, but ${others} silent`, detail];
};
