import test from 'ava';
import { startFixture } from '../../unit/server/migration/import-export/fixture.js';
import { startSource } from './follow-fixtures.js';
import { InProcessCopy } from './follow-to-run.js';

test('a Redis without the module is distinguished from a damaged payload', async (t) => {
  const [source, redis] = [await startFixture(t), await startSource(t)];
  await source.ask('BF.ADD', 'filter', 'one');
  await source.ask('CMS.INITBYDIM', 'sketch', 10, 3);
  await t.throwsAsync(source.ask('MIGRATE', '127.0.0.1', redis.port, 'filter', 0, 60_000), {
    message: /Bad data format \(Bloom filters need RedisBloom\)$/,
  });
  const copy = new InProcessCopy(t, source.port, redis.port);
  await copy.waitForStatus(/keys that differ/);
  t.regex((await copy.stop()).join(), /"filter".*filters need RedisBloom.*"sketch".*sketches need RedisBloom/);
});
