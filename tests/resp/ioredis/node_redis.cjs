// node-redis against the nodes of one cluster, as its own manual uses it. Run by test_ioredis.py,
// which starts them:
//
//   NODE_PATH=.../node_modules node node_redis.cjs PORT PORT PORT

'use strict';

const assert = require('node:assert/strict');
const { after, before, beforeEach, test } = require('node:test');
const {
  createClient, createClientPool, defineScript, ErrorReply, WatchError,
} = require('@redis/client');

const ports = process.argv.slice(2).map(Number);
let each = [];

const at = (port, options = {}) => ({
  socket: { port, host: '127.0.0.1', reconnectStrategy: false }, ...options,
});

const addTo = defineScript({
  SCRIPT: "return redis.call('INCRBY', KEYS[1], ARGV[1])",
  NUMBER_OF_KEYS: 1,
  parseCommand(parser, key, number) {
    parser.pushKey(key);
    parser.push(String(number));
  },
  transformReply: (reply) => reply,
});

before(async () => {
  assert.equal(ports.length, 3);
  each = await Promise.all(
    ports.map((port) => createClient(at(port, { scripts: { addTo } })).connect()));
});

after(() => {
  for (const client of each) client.destroy();
});

beforeEach(async () => {
  assert.equal(await each[0].flushAll(), 'OK');
});

test('strings, and commands that leave together', async () => {
  const [a, b, c] = each;
  const once = { expiration: { type: 'EX', value: 1000 }, condition: 'NX' };
  assert.equal(await a.set('k', 'v', once), 'OK');
  assert.equal(await b.set('k', 'w', { condition: 'NX' }), null);
  assert.ok(await c.ttl('k') > 900);
  const seen = await Promise.all(Array.from({ length: 300 }, (_, i) => each[i % 3].incr('n')));
  assert.equal(new Set(seen).size, 300);
  await a.mSet({ x: 'ohmytext', y: 'mynewtext' });
  assert.deepEqual(await b.mGet(['x', 'none']), ['ohmytext', null]);
  assert.equal(await c.lcs('x', 'y'), 'mytext');
  assert.deepEqual({ ...(await c.lcsIdxWithMatchLen('x', 'y', { MINMATCHLEN: 4 })) },
                   { matches: [[[4, 7], [5, 8], 4]], len: 6 });
});

test('multi', async () => {
  const [a, b] = each;
  // The script comes with its source, and then by its name.
  assert.deepEqual(
    await a.multi().set('k', 'v').get('k').incr('n').addTo('n', 5).addTo('n', 1).exec(),
    ['OK', 'v', 1, 6, 7]);
  assert.deepEqual(await b.multi().incr('n').get('n').execAsPipeline(), [8, '8']);
  await assert.rejects(a.multi().set('n', 'x').incr('n').exec(), (error) => {
    assert.equal(error.replies.length, 2);
    assert.match(error.replies[1].message, /not an integer/);
    return true;
  });
});

test('watch, on a connection of its own', async () => {
  const pool = await createClientPool(at(ports[0]), { minimum: 2 }).connect();
  const double = (between) => pool.execute(async (client) => {
    await client.watch('n');
    const n = Number(await client.get('n'));
    await between();
    return client.multi().set('n', 2 * n).exec();
  });
  await pool.set('n', 4);
  await assert.rejects(double(() => each[1].set('n', 5)), WatchError);
  assert.deepEqual(await double(() => {}), ['OK']);
  assert.equal(await each[2].get('n'), '10');
  pool.destroy();
});

test('scripts, by their names', async () => {
  for (let i = 1; i <= 9; ++i) assert.equal(await each[i % 3].addTo('n', 2), 2 * i);
  assert.equal(await each[0].scriptFlush(), 'OK');
  for (const client of each) assert.ok(await client.addTo('n', 1) > 18);
  const sum = { keys: ['n'], arguments: ['1'] };
  assert.equal(await each[1].eval("return redis.call('GET', KEYS[1]) + ARGV[1]", sum), 22);
  await assert.rejects(each[1].eval("return redis.call('SUBSCRIBE', 'a')"), ErrorReply);
});

test('a scan finds every key', async () => {
  const keys = Array.from({ length: 1000 }, (_, i) => `key:${i}`);
  await each[0].mSet(keys.map((key) => [key, 'v']));
  const seen = new Set();
  for await (const some of each[1].scanIterator({ MATCH: 'key:*', COUNT: 100 })) {
    for (const key of some) seen.add(key);
  }
  assert.deepEqual([...seen].sort(), keys.sort());
});

test('what the server is', async () => {
  const [client] = each;
  assert.equal(await client.ping(), 'PONG');
  assert.equal(await client.configSet('save', ''), 'OK');
  assert.deepEqual(await client.commandGetKeys(['MSET', 'a', '1', 'b', '2']), ['a', 'b']);
  assert.deepEqual(await client.functionList(), []);
  assert.deepEqual(await client.moduleList(), []);
  assert.ok((await client.memoryStats())['keys.count'] >= 0);
  await assert.rejects(client.sendCommand(['SWAPDB', 'a', 'b']), /not supported by ram/);
});
