/** Bloom filters and count-min sketches lose nothing when they merge. */
import test, { type ExecutionContext } from 'ava';
import { Slot } from '../../../cluster/executor/slot.js';
import { rowOf } from '../../../cluster/types/table.js';
import type { TypeRow } from '../../../cluster/types/type-row.js';
import { byMode, SEED } from '../../run-mode.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { Prng } from '../world/prng.js';
import { Clients } from './clients.js';
import { onesIn } from './models.js';
import { simulateSketches, VARIANTS } from './run.js';
import { twoSites } from './worlds.js';

const SEEDS = byMode(VARIANTS, 2_000);
const MUTATION_SEEDS_MAX = 10 * VARIANTS;

test.serial(`sketches have no false negative and lose no count (${SEEDS} seeds from ${SEED})`, async (t) => {
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    t.timeout(TEST_TIMEOUT_MS);
    const { violations } = await simulateSketches({ seed });
    t.deepEqual(violations, [], `npm run simulate -- --only sketches --seed ${seed} --trace`);
  }
});

test.serial('a seed determines the whole run of sketches', async (t) => {
  t.is((await simulateSketches({ seed: SEED })).traceHash, (await simulateSketches({ seed: SEED })).traceHash);
});

test.serial(
  'a default filter has at most 2% false positives after 48,000 items at two sites that are cut off',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [ITEMS, PROBES, BATCH] = [48_000, 20_000, 500];
    const world = await twoSites([1, 1], { seed: SEED, smallElementsMax: 512 });
    const clients = new Clients(world, new Prng(SEED));
    /** Sends alternate batches to each site, and counts the replies of 1. */
    const count = async (command: string, prefix: string, total: number): Promise<number> => {
      let ones = 0;
      for (let first = 0; first < total; first += BATCH) {
        const items = Array.from({ length: BATCH }, (_, at) => `${prefix}${first + at}`);
        const request = clients.send((first / BATCH) % 2, [command, 'filter', ...items]);
        await world.sides[0].scenario.until('a reply', () => request.reply !== undefined);
        ones += onesIn(request.reply ?? '');
      }
      return ones;
    };
    await world.sync();
    world.cut(clients.random);
    await count('bf.madd', 'item', ITEMS);
    await world.sync();
    t.is(await count('bf.mexists', 'item', ITEMS), ITEMS);
    const rate = (await count('bf.mexists', 'absent', PROBES)) / PROBES;
    t.log(`${(100 * rate).toFixed(2)}% false positives`);
    t.true(rate <= 0.02);
  },
);

function changeWriters(t: ExecutionContext, change: Partial<Slot['writers']>): void {
  const original = Object.getOwnPropertyDescriptor(Slot.prototype, 'writers') ?? {};
  Object.defineProperty(Slot.prototype, 'writers', {
    get() {
      return { ...original.get?.call(this), ...change };
    },
  });
  t.teardown(() => void Object.defineProperty(Slot.prototype, 'writers', original));
}

const [bloom, countMin]: Required<TypeRow>[] = [rowOf('MBbloom--'), rowOf('CMSk-TYPE')] as Required<TypeRow>[];

const MUTATIONS: readonly (readonly [bug: string, expected: RegExp, plant: (t: ExecutionContext) => void])[] = [
  ['concurrent pages are not joined', /^false negative/, (t) => stubMethod(t, bloom, 'join', (newest) => newest)],
  ['an addition does not rewrite unchanged pages', /^false negative/, (t) => changeWriters(t, { mayConflict: false })],
  ['sites do not share the capacity of a layer', /^error rate/, (t) => changeWriters(t, { siteCount: 1 })],
  ['a network partition is not charged double', /^error rate/, (t) => changeWriters(t, { isPartitioned: false })],
  ['the rows of cells keep no increments', /^lost count/, (t) => stubMethod(t, countMin, 'carriesEntries', false)],
];

for (const [bug, expected, plant] of MUTATIONS) {
  test.serial(`the simulation of sketches fails if ${bug}`, async (t) => {
    plant(t);
    for (let seed = 1; seed <= MUTATION_SEEDS_MAX; seed++) {
      t.timeout(TEST_TIMEOUT_MS);
      const found = (await simulateSketches({ seed })).violations.find((violation) => expected.test(violation));
      if (found === undefined) continue;
      t.log(`seed ${seed}: ${found}`);
      t.pass();
      return;
    }
    t.fail('no seed finds the bug');
  });
}
