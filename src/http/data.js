// ---- the data view: the query of /data.json is this page's URL fragment ----
//
// Names, keys and values are percent-encoded bytes. They are only ever set as text, never as markup.

const kRequestsForEachClick = 40;
const kKeysForEachClick = 100;

function make(name, kind, ...children) {
  const made = document.createElement(name);
  if (kind) made.className = kind;
  made.append(...children);
  return made;
}
function link(query, ...children) {
  return Object.assign(make('a', '', ...children), {href: `#${query}`});
}

// One well-formed UTF-8 sequence (RFC 3629), or any single byte.
const kTail = '[\\x80-\\xbf]';
const kCharacter = new RegExp([
  `[\\xc2-\\xdf]${kTail}`, `\\xe0[\\xa0-\\xbf]${kTail}`, `\\xed[\\x80-\\x9f]${kTail}`,
  `[\\xe1-\\xec\\xee\\xef]${kTail}{2}`, `\\xf0[\\x90-\\xbf]${kTail}{2}`,
  `[\\xf1-\\xf3]${kTail}{3}`, `\\xf4[\\x80-\\x8f]${kTail}{2}`, '[^]'].join('|'), 'g');
const utf8 = new TextDecoder('utf-8', {ignoreBOM: true});

// A string with one character for each byte.
const bytesOf = (encoded) => encoded.replace(/%([0-9a-f]{2})/gi,
    (_, hex) => String.fromCharCode(parseInt(hex, 16)));
const hexOf = (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0');

// UTF-8 is shown as text. Other bytes, and characters that are invisible or reorder their
// neighbours, are shown as \xNN.
function shown(encoded) {
  const span = make('span', 'bytes');
  for (const [sequence] of bytesOf(encoded).matchAll(kCharacter)) {
    const text = utf8.decode(Uint8Array.from(sequence, (byte) => byte.charCodeAt(0)));
    const isVisible = text === '\n' || text === '\t' || !/[\p{Cc}\p{Cf}\ufffd]/u.test(text);
    span.append(isVisible ? text
        : make('span', 'escape', [...sequence].map((byte) => `\\x${hexOf(byte)}`).join('')));
  }
  span.normalize();
  return span;
}
const named = (encoded) => encoded === '' ? make('span', 'where', '(empty name)') : shown(encoded);

// What a user has typed, where \xNN stands for a byte; and the reverse.
const encodeTyped = (text) => text.split(/(\\x[0-9a-f]{2})/i)
    .map((part, i) => i % 2 ? `%${part.slice(2)}` : encodeURIComponent(part)).join('');
const typedOf = (encoded) => shown(encoded).textContent;

function table(kind, heads, rows) {
  const head = heads.map(([name, style]) => Object.assign(make('th', style, name), {scope: 'col'}));
  return make('table', kind, make('thead', '', make('tr', '', ...head)), make('tbody', '', ...rows));
}
const cell = (kind, ...children) => make('td', kind, ...children);

const kUnits = {stream: 'entries', hash: 'fields', set: 'members', zset: 'members', list: 'elements'};
const lengthOf = ({type, length}) => type === 'string' ? bytes(length)
    : `${whole.format(length)} ${length === 1 ? kUnits[type].replace('ies', 'y').replace(/s$/, '') : kUnits[type]}`;
const ttlOf = ({ttl_ms: ms}) => ms === undefined ? 'hidden' : ms < 0 ? 'none' : time(ms);

// Throws the message that the user is to see.
async function ask(query) {
  let answer;
  try {
    // Absolute, since fetch() refuses a relative URL on a page whose address has a user name.
    answer = await fetch(`${location.origin}${location.pathname}.json?${query}`,
                         {signal: AbortSignal.timeout(5000)});
    if (answer.ok) return await answer.json();
  } catch {
    throw new Error('This node does not answer.');
  }
  if (answer.status === 414) throw new Error('This key is too long to be shown here.');
  const text = (await answer.text()).trim();
  throw new Error(`${text.charAt(0).toUpperCase()}${text.slice(1)}.`);
}

async function showTables(page) {
  const {total, tables} = await page.ask('');
  page.content.append(
      make('p', 'where', total === 0 ? 'There are no keys.' : tables.length < total
          ? `The ${amount(tables.length)} largest of ${amount(total)} tables.` : ''),
      table('', [['table'], ['keys'], ['with a TTL'], ['memory']], tables.map((each) => make('tr', '',
          cell('text', link(`table=${each.name}`, named(each.name)),
               each.ordered ? make('span', 'where', ' (ordered)') : ''),
          cell('', whole.format(each.keys)), cell('', whole.format(each.expires)),
          cell('', bytes(each.bytes))))));
}

async function showKeys(page, {table: name, prefix = ''}) {
  const input = Object.assign(make('input'), {id: 'prefix', value: typedOf(prefix), spellcheck: false});
  const form = make('form', '', Object.assign(make('label', '', 'Key prefix'), {htmlFor: 'prefix'}),
                    input, make('button', '', 'Search'));
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    const before = location.hash;
    location.hash = `table=${name}&prefix=${encodeTyped(input.value)}`;
    if (location.hash === before) show();
  });
  const list = table('', [['key'], ['type', 'text'], ['size'], ['TTL']], []);
  const summary = Object.assign(make('span', 'where'), {id: 'summary'});
  const more = Object.assign(make('button', '', 'Show more'), {id: 'more', type: 'button', hidden: true});
  page.content.append(form, list, make('p', 'pager', summary, more));

  const found = new Map();  // a scan may return a key twice
  let cursor = '0';
  async function search() {
    more.hidden = true;
    summary.textContent = 'Searching…';
    const batch = [];
    for (let i = 0; cursor && i < kRequestsForEachClick && batch.length < kKeysForEachClick; ++i) {
      const answer = await page.ask(`table=${name}&prefix=${prefix}&cursor=${cursor}`);
      batch.push(...answer.keys);
      cursor = answer.cursor;
    }
    for (const each of batch) {
      found.set(bytesOf(each.key), make('tr', '',
          cell('text', link(`table=${name}&key=${each.key}`, named(each.key))),
          cell('text', each.type), cell('', lengthOf(each)), cell('', ttlOf(each))));
    }
    list.tBodies[0].replaceChildren(...[...found.keys()].sort().map((key) => found.get(key)));
    summary.textContent = `${counted(found.size, 'key')}${cursor ? ' so far' : ''}.`;
    more.hidden = !cursor;
  }
  more.addEventListener('click', () => search().catch(page.fail));
  await search();
}

