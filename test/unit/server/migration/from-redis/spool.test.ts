import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { Spool } from '../../../../../server/migration/from-redis/spool.js';

for (const [where, directory, warningCount] of [
  ['in the file', tmpdir(), 0],
  ['without a usable directory', join(import.meta.filename, 'missing'), 1],
] as const) {
  test(`bytes beyond the memory limit keep their order ${where}`, async (t) => {
    const warnings: string[] = [];
    const spool = new Spool(directory, (warning) => warnings.push(warning), 10);
    t.teardown(() => spool.close());
    let [next, taken] = [0, ''];
    const add = (count: number): void => {
      for (let left = count; left > 0; left--) spool.add(Buffer.from(`${next++},`));
    };
    for (const count of [2, 30, 1, 40]) {
      add(count);
      taken += String(await spool.take());
      add(1);
    }
    t.is(spool.isFull, warningCount > 0);
    while (spool.waiting > 0) taken += String(await spool.take());
    t.is(taken, Array.from({ length: next }, (_, number) => `${number},`).join(''));
    t.false(spool.isFull);
    t.is(warnings.length, warningCount);
  });
}

test('a waiting spool reader gets new data, and gets an error only after the last bytes', async (t) => {
  const spool = new Spool(tmpdir(), t.fail);
  t.teardown(() => spool.close());
  const waiting = spool.take();
  spool.add(Buffer.from('a'));
  t.is(String(await waiting), 'a');
  spool.add(Buffer.from('b'));
  spool.end(new Error('the link is lost'));
  t.is(String(await spool.take()), 'b');
  await t.throwsAsync(spool.take(), { message: 'the link is lost' });
});
