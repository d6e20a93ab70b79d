import test from 'ava';
import { IntentLog } from '../../cluster/quorum/batches/intent-log.js';
import { STORAGE_KIND } from '../../cluster/storage/disk/layout.js';
import { Scenario } from './scenario.js';
import { ROW } from './small-cluster.js';
import { stubMethod } from './stub-method.js';
import { TEST_TIMEOUT_MS } from './test-timeout.js';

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
