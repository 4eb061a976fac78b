// Runs the manual's Node examples, as they are printed. ../python_examples.py has the usage; here
// RAM_LIBRARY is also needed, and is ioredis or node-redis. With ioredis, the mode `redlock` takes
// locks with that library.

'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const { setTimeout: pause } = require('node:timers/promises');

const [mode, name, ...addresses] = process.argv.slice(2);
const urls = addresses.map((address) => new URL(`redis://${address}`));
const login = { username: urls[0].username, password: urls[0].password };
const library = process.env.RAM_LIBRARY;
const isIoredis = library === 'ioredis';
const protocol = { [isIoredis ? 'protocol' : 'RESP']: Number(process.env.RAM_PROTOCOL) };
const report = (event) => console.log(JSON.stringify(event));
const now = () => Number(process.hrtime.bigint());
const page = (file) => fs.readFileSync(path.join(__dirname, '../../../docs/programming', file), 'utf8');
console.warn = (error) => console.error(String(error));

// The library's constructors, with the login and the protocol of this run.
function constructors() {
  if (isIoredis) {
    const Ioredis = require('ioredis');
    const sentinelLogin = { sentinelUsername: login.username, sentinelPassword: login.password };
    return {
      Redis: function Redis(...words) {
        const options = words.pop();
        return new Ioredis(...words, { ...options, ...login, ...sentinelLogin, ...protocol });
      },
      Cluster: function Cluster(nodes, options) {
        return new Ioredis.Cluster(nodes, { ...options, redisOptions: { ...login, ...protocol } });
      },
    };
  }
  const redis = require('redis');
  return {
    createClient: (options) => redis.createClient({ ...options, ...protocol }),
    createSentinel: (options) => redis.createSentinel({
      ...options, ...protocol, nodeClientOptions: { ...options.nodeClientOptions, ...login },
      sentinelClientOptions: { ...options.sentinelClientOptions, ...login } }),
    createCluster: (options) => redis.createCluster({
      ...options, ...protocol, defaults: { ...options.defaults, ...login } }),
  };
}

// The code in each row of a page's tables that begins with `start`.
function rowsOf(file, start) {
  return page(file).split('\n').filter((line) => line.startsWith(`| ${start}`))
    .map((row) => [...row.matchAll(/`(.*?)`/g)].map((found) => found[1]));
}

async function connected(client) {
  client.on('error', console.warn);
  if (!isIoredis) await client.connect();
  return client;
}

function plainClient({ href: url }) {
  return connected(isIoredis ? new (require('ioredis'))(url) : require('redis').createClient({ url }));
}

// With the line of the table in clients.md.
async function clientOfTheTable(kind) {
  const [create, ...others] = rowsOf('clients.md', `${library} `)[kind === 'cluster' ? 1 : 0];
  const nodes = urls.map((url) => ({ host: url.hostname, port: Number(url.port) }));
  const names = { ...constructors(), nodes, sentinels: nodes, sentinelRootNodes: nodes,
                  rootNodes: nodes.map((socket) => ({ socket })) };
  const client = await connected(
    new Function(...Object.keys(names), `return ${create}`)(...Object.values(names)));
  for (const code of others.filter((one) => one.startsWith('setInterval'))) {
    new Function('cluster', code)(client);
  }
  return client;
}

// With the line of the table in recipes.md.
function callOf(client, kind) {
  const row = kind === 'sentinel' && !isIoredis ? `${library} in Sentinel mode` : library;
  return new Function('client', `return ${rowsOf('recipes.md', `${row} |`)[0][0]}`)(client);
}

