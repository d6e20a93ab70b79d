import test from 'ava';
import type { Failure } from '../../../cluster/failure.js';
import { decodeObject, type ObjectBytes, type Written } from '../../../cluster/versioning/codec.js';
import type { VersionVector } from '../../../cluster/versioning/object.js';
import { ROW, SmallCluster } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';

const STEP_US = 1_000;
const STEPS = 8_000;
/** Steps before the first freeze, during which nodes learn each other's latency. */
const WARMUP_STEPS = 1_000;
const FROZEN_US = 200_000;

/** The cluster size, client operations and faults of a run. */
interface Workload {
  readonly nodes: number;
  /** The number of nodes that receive client requests. The remaining nodes freeze, one at a time. */
  readonly entryNodes: number;
  readonly act: 'read' | 'write';
  /** Each step starts a freeze with probability 1 / `freezeOneIn`, but not within `pauseUs` of the previous freeze. */
  readonly freezeOneIn: number;
  readonly pauseUs: number;
  /** The maximum extra message delay, which models busy nodes. */
  readonly jitterUs: number;
}

const CALM: Workload = { nodes: 3, entryNodes: 2, act: 'read', freezeOneIn: 1_000, pauseUs: 300_000, jitterUs: 0 };

interface Latencies {
  /** Simulated times in µs. */
  readonly p99Us: number;
  readonly longestUs: number;
  readonly hedgedReads: number;
  readonly hedgedPuts: number;
}

/**
 * Sends one operation per ms to a random entry node and measures latency. If `freezing`, the other nodes freeze at
 * random.
 */
async function measure(workload: Workload, freezing: boolean): Promise<Latencies> {
  const { nodes, entryNodes, act, freezeOneIn, pauseUs, jitterUs } = workload;
  // A write without a context token waits for its key's leader, so that it takes effect once.
  const contexts = new Map<string, VersionVector>();
  const keyspaces = [act === 'write' ? ({ ...ROW, reconcile: 'siblings' } as const) : ROW];
  const small = new SmallCluster({ nodes, random: new Prng(1), jitterUs, keyspaces });
  const { cluster, scheduler, violations } = small;
  await small.open();
  const rng = new Prng(2);
  const tookUs: number[] = [];
  let notBeforeUs = scheduler.nowUs + WARMUP_STEPS * STEP_US;
  for (let step = 0; step < STEPS; step++) {
    if (freezing && scheduler.nowUs >= notBeforeUs && rng.below(freezeOneIn) === 0) {
      cluster.machines[entryNodes + rng.below(nodes - entryNodes)]?.freeze(FROZEN_US);
      notBeforeUs = scheduler.nowUs + FROZEN_US + pauseUs;
    }
    const key = Buffer.from(`${rng.below(100)}`);
    const dueUs = scheduler.nowUs;
    const ended = (_state: undefined, failure: Failure | undefined, object?: ObjectBytes): void => {
      if (failure !== undefined) throw new Error(`an operation failed: ${failure.code}`);
      if (object !== undefined) contexts.set(`${key}`, decodeObject(object).clock);
      tookUs.push(scheduler.nowUs - dueUs);
    };
    const session = cluster.machines[rng.below(entryNodes)]?.node?.openSession();
    if (act === 'read') session?.get(session.addressOf(DB, key), undefined, ended);
    else session?.put(session.addressOf(DB, key), contexts.get(`${key}`), written(step), undefined, ended);
    await scheduler.run(scheduler.nowUs + STEP_US);
  }
  await scheduler.run(scheduler.nowUs + FROZEN_US * 5);
  if (violations[0] !== undefined) throw new Error(violations[0]);
  if (tookUs.length !== STEPS) throw new Error(`${tookUs.length} of ${STEPS} operations were answered`);
  tookUs.sort((a, b) => a - b);
  const counted = (name: 'hedged_reads' | 'hedged_puts'): number =>
    cluster.machines.reduce((sum, { node }) => sum + (node?.counters[name] ?? 0), 0);
  return {
    p99Us: tookUs[Math.floor(STEPS * 0.99)] ?? Number.NaN,
    longestUs: tookUs.at(-1) ?? Number.NaN,
    hedgedReads: counted('hedged_reads'),
    hedgedPuts: counted('hedged_puts'),
  };
}

function written(step: number): Written {
  return { tombstone: false, expiryMs: 0, value: Buffer.from(`${step}`) };
}

// These tests run serially because each has its own timeout.
test.serial('a replica that randomly stalls for 200 ms does not affect the read p99', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [baseline, frozen] = [await measure(CALM, false), await measure(CALM, true)];
  t.true(frozen.p99Us <= baseline.p99Us + 5_000, `${baseline.p99Us} µs, and with freezes ${frozen.p99Us} µs`);
  t.true(frozen.longestUs <= FROZEN_US / 4, `one read took ${frozen.longestUs} µs`);
  t.true(frozen.hedgedReads > baseline.hedgedReads);
});

test.serial('the read p99 stays bounded on busy nodes that stall occasionally', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const busy: Workload = { ...CALM, entryNodes: 1, freezeOneIn: 100, jitterUs: 10_000 };
  const [baseline, frozen] = [await measure(busy, false), await measure(busy, true)];
  const { p99Us, longestUs } = frozen;
  // One of the two peers is frozen 40 % of the time. A read sent to it waits for its p99 and then for the hedged read.
  t.true(p99Us <= 2 * baseline.p99Us + 5_000, `${baseline.p99Us} µs, and with freezes ${p99Us} µs`);
  t.true(longestUs <= FROZEN_US / 2, `one read took ${longestUs} µs`);
});

test.serial('a stalled node does not affect the p99 of writes with a context, even as coordinator', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const writes: Workload = { ...CALM, nodes: 5, act: 'write', freezeOneIn: 200 };
  const [baseline, frozen] = [await measure(writes, false), await measure(writes, true)];
  t.true(frozen.p99Us <= baseline.p99Us + 5_000, `${baseline.p99Us} µs, and with freezes ${frozen.p99Us} µs`);
  // A write already forwarded to the stalled node must wait: if retried elsewhere, it could be applied again after
  // later writes.
  t.true(frozen.longestUs <= FROZEN_US + 50_000, `one write took ${frozen.longestUs} µs`);
  t.true(frozen.hedgedPuts > 0);
  t.is(baseline.hedgedPuts, 0);
});
