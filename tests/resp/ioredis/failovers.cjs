// Clients of ioredis with the options of docs/programming/clients.md. For each line of input, each
// client makes a write, and then "written" is printed. A client that gives up ends the program.
// Run by test_ioredis.py:
//
//   NODE_PATH=.../node_modules node failovers.cjs CLIENTS PORT...

'use strict';

const readline = require('node:readline');
const { setTimeout: pause } = require('node:timers/promises');
const Redis = require('ioredis');

const [count, ...ports] = process.argv.slice(2).map(Number);
const sentinels = ports.map((port) => ({ host: '127.0.0.1', port }));

// ioredis prints a stack trace for each subscription that a dead Sentinel refuses.
console.error = () => {};

function connect() {
  const client = new Redis({ sentinels, name: 'mymaster', failoverDetector: true,
                             sentinelCommandTimeout: 2000, socketTimeout: 7000 });
  client.on('error', () => {});
  client.on('end', () => {
    console.log('a client has given up');
    process.exit(1);
  });
  return client;
}

async function write(client) {
  for (;;) {
    try {
      return await client.incr('writes');
    } catch {
      await pause(20);
    }
  }
}

(async () => {
  const clients = Array.from({ length: count }, connect);
  for await (const _ of readline.createInterface({ input: process.stdin })) {
    await Promise.all(clients.map(write));
    console.log('written');
  }
  process.exit(0);
})();
