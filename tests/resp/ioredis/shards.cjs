// A cluster client that keeps writing to keys of all shards. Run by test_shard_clients.py:
//
//   NODE_PATH=.../node_modules node shards.cjs ioredis|node-redis|bullmq PORT
//
// Each line of input names a step below. The script prints that name when the step has succeeded.

'use strict';

const assert = require('node:assert/strict');
const readline = require('node:readline');
const { setTimeout: pause } = require('node:timers/promises');

const [library, port] = process.argv.slice(2);
const seed = { host: '127.0.0.1', port: Number(port) };
const log = (error) => console.error(`${library}: ${error}`);
const TAGS = ['{a}', '{b}'];  // of the upper and the lower half of the slots
let mayFail = false;

const ioredis = () =>
  new (require('ioredis').Cluster)([seed], { slotsRefreshInterval: 1000 }).on('error', log);

async function nodeRedis() {
  const client = require('@redis/client').createCluster({
    rootNodes: [{ socket: seed }],
    useReplicas: true,
    minimizeConnections: true,  // or a topology refresh can wait forever for a dead node
    topologyRefreshOnReconnectionAttemptStrategy: 500,
    defaults: { socket: { reconnectStrategy: 200 } },
  }).on('error', log);
  await client.connect();
  setInterval(() => client._slots.rediscover().catch(() => {}), 1000);
  return client;
}

// A workload has write(number), and stored(), which returns the numbers that have arrived.
function listOf(client, tag) {
  const [push, range] = library === 'ioredis' ? ['rpush', 'lrange'] : ['rPush', 'lRange'];
  return {
    write: (number) => client[push](tag + library, String(number)),
    stored: async () => (await client[range](tag + library, 0, -1)).map(Number),
  };
}

function queueOf(tag) {
  const { Queue, Worker } = require('bullmq');
  const done = [];
  const queue = new Queue(tag, { connection: ioredis() }).on('error', log);
  // The short intervals bring back sooner a job whose delivery was cut off.
  new Worker(tag, async (job) => { done.push(job.data.number); }, {
    connection: ioredis(), lockDuration: 10000, stalledInterval: 1000, maxStalledCount: 10,
  }).on('error', log);
  return {
    write: (number) => queue.add('job', { number }, { removeOnComplete: true }),
    async stored() {
      while (await queue.getJobCountByTypes('wait', 'active') > 0) await pause(50);
      return done;
    },
  };
}

async function retried(call) {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!mayFail) throw error;
      log(`again, after: ${error.message}`);
      await pause(100);
    }
  }
}

class Writer {
  count = 0;

  constructor(workload) { this.workload = workload; }

  async write() {
    await Promise.all([this.count++, this.count++, this.count++].map(
      (number) => retried(() => this.workload.write(number))));
  }

  async start() {
    await this.write();
    this.isBusy = true;
    this.running = (async () => {
      while (this.isBusy) await this.write().then(() => pause(10));
    })();
  }

  async check() {
    this.isBusy = false;
    await this.running;
    await this.write();
    let stored = await retried(() => this.workload.stored());
    // A write whose reply died with the leader is sent again.
    if (mayFail) stored = [...new Set(stored)].sort((a, b) => a - b);
    assert.deepEqual(stored, [...Array(this.count).keys()]);
  }
}

(async () => {
  const client = await { ioredis, 'node-redis': nodeRedis }[library]?.();
  const writers = TAGS.map((tag) => new Writer(client ? listOf(client, tag) : queueOf(tag)));
  const steps = {
    start: () => Promise.all(writers.map((writer) => writer.start())),
    check: () => Promise.all(writers.map((writer) => writer.check())),
    tolerate: () => { mayFail = true; },
  };
  for await (const name of readline.createInterface({ input: process.stdin })) {
    await steps[name]();
    console.log(name);
  }
  process.exit(0);
})();
