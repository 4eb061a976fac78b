// A client that knows Redis' Sentinel, unchanged: it finds a node, the node is killed or frozen,
// and it goes on at another. Run by test_ioredis.py:
//
//   NODE_PATH=.../node_modules node sentinel.cjs ioredis|node-redis PORT PORT PORT
//
// RAM_TEST_SIGNAL is what the node gets. The options are those of docs/programming/clients.md,
// except ioredis' socketTimeout, which would hide a missing +switch-master.

'use strict';

const assert = require('node:assert/strict');
const { EventEmitter, once } = require('node:events');
const fs = require('node:fs');
const { setTimeout: pause } = require('node:timers/promises');

const [library, ...ports] = process.argv.slice(2);
const sentinels = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const name = 'orders';
const signal = process.env.RAM_TEST_SIGNAL ?? 'SIGKILL';

async function connect() {
  if (library === 'ioredis') {
    const Redis = require('ioredis');
    const client = new Redis({ sentinels, name, failoverDetector: true,
                               sentinelCommandTimeout: 2000 });
    client.on('error', (error) => console.log(`ioredis: ${error.message}`));
    client.on('end', () => assert.fail('ioredis has given up'));
    if (signal === 'SIGSTOP') {
      // Only +switch-master moves ioredis off a frozen node, and it subscribes after it connects.
      client.connector.emitter = new EventEmitter();
      await once(client.connector.emitter, 'failoverSubscribed');
    }
    return client;
  }
  const { createSentinel } = require('@redis/client');
  const client = createSentinel({
    name,
    sentinelRootNodes: sentinels,
    sentinelClientOptions: { pingInterval: 1000, socket: { socketTimeout: 3000 } },
  });
  client.on('error', (error) => console.log(`node-redis: ${error}`));
  await client.connect();
  return client;
}

async function processOf(client) {
  return Number(/process_id:(\d+)/.exec(await client.info('server'))[1]);
}

// SIGSTOP takes effect a moment after kill() has returned, and a thread may answer until then.
function isFrozen(pid) {
  return fs.readdirSync(`/proc/${pid}/task`).every(
    (thread) => /\) T /.test(fs.readFileSync(`/proc/${pid}/task/${thread}/stat`, 'utf8')));
}

// What applications do with a command that failed as its node died.
async function until(call) {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      console.log(`again, after: ${error.message}`);
      await pause(100);
    }
  }
}

(async () => {
  const client = await connect();
  assert.equal(await client.set('before', '1'), 'OK');
  const killed = await processOf(client);
  process.kill(killed, signal);
  while (signal === 'SIGSTOP' && !isFrozen(killed)) await pause(1);
  assert.equal(await until(() => client.set('after', '2')), 'OK');
  assert.equal(await until(() => client.get('before')), '1');
  assert.notEqual(await until(() => processOf(client)), killed);
  console.log('went on elsewhere');
  process.exit(0);
})();
