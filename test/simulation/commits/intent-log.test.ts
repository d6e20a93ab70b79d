import test from 'ava';
import { StoreError } from '../../../cluster/ports/store.js';
import { Completion } from '../../../cluster/quorum/batches/completion.js';
import { IntentLog } from '../../../cluster/quorum/batches/intent-log.js';
import { mayHaveWritten } from '../../../cluster/quorum/outcome.js';
import { STORAGE_KIND } from '../../../cluster/storage/disk/layout.js';
import { call } from '../fixtures/connection.js';
import { Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

const BEFORE = 6;
const ADDED = 40;
const OPTIONS = { smallElementsMax: 4, thresholds: { syncEncodeMax: 8, writeRowsPerStep: 4 } };

/** Crashes a single node after each millisecond of a large `SADD` in turn. Returns the sizes that the set then has. */
async function sizesAfterCrashes(lost: 'process' | 'power'): Promise<{ sizes: number[]; leftovers: number }> {
  const scenario = await Scenario.begin([{ ...ROW, n: 1, r: 1, w: 1, durability: 'fsync' }], 1, OPTIONS);
  const machine = scenario.node(1);
  const sizes = new Set<number>();
  for (let ms = 0, isDone = false; !isDone; ms++) {
    const key = `set${ms}`;
    await scenario.run(machine, 'SADD', key, ...'abcdef');
    const adding = scenario.command(machine, 'SADD', key, ...Array.from({ length: ADDED }, (_, at) => `${at}`));
    await scenario.advance(ms);
    isDone = adding.answer !== undefined;
    machine.crash(lost);
    machine.start();
    await scenario.until('the node to start', () => machine.node !== undefined);
    sizes.add(Number((await scenario.run(machine, 'SCARD', key)).slice(1)));
  }
  await scenario.advance(1_000);
  const leftovers = [...(machine.disk?.rows.keys() ?? [])].filter((key) => key.charCodeAt(0) === STORAGE_KIND.intent);
  return { sizes: [...sizes].sort((a, b) => a - b), leftovers: leftovers.length };
}

for (const lost of ['process', 'power'] as const) {
  test.serial(`a single node applies a large command whole or not at all, whenever it loses its ${lost}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    t.deepEqual(await sizesAfterCrashes(lost), { sizes: [BEFORE, BEFORE + ADDED], leftovers: 0 });
  });
}

test.serial('without the intent log, a crash leaves part of a large command', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  stubMethod(t, IntentLog.prototype, 'recover', async () => undefined);
  t.true((await sizesAfterCrashes('process')).sizes.length > 2);
});

test.serial('a single node serves nothing until it has completed its records, however slow that is', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  stubMethod(t, Completion.prototype, 'whenSettled', async () => undefined);
  t.deepEqual((await sizesAfterCrashes('process')).sizes, [BEFORE, BEFORE + ADDED]);
});

test.serial('a transaction on a single node never shows a write that a crash then undoes', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([{ ...ROW, n: 1, r: 1, w: 1, durability: 'fsync' }], 1);
  const machine = scenario.node(1);
  await scenario.run(machine, 'incrby', 'count', '1');
  const writing = scenario.command(machine, 'incrby', 'count', '1');
  await scenario.advance(0.3);
  let shown = '';
  const reading = scenario.transact(machine, ['count'], async (within) => {
    shown = await call(within, 'get', 'count');
  });
  await scenario.advance(0.3);
  t.deepEqual([shown, writing.answer, reading.answer], ['2', undefined, undefined]);
  await scenario.until('the reply', () => reading.answer !== undefined);
  machine.crash('power');
  machine.start();
  await scenario.until('the node to start', () => machine.node !== undefined);
  t.is(await scenario.run(machine, 'get', 'count'), '2');
});

test.serial('a retry is not acknowledged while the write that it repeats is only in memory', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([{ ...ROW, n: 1, r: 1, w: 1, durability: 'log' }], 1, { smallElementsMax: 2 });
  const machine = scenario.node(1);
  for (const key of ['large', 'other']) await scenario.run(machine, 'sadd', key, 'a', 'b', 'c');
  const store = machine.incarnation?.store ?? t.fail('the node is down');
  store.failWrites = 'the disk is broken';
  const attempt = async (...words: string[]) => {
    const request = scenario.command(machine, ...words);
    await scenario.until('the reply', () => request.answer !== undefined);
    return request.answer ?? '';
  };
  for (const key of ['small', 'small', 'large', 'large']) t.regex(await attempt('sadd', key, 'new'), /^-IOERR /);
  t.is(await attempt('scard', 'other'), ':3');
  store.failWrites = undefined;
  await scenario.advance(10_000);
  for (const key of ['small', 'large']) t.is(await attempt('sadd', key, 'new'), ':0');
});

test('a record whose last step fails is in doubt, unless it can be deleted', async (t) => {
  const isInDoubt = async (fails: (write: number) => boolean): Promise<boolean> => {
    let writes = 0;
    const write = (_rows: unknown, _sync: boolean, done: (error?: StoreError) => void): void =>
      done(fails(++writes) ? new StoreError('IO error') : undefined);
    const log = new IntentLog({ leaders: { isStopped: true } } as never, { write } as never);
    const failure = await log.add(1, [Buffer.of(1), Buffer.of(2)]);
    return failure !== undefined && mayHaveWritten(failure);
  };
  t.false(await isInDoubt(() => true));
  t.false(await isInDoubt((write) => write === 2));
  t.true(await isInDoubt((write) => write >= 2));
});
