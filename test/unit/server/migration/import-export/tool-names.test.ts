/** Tools that share an implementation still use their own names in what they print. */
import anyTest from 'ava';
import { cartwheel, startFixture } from './fixture.js';

const test = anyTest.serial;

for (const tool of ['import', 'restore', 'export', 'backup', 'follow', 'verify'] as const) {
  test(`cartwheel ${tool} names itself in its usage and in a usage error`, async (t) => {
    t.regex((await cartwheel(tool, '--help')).text, new RegExp(`^Usage: cartwheel ${tool} `));
    t.regex((await cartwheel(tool)).text, new RegExp(`^cartwheel ${tool}: `));
  });
}

test('restore reports a missing file, a differing key and a flush as restore', async (t) => {
  const { ask, disturbed, file, port } = await startFixture(t);
  t.regex((await cartwheel('restore', file, '-p', port)).text, /^cartwheel restore: .*ENOENT/);

  await ask('SET', 'balance', 1);
  await cartwheel('backup', file, '-p', port);
  await ask('SET', 'balance', 2);
  t.regex((await cartwheel('restore', file, '-p', port)).text, /^cartwheel restore: db 0 "balance"/m);

  const { text } = await disturbed('balance', () => ask('FLUSHALL'), 'restore', file);
  t.regex(text, /^cartwheel restore: .* during the restore/m);
  t.notRegex(text, /import/);
});
