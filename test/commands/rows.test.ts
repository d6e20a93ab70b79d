/**
 * Compares replies with Redis while every collection is stored as one row per element, as normally only large ones are.
 */
import test from 'ava';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { compareTable } from './compare-table.js';
import { Comparison } from './comparison.js';
import { Reference } from './reference.js';
import { pipelineOf } from './request.js';

/** This also makes commands read only the elements that they name. */
const SIZES = { smallElementsMax: 0 };
const FULL_QUORUM = { n: 3, r: 3, w: 3, loginDelayMaxMs: 0 };
/** Skipped families: row storage does not preserve field order, and neither does a large hash in Redis. */
const ORDER_DEPENDENT = ['fields of hashes', 'random fields of hashes', 'scans of hashes'];

const redis = await Reference.open('rows');
const live = await LiveServer.start({ loginDelayMaxMs: 0 }, undefined, undefined, SIZES);
const cluster = await LiveServer.startCluster(3, FULL_QUORUM, SIZES);
const comparison = new Comparison(redis, live.port);
const [first = 0, ...others] = cluster.map(({ port }) => port);
const roundRobin = new Comparison(redis, first, ...others);

test.after.always(async () => {
  await Promise.all([live, ...cluster].map((server) => server.stop()));
  await redis.close();
});

test.serial('a pipelined write does not overtake an earlier command on several large sets', async (t) => {
  const raw = pipelineOf(['SINTERCARD 2 k k2', 'SREM k b', 'SDIFF k k2', 'SADD k2 a']).toString('latin1');
  t.deepEqual(await roundRobin.differences(['SADD k a b', 'SADD k2 b c', 'SCARD k', 'SCARD k2', { raw }], 2, true), []);
});

compareTable(test, comparison, { except: ORDER_DEPENDENT });