function pager(query, {unit, total, from, count, step}) {
  const last = Math.max(0, Math.ceil(total / step) - 1) * step;
  const to = (place, text) => link(`${query}&from=${place}`, text);
  const range = count === 0 ? 'Nothing here'
      : `${{byte: 'Bytes', element: 'Elements', entry: 'Entries'}[unit]} ${whole.format(from + 1)} to ${
          whole.format(from + count)} of ${whole.format(total)}`;
  return make('p', 'pager', make('span', 'where', range),
      ...from > 0 ? [to(0, 'First'), to(Math.min(Math.max(from - step, 0), last), 'Previous')] : [],
      ...from + count < total ? [to(from + count, 'Next'), to(last, 'Last')] : []);
}

async function showValue(page, {table: name, key, element, from = 0}) {
  const query = `table=${name}&key=${key}${element === undefined ? '' : `&element=${element}`}`;
  const value = await page.ask(`${query}&from=${from}`);
  const facts = [['type', value.type], ['size', lengthOf(value)], ['TTL', ttlOf(value)],
                 ['revision', value.revision]];
  const valueCell = ({text, bytes: size}, rank, isLast) => {
    if (bytesOf(text).length === size) return cell('', shown(text));
    const rest = `… ${bytes(size)} in all`;
    const hasPage = isLast && value.unit === 'element';
    return cell('', shown(text), hasPage ? link(`${query}&element=${rank}`, rest) : make('span', 'where', rest));
  };
  page.content.append(
      make('dl', 'facts', ...facts.map(([term, text]) => make('div', '', make('dt', '', term), make('dd', '', text)))),
      value.total > value.step || value.from > 0 ? pager(query, value) : '',
      value.unit === 'byte' ? make('pre', 'bytes', shown(value.text))
          : table('rows', value.columns.map((column) => [column]), value.rows.map((row, i) => make('tr', '',
              ...row.map((each, j) => valueCell(each, value.from + i, j === row.length - 1))))));
}

// Each location gets a new `content`, so a late answer for an earlier one changes nothing.
function show() {
  const query = Object.fromEntries(location.hash.slice(1).split('&').filter(Boolean)
      .map((pair) => [pair.split('=')[0], pair.slice(pair.indexOf('=') + 1)]));
  const content = Object.assign(make('div'), {id: 'content'});
  const notice = (text) => {
    if (content.isConnected) document.getElementById('notice').textContent = text;
  };
  const page = {
    content,
    fail: (error) => notice(error.message),
    async ask(parameters) {
      const answer = await ask(parameters);
      notice(answer.warning === 'stale' ? 'This node cannot reach a quorum, so its data may be out of date.' : '');
      return answer;
    },
  };
  document.getElementById('content').replaceWith(content);
  notice('');

  const path = [link('', 'Tables')];
  if (query.table !== undefined) path.push(link(`table=${query.table}`, named(query.table)));
  const hasKey = query.table !== undefined && query.key !== undefined;
  if (hasKey) path.push(link(`table=${query.table}&key=${query.key}`, named(query.key)));
  document.getElementById('path').replaceChildren(...path);
  document.getElementById('title').replaceChildren(
      ...hasKey ? [named(query.key)] : query.table !== undefined ? ['Table ', named(query.table)] : ['Tables']);
  (hasKey ? showValue : query.table !== undefined ? showKeys : showTables)(page, query).catch(page.fail);
}

window.addEventListener('hashchange', show);
show();
