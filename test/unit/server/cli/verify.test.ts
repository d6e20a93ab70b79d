import test from 'ava';
import { Semaphore } from '../../../../cluster/background/semaphore.js';
import { readVerifyOptions } from '../../../../server/cli/verify-options.js';
import { compareKey } from '../../../../server/migration/verify/compare-key.js';
import { type Observation, recheck } from '../../../../server/migration/verify/recheck.js';
import { Report } from '../../../../server/migration/verify/report.js';
import { MISSING } from '../../../../server/types/comparison/difference.js';
import { type KeyReader, keyChanged, UnreadableKey } from '../../../../server/types/comparison/key-reader.js';

function recheckWith(first: NonNullable<Observation>, ...later: Observation[]) {
  return recheck(first, async () => (later.length > 1 ? later.shift() : later[0]));
}

test('a difference is confirmed by two equal checks in a row', async (t) => {
  const [a, b] = [{ reason: 'a' }, { reason: 'b' }];
  t.deepEqual(await recheckWith(a, b, keyChanged(), MISSING), { verdict: 'different', reason: MISSING.reason });
  t.like(await recheckWith(a, b, a, b, a), { verdict: 'unverified' });
  t.is(await recheckWith(a, b, undefined), undefined);
});

test('a key that a server cannot read is unverified', async (t) => {
  const error = new UnreadableKey('IOERR');
  t.deepEqual(await recheckWith(error, error), { verdict: 'unverified', reason: 'IOERR' });
});

test('a value of a module never counts as equal', async (t) => {
  const reader = (type: string) =>
    ({ request: async () => type, requestIfSupported: async () => -1 }) as unknown as KeyReader;
  const compare = (type: string) =>
    compareKey([reader('TSDB-TYPE'), reader(type)], { ttlToleranceMs: 0, ignoresSiblings: false }, new Semaphore(1));
  t.regex(String((await compare('none'))?.reason), /^missing .* TSDB-TYPE cannot be compared/);
  await t.throwsAsync(compare('TSDB-TYPE'), { instanceOf: UnreadableKey, message: /cannot be compared/ });
});

test('an incomplete comparison never reports "no differences", and leaves no progress line on a terminal', (t) => {
  let screen = '';
  const terminal = { isTTY: true, columns: 21, write: (text: string) => (screen += text) };
  new Report(terminal, terminal).finish(false);
  t.deepEqual(screen.split('\r\x1b[K'), [
    '',
    'starting: 0 source k',
    'keys compared: 0\nresult: incomplete (so far 0 different, 0 unverified)\n',
  ]);
});

test('verify reports invalid options', (t) => {
  const read = (...flags: string[]) => readVerifyOptions(['redis://db', ...flags], {});
  t.is(read('--help'), '');
  t.is(readVerifyOptions([], {}), 'expected the address of a server');
  t.is(read('--allow-extra=both'), '--allow-extra: expected cluster or source');
  t.regex(String(read('--timeout-ms=0')), /--timeout-ms: expected 1 to/);
  t.regex(String(read('--ttl-tolerance-ms=1s')), /--ttl-tolerance-ms: expected 0 to/);
  t.like(read(), { allowsExtraIn: undefined, ttlToleranceMs: 0, recheckDelayMs: 1000, timeoutMs: 30_000 });
});
