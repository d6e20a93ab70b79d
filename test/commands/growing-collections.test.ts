/**
 * Compares replies with Redis while collections switch from single-row to multi-row storage. The threshold is lowered
 * to two elements.
 */
import test from 'ava';
import { byMode } from '../run-mode.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { compareOneByOne, comparePipelines } from './compare-random.js';
import { Comparison } from './comparison.js';
import { RedisProcess } from './redis-process.js';

const RUNS = byMode(8, 150);

const redis = await RedisProcess.start();
const live = await LiveServer.start({ loginDelayMaxMs: 0 }, undefined, undefined, { smallElementsMax: 2 });
const comparison = new Comparison(redis.port, live.port);

test.after.always(async () => {
  await live.stop();
  await redis.stop();
});

test.serial('random commands on growing collections match Redis', async (t) => {
  await t.notThrowsAsync(compareOneByOne(comparison, { resp: 2, runs: RUNS }));
});

test.serial('random pipelines on growing collections match Redis', async (t) => {
  await t.notThrowsAsync(comparePipelines(comparison, { resp: 2, runs: RUNS }));
});
