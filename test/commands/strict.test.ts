/** Compares replies with Redis in strict mode, where every command takes a different code path. */
import test from 'ava';
import { byMode } from '../run-mode.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { type AllowedDifference, allowedDifferences } from './allowed-differences.js';
import { compareOneByOne, comparePipelines } from './compare-random.js';
import { compareTable } from './compare-table.js';
import { Comparison } from './comparison.js';
import { RawConnection } from './raw-connection.js';
import { RedisProcess } from './redis-process.js';

const RUNS = byMode(2, 40);
const STRICT = { strict: true, loginDelayMaxMs: 0 };

const redis = await RedisProcess.start();
const alone = await LiveServer.start(STRICT);
const clusters = {
  'four nodes': await LiveServer.startCluster(4, STRICT),
  'four nodes that have a row for each element': await LiveServer.startCluster(4, STRICT, { smallElementsMax: 0 }),
};

test.after.always(async () => {
  await Promise.all([alone, ...Object.values(clusters).flat()].map((server) => server.stop()));
  await redis.stop();
});

for (const [name, cluster] of Object.entries(clusters)) {
  const [first = 0, ...others] = cluster.map(({ port }) => port);

  test.serial(`in strict mode, random commands sent round-robin to ${name} match Redis`, async (t) => {
    await t.notThrowsAsync(compareOneByOne(new Comparison(redis.port, first, ...others), { resp: 2, runs: RUNS }));
  });

  test.serial(`in strict mode, random pipelines sent to one of ${name} match Redis`, async (t) => {
    await t.notThrowsAsync(comparePipelines(new Comparison(redis.port, first), { resp: 3, runs: RUNS }));
  });
}

const NOT_TRANSACTIONAL: AllowedDifference = {
  reason: 'a transaction on strict keys cannot flush a database or change functions',
  when: /^MULTI|^EXISTS k k2$/,
  after: /MULTI.*(FLUSHDB|FUNCTION LOAD)/s,
  normalize: () => '',
};
const model = { open: () => RawConnection.open(redis.port), allowed: [...allowedDifferences, NOT_TRANSACTIONAL] };
compareTable(test, new Comparison(model, alone.port));
