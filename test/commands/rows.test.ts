/** The same comparison where each collection has a row for each element, as only long ones have otherwise. */
import test from 'ava';
import { byMode } from '../run-mode.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { compareOneByOne, comparePipelines } from './compare-random.js';
import { compareTable } from './compare-table.js';
import { Comparison } from './comparison.js';
import { RedisProcess } from './redis-process.js';
import { pipelineOf } from './request.js';

const RUNS = byMode(3, 80);
/** So commands also read only the elements that they name. */
const SIZES = { smallElementsMax: 0 };
const ALL_ANSWER = { n: 3, r: 3, w: 3, loginDelayMaxMs: 0 };
/** Rows have an order of their own. So have the fields of a long hash in Redis. */
const IN_ANOTHER_ORDER = ['fields of hashes', 'random fields of hashes', 'scans of hashes'];

const redis = await RedisProcess.start();
const live = await LiveServer.start({ loginDelayMaxMs: 0 }, undefined, undefined, SIZES);
const cluster = await LiveServer.startCluster(3, ALL_ANSWER, SIZES);
const comparison = new Comparison(redis.port, live.port);
const [first = 0, ...others] = cluster.map(({ port }) => port);
const apart = await LiveServer.startCluster(2, { ...ALL_ANSWER, n: 1, r: 1, w: 1 }, SIZES);
const inTurnApart = new Comparison(redis.port, apart[0].port, apart[1].port);
const inTurn = new Comparison(redis.port, first, ...others);

test.after.always(async () => {
  await Promise.all([live, ...cluster, ...apart].map((server) => server.stop()));
  await redis.stop();
});

test.serial('random commands on few keys are answered as by Redis', async (t) => {
  await t.notThrowsAsync(compareOneByOne(comparison, { resp: 2, runs: RUNS }));
});

test.serial('random pipelines on few keys are answered as by Redis', async (t) => {
  await t.notThrowsAsync(comparePipelines(comparison, { resp: 2, runs: RUNS }));
});

test.serial('random commands to three nodes in turn are answered as by one Redis', async (t) => {
  await t.notThrowsAsync(compareOneByOne(inTurn, { resp: 2, runs: RUNS }));
});

test.serial('random commands to two nodes, of which one has each key, are answered as by one Redis', async (t) => {
  await t.notThrowsAsync(compareOneByOne(inTurnApart, { resp: 2, runs: RUNS }));
});

test.serial('what a pipeline writes does not overtake an earlier command on several long sets', async (t) => {
  const raw = pipelineOf(['SINTERCARD 2 k k2', 'SREM k b', 'SDIFF k k2', 'SADD k2 a']).toString('latin1');
  t.deepEqual(await inTurn.differences(['SADD k a b', 'SADD k2 b c', 'SCARD k', 'SCARD k2', { raw }], 2, true), []);
});

compareTable(test, comparison, { except: IN_ANOTHER_ORDER });