function loadRecipes() {
  let code = [...page('recipes.md').matchAll(/^```js\n(.*?)^```$/gms)].map((found) => found[1])
    .filter((block) => !block.includes(isIoredis ? "require('redis')" : "require('ioredis')"))
    .join('\n');
  if (process.env.RAM_RECONNECTS === '1') {
    const printed = code;
    code = code.replace(/retryStrategy: null|reconnectStrategy: false/, '');
    assert.notEqual(code, printed);
  }
  const modules = { ioredis: constructors().Redis, redis: constructors() };
  return new Function('require', `${code}\nreturn { tryLock, lead, setAsLeader, follow };`)(
    (module) => modules[module] ?? require(module));
}

function reportIfHeld(lock) {
  const checkedAfter = now();
  if (lock.held()) {
    report({ election: lock.key, token: lock.token, checked_after: checkedAfter, at: now() });
  }
}

function stand(recipes, call, election) {
  return recipes.lead(call, election, 'candidate', async (lock) => {
    reportIfHeld(lock);
    await recipes.setAsLeader(call, lock, `${election}:plan`, lock.holder);
    const other = { key: election, holder: 'another' };
    if (await recipes.setAsLeader(call, other, `${election}:plan`, other.holder)) {
      report({ failure: 'a write without the lock was accepted' });
    }
    await pause(200);
  });
}

async function runRecipes() {
  const recipes = loadRecipes();
  for (const url of [urls[0], urls[1] ?? urls[0]]) {
    stand(recipes, callOf(await clientOfTheTable('sentinel'), 'sentinel'), `${name}:sentinel`);
    stand(recipes, callOf(await plainClient(url), 'plain'), `${name}:plain`);
  }
  for await (const change of recipes.follow(addresses, 'shop:')) report({ change });
}

async function runCandidate() {
  const call = callOf(await plainClient(urls[0]), 'plain');
  await loadRecipes().lead(call, name, 'candidate', reportIfHeld, 3);
}

async function loseReplies() {
  const { tryLock } = loadRecipes();
  const call = callOf(await plainClient(urls[0]), 'plain');
  const afterEachReply = (then) => async (...words) => {
    const reply = await call(...words);
    await then(words[0]);
    return reply;
  };

  const loseAcquisition = (command) => assert.notEqual(command, 'RAM.CAS');
  await tryLock(afterEachReply(loseAcquisition), name, 'me', async (lock) => {
    assert((await call('EXISTS', name)) && !lock.token && !lock.held());
  });
  assert(!(await call('EXISTS', name)));

  let renewals = 0;
  const loseRenewals = (command) => assert(command !== 'SET' || !++renewals);
  const released = await tryLock(afterEachReply(loseRenewals), name, 'me', async (lock) => {
    while (renewals < 2) await pause(50);
    assert(lock.held());
    return lock;
  });
  assert(!released.held());

  async function delayUntilExpiry(command) {
    while (command !== 'DELEX' && (await call('EXISTS', name))) await pause(50);
  }
  await tryLock(afterEachReply(delayUntilExpiry), name, 'me',
    (lock) => assert(!lock.held() && lock.token), 0.5);
  report({ passed: true });
}

async function useRedlock() {
  const { default: Redlock } = require('redlock');
  const one = new Redlock([await clientOfTheTable('sentinel')]);
  const lock = await one.acquire([name], 60_000);
  await assert.rejects(one.acquire([name], 60_000, { retryCount: 0 }));
  await (await lock.extend(60_000)).release();
  await one.acquire([name], 60_000, { retryCount: 0 });

  const each = new Redlock(await Promise.all(urls.map(plainClient)), { retryCount: 0 });
  await assert.rejects(each.acquire([`${name}:free`], 60_000), /unable to achieve a quorum/);
  report({ passed: true });
}

async function keepWriting() {
  const client = await clientOfTheTable(mode);
  for (;; await pause(100)) {
    try {
      report({ written: await client.incr(name), read: Number(await client.get(name)) });
    } catch (error) {
      console.warn(error);
    }
  }
}

const modes = { recipes: runRecipes, candidate: runCandidate, replies: loseReplies, redlock: useRedlock };
(modes[mode] ?? keepWriting)();
