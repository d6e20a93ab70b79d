/** Runs the random histories of many keys side by side, through a few cuts. */
import type { FinalRow } from '../../../cluster/quorum/write-all.js';
import { Prng } from '../world/prng.js';
import { KeyHistory, STEP_MS } from './key-history.js';
import type { Write } from './oracle.js';
import { clusterSides, deliver, linkedSides, rowsByKey, type Sides } from './sides.js';
import { VALUE_TYPES } from './value-types.js';

const CUTS = 3;
const STEPS_PER_CUT_MAX = 14;
/** Always one row, converted on the way, or always a row per element. */
const SMALL_ELEMENTS_MAX = [512, 3, 0];
/** After this time without a cut, the horizon has passed twice. */
const SETTLING_MS = 35_000;

export interface MergingResult {
  readonly histories: number;
  readonly comparisons: number;
  /** How many histories have met each documented limit. */
  readonly limits: Readonly<Record<string, number>>;
  readonly violations: readonly string[];
}

/** What a side held at one time during the current cut. */
interface Snapshot {
  readonly name: string;
  readonly rows: ReadonlyMap<string, readonly FinalRow[]>;
  readonly seen: ReadonlyMap<KeyHistory, readonly Write[]>;
}

/** Four consecutive seeds cover three and four sites and a partitioned cluster. Twelve cover each with every size. */
export async function runMerging(seed: number, keysPerType: number): Promise<MergingResult> {
  const random = new Prng(seed);
  const smallElementsMax = SMALL_ELEMENTS_MAX[seed % SMALL_ELEMENTS_MAX.length];
  const world = await (seed % 4 === 0
    ? clusterSides(seed, smallElementsMax)
    : linkedSides(seed, seed % 4 === 1 ? 4 : 3, smallElementsMax));
  const histories = Object.entries(VALUE_TYPES).flatMap(([name, type]) => {
    const keys = Array.from({ length: 20 * keysPerType }, (_, at) => `${name.replaceAll(' ', '-')}:${at}`);
    return keys
      .filter(world.shares)
      .slice(0, keysPerType)
      .map((key) => new KeyHistory(key, type, world.sides, random.fork()));
  });
  const run = new Run(world, histories, random);
  for (let cut = 0; cut < CUTS; cut++) await run.throughCut();
  const limits: Record<string, number> = {};
  for (const { limit } of histories) if (limit !== undefined) limits[limit] = (limits[limit] ?? 0) + 1;
  return {
    histories: histories.length,
    comparisons: histories.reduce((sum, { comparisons }) => sum + comparisons, 0),
    limits,
    violations: [
      ...world.sides.flatMap(({ scenario }) => scenario.small.violations),
      ...histories.flatMap(({ violations }) => violations),
    ],
  };
}

class Run {
  #serial = 0;

  constructor(
    private readonly world: Sides,
    private readonly histories: readonly KeyHistory[],
    private readonly random: Prng,
  ) {}

  async throughCut(): Promise<void> {
    const { histories, random, world } = this;
    const { scenario } = world.sides[0];
    const snapshots: Snapshot[] = [];
    await world.cut();
    for (let steps = random.between(4, STEPS_PER_CUT_MAX); steps > 0; steps--) {
      await scenario.advance(STEP_MS - (scenario.nowMs % STEP_MS));
      if (world.canDeliver) await this.#deliverSome(snapshots);
      const serial = ++this.#serial;
      await this.#forEach(async (history) => {
        await history.write(random.below(world.sides.length), serial);
        if (random.chance(0.5)) await history.check(random.below(world.sides.length));
      });
    }
    await world.heal();
    const isSettled = random.chance(0.6);
    if (random.chance(0.4)) await world.age(random);
    if (isSettled) await scenario.advance(SETTLING_MS);
    for (const history of histories) history.healed(isSettled);
    await this.#forEach((history) => history.checkAll());
    // A read may have rewritten rows, or deleted an empty collection.
    await world.heal();
  }

  /** Gives some sides the current or an earlier state of another. */
  async #deliverSome(snapshots: Snapshot[]): Promise<void> {
    const { histories, random, world } = this;
    const from = random.below(world.sides.length);
    const seen = new Map(histories.map((history) => [history, [...history.seen[from]]]));
    snapshots.push({
      name: `${from} at ${Math.floor(world.sides[0].scenario.nowMs)}`,
      rows: await rowsByKey(world.sides[from]),
      seen,
    });
    for (const history of histories) {
      if (random.chance(0.3)) continue;
      const [snapshot, to] = [
        random.chance(0.7) ? snapshots[snapshots.length - 1] : random.pick(snapshots),
        random.below(world.sides.length),
      ];
      deliver(world.sides[to], snapshot.rows.get(history.key) ?? []);
      history.received(to, snapshot.seen.get(history) ?? [], snapshot.name);
    }
    await world.sides[0].scenario.advance(10);
  }

  #forEach(act: (history: KeyHistory) => Promise<unknown>): Promise<unknown> {
    return this.world.sides[0].scenario.waitFor(Promise.all(this.histories.map(act)));
  }
}
