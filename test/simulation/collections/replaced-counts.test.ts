/** Replicas count staged rows as they arrive, so the header of a large collection causes no scan. */
import test from 'ava';
import { CollectionRead } from '../../../cluster/storage/counts/collection.js';
import { Scenario } from '../fixtures/scenario.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { derivedStateErrors } from '../server/derived-state.js';

const COUNT = 600;

test.serial('no replica recounts a large set that is replaced by an overlapping one', async (t) => {
  const scenario = await Scenario.begin();
  const [key, leader] = scenario.key();
  const source = `{${key}}source`;
  const { end } = CollectionRead.prototype;
  let recounted = 0;
  stubMethod(t, CollectionRead.prototype, 'end', function (this: CollectionRead, found, flushes) {
    recounted += found.all?.count ?? 0;
    end.call(this, found, flushes);
  });
  for (const first of [0, 100, 100, 200]) {
    await scenario.run(leader, 'sadd', source, ...Array.from({ length: COUNT }, (_, at) => `${first + at}`));
    await scenario.run(leader, 'rename', source, key);
    t.is(await scenario.run(leader, 'scard', key), `:${COUNT}`);
    t.deepEqual(scenario.machines.flatMap(derivedStateErrors), []);
  }
  t.is(recounted, 0);
});
