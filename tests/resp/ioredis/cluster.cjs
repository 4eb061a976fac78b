// A client of Redis Cluster, unchanged, with the options of docs/programming/clients.md.
// Run by test_redis_cluster.py:
//
//   NODE_PATH=.../node_modules node cluster.cjs ioredis|node-redis PORT
//
// Each line of input names a step below. The script prints that name when the step has succeeded.

'use strict';

const assert = require('node:assert/strict');
const readline = require('node:readline');
const { setTimeout: pause } = require('node:timers/promises');

const [library, port] = process.argv.slice(2);
const seed = { host: '127.0.0.1', port: Number(port) };
const isIoredis = library === 'ioredis';
const log = (error) => console.error(`${library}: ${error}`);
const READS = 90;

async function connect() {
  if (isIoredis) {
    const { Cluster } = require('ioredis');
    return new Cluster([seed], { scaleReads: 'all', slotsRefreshInterval: 1000,
                                 shardedSubscribers: true }).on('error', log);
  }
  const client = require('@redis/client').createCluster({
    rootNodes: [{ socket: seed }],
    useReplicas: true,
    topologyRefreshOnReconnectionAttemptStrategy: 500,
    defaults: { pingInterval: 500, socket: { socketTimeout: 7000, reconnectStrategy: 200 } },
  }).on('error', log);
  await client.connect();
  setInterval(() => client._slots.rediscover().catch(() => {}), 1000);
  return client;
}

// What applications do with a command that failed as its node died.
async function until(call) {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (error instanceof assert.AssertionError) throw error;
      log(`again, after: ${error.message}`);
      await pause(100);
    }
  }
}

function stepsOf(client, subscriber) {
  const key = `key of ${library}`;
  let value = '';
  let onMessage = () => {};
  // In a busy application no connection is ever idle, so no idle timeout expires.
  setInterval(() => client.exists(key).catch(() => {}), 50);
  // Each library has its own read command, so that the nodes count their reads apart.
  const length = async () => (isIoredis ? client.strlen(key)
                                        : (await client.getRange(key, 0, -1)).length);
  let isBusy = false;
  let refusals;
  // Without retries of its own. Returns how many of its commands failed with CLUSTERDOWN.
  async function countRefusals() {
    let count = 0;
    while (isBusy) {
      await client.incr(`counter of ${library}`).then(length).catch((error) => {
        log(error.message);
        if (error.message.startsWith('CLUSTERDOWN')) count++;
      });
    }
    return count;
  }
  return {
    async work() {
      isBusy = true;
      refusals = countRefusals();
    },
    async rest() {
      isBusy = false;
      assert.ok(await refusals <= 1, 'only a command that was under way may be refused');
    },
    async read() {
      await until(async () => {
        value += 'x';
        await client.set(key, value);
        for (let i = 0; i < READS; i++) assert.equal(await length(), value.length);
      });
    },
    async subscribe() {
      if (!isIoredis) return subscriber.sSubscribe(library, (text) => onMessage(text));
      subscriber.on('smessage', (_, text) => onMessage(text));
      return subscriber.ssubscribe(library);
    },
    async hear() {
      let heard = false;
      const sent = `message ${value.length}`;
      onMessage = (text) => { heard ||= text === sent; };
      while (!heard) {
        await until(() => (isIoredis ? client.spublish(library, sent)
                                     : client.sPublish(library, sent)));
        await pause(50);
      }
    },
    async pop() {
      if (isIoredis) return assert.equal((await until(() => client.blpop(library, 0)))[1], 'job');
      let popped = null;
      while (popped === null) popped = await until(() => client.blPop(library, 1));
      return assert.equal(popped.element, 'job');
    },
    async pipeline() {
      // The keys are in different slots.
      if (isIoredis) {
        const replies = await client.pipeline().set('a', '1').set('b', '1').get('b').exec();
        assert.deepEqual(replies, [[null, 'OK'], [null, 'OK'], [null, '1']]);
      } else {
        assert.deepEqual(await client.multi().set('a', '1').get('a').exec(), ['OK', '1']);
      }
      assert.deepEqual(await (isIoredis ? client.mget('a', 'none') : client.mGet(['a', 'none'])),
                       ['1', null]);
    },
  };
}

(async () => {
  const steps = stepsOf(await connect(), await connect());
  for await (const name of readline.createInterface({ input: process.stdin })) {
    await steps[name]();
    console.log(name);
  }
  process.exit(0);
})();
