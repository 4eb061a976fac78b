// Runs the manual's Node examples, as they are printed. ../python_examples.py has the usage; here
// RAM_LIBRARY is also needed, and is ioredis or node-redis.

'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const { setTimeout: pause } = require('node:timers/promises');

const [mode, name, ...addresses] = process.argv.slice(2);
const library = process.env.RAM_LIBRARY;
const isIoredis = library === 'ioredis';
const protocol = { [isIoredis ? 'protocol' : 'RESP']: Number(process.env.RAM_PROTOCOL) };
const report = (event) => console.log(JSON.stringify(event));
const now = () => Number(process.hrtime.bigint());
const page = (file) => fs.readFileSync(path.join(__dirname, '../../../docs/programming', file), 'utf8');
console.warn = (error) => console.error(String(error));

// The library's constructors, with the protocol of this run.
function constructors() {
  if (isIoredis) {
    const Ioredis = require('ioredis');
    return {
      Redis: function Redis(...words) {
        const options = words.pop();
        return new Ioredis(...words, { ...options, ...protocol });
      },
      Cluster: function Cluster(nodes, options) {
        return new Ioredis.Cluster(nodes, { ...options, redisOptions: protocol });
      },
    };
  }
  return Object.fromEntries(['createClient', 'createSentinel', 'createCluster'].map(
    (create) => [create, (options) => require('redis')[create]({ ...options, ...protocol })]));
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
  return new Function('require', `${code}\nreturn { clients, lead, setAsLeader, follow };`)(
    (module) => modules[module] ?? require(module));
}

async function stand(recipes, holder) {
  const writers = recipes.clients(addresses);
  let writer = (await writers.next()).value;
  let checkedAfter = 0;
  await recipes.lead(addresses, name, holder, async (token) => {
    report({ holder, token, checked_after: checkedAfter, at: now() });
    try {
      await recipes.setAsLeader(writer, name, token, `${name}:plan`, `${holder} ${token}`);
      if (await recipes.setAsLeader(writer, name, token - 1, `${name}:plan`, 'stale 0')) {
        report({ failure: 'a wrong token was accepted' });
      }
    } catch {
      writer = (await writers.next()).value;
    }
    checkedAfter = now();
  });
}

async function runRecipes() {
  const recipes = loadRecipes();
  stand(recipes, 'one');
  stand(recipes, 'two');
  for await (const change of recipes.follow(addresses, '')) report({ change });
}

// With the line of the table in clients.md.
async function keepWriting() {
  const rows = page('clients.md').split('\n').filter((line) => line.startsWith(`| ${library} `));
  const [create, ...others] = [...rows[mode === 'cluster' ? 1 : 0].matchAll(/`(.*?)`/g)]
    .map((found) => found[1]);
  const nodes = addresses.map((one) => one.split(':')).map(([host, port]) => ({ host, port: +port }));
  const names = { ...constructors(), nodes, sentinels: nodes, sentinelRootNodes: nodes,
                  rootNodes: nodes.map((socket) => ({ socket })) };
  const client = new Function(...Object.keys(names), `return ${create}`)(...Object.values(names));
  client.on('error', console.warn);
  if (!isIoredis) await client.connect();
  for (const code of others.filter((one) => one.startsWith('setInterval'))) {
    new Function('cluster', code)(client);
  }
  for (;; await pause(100)) {
    try {
      report({ written: await client.incr(name), read: Number(await client.get(name)) });
    } catch (error) {
      console.warn(error);
    }
  }
}

mode === 'recipes' ? runRecipes() : keepWriting();
