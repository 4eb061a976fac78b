// Removes a backlog of BullMQ jobs in each of three ways, while a producer keeps adding jobs.
// Any error ends the program with a failure.
//
//   node bullmq_cleanup.cjs JOBS PORT PRODUCER_PORT
'use strict';

const assert = require('node:assert');
const { setTimeout: sleep } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');

const [jobs, port, producerPort] = process.argv.slice(2).map(Number);
const KEPT = 100;
const at = (where) => ({ connection: { host: '127.0.0.1', port: where } });
// As long as a UUID.
const idOf = (number) => `job-${String(number).padStart(32, '0')}`;

function fail(error) {
  console.error(error);
  process.exit(1);
}

async function workUntil(queue, options, isDone) {
  const worker = new Worker(queue.name, async () => {}, { ...at(port), ...options });
  worker.on('error', fail);
  while (!isDone(await queue.getCompletedCount())) await sleep(100);
  await worker.close();
}

async function scenario(name, areCompleted, remove) {
  const queue = new Queue(name, at(port)).on('error', fail);
  for (let added = 0; added < jobs; added += 1000) {
    const length = Math.min(1000, jobs - added);
    await queue.addBulk(Array.from({ length }, (_, i) => (
      { name: 'old', data: {}, opts: { jobId: idOf(added + i) } })));
  }
  if (areCompleted) await workUntil(queue, { concurrency: 100 }, (count) => count === jobs);

  const producer = new Queue(name, at(producerPort)).on('error', fail);
  await producer.waitUntilReady();
  let produced = 0;
  let isOver = false;
  const producing = (async () => {
    for (; !isOver; produced += 1) await Promise.all([producer.add('new', {}), sleep(20)]);
  })();
  assert.ok(await queue.getJob(idOf(0)));
  const began = Date.now();
  await remove(queue);
  isOver = true;
  await producing;
  assert.strictEqual(await queue.getJob(idOf(0)), undefined);
  assert.ok(await queue.getJobCountByTypes('completed', 'waiting') <= KEPT + produced);
  console.log(`${name}: ${jobs} jobs in ${Date.now() - began} ms, ${produced} added meanwhile`);
  await Promise.all([queue.close(), producer.close()]);
}

async function main() {
  await scenario('removeOnComplete', true, (queue) => (
    workUntil(queue, { removeOnComplete: { count: KEPT } }, (count) => count === KEPT)));
  await scenario('clean', true, async (queue) => {
    assert.strictEqual((await queue.clean(0, 0, 'completed')).length, jobs);
  });
  await scenario('drain', false, (queue) => queue.drain());
}

main().catch(fail);
