// Callers that share one ioredis client, and each increment new keys, with the default retries.
// Run by test_outages.py, which describes its input and output:
//
//   NODE_PATH=.../node_modules node outages.cjs ioredis MODE HOST:PORT...

'use strict';

const readline = require('node:readline');
const { setTimeout: pause } = require('node:timers/promises');
const Redis = require('ioredis');

const LOOPS = 12;
const PAUSE_MS = 20;
const [library, mode, ...words] = process.argv.slice(2);
const nodes = words.map((word) => word.split(':'))
  .map(([host, port]) => ({ host, port: Number(port) }));
const password = process.env.RAM_TEST_PASSWORD;

// The setups are those of docs/programming/clients.md.
function connect() {
  if (mode === 'plain') return new Redis({ ...nodes[0], password });
  if (mode.startsWith('cluster')) {
    return new Redis.Cluster(nodes, { slotsRefreshInterval: 1000, redisOptions: { password } });
  }
  return new Redis({ sentinels: nodes, name: 'mymaster', failoverDetector: true, password,
                     sentinelPassword: password, sentinelCommandTimeout: 2000, socketTimeout: 7000,
                     ...(mode === 'sentinel-once' ?
                       { autoResendUnfulfilledCommands: false, commandTimeout: 7000 } : {}) });
}

const client = connect().on('error', () => {});

async function all(pipeline) {
  for (const [error] of await pipeline.exec()) if (error) throw error;
}

const shapes = [
  (key) => client.incr(key),
  (key) => all(client.pipeline().get(`{${key}}:absent`).incr(key)),
  (key) => all(client.pipeline().incr(key).get(key)),
  (key) => client.get(key).then(() => client.incr(key)),
];
const outcomes = {};
const servedFrom = Array(LOOPS).fill(0);  // when each loop began its last call that succeeded

async function loop(number) {
  for (let turn = 0; ; turn++) {
    const began = performance.now();
    const outcome = await shapes[number % shapes.length](`${library} ${mode}/${number}/${turn}`)
      .then(() => 'ok', (error) => /NOQUORUM|INDOUBT|CLUSTERDOWN|$/.exec(error)[0] || error.name);
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
    if (outcome === 'ok') servedFrom[number] = began;
    if (mode === 'cluster-reconnect' && outcome === 'CLUSTERDOWN' && client.status === 'ready') {
      client.disconnect(true);  // it may know only the node that is cut off
    }
    await pause(PAUSE_MS);
  }
}

(async () => {
  for (let number = 0; number < LOOPS; number++) loop(number);
  for await (const _ of readline.createInterface({ input: process.stdin })) {
    const asked = performance.now();
    while (Math.min(...servedFrom) < asked) await pause(10);
    console.log(JSON.stringify({ seconds: (performance.now() - asked) / 1000, ...outcomes }));
  }
  process.exit(0);
})();
