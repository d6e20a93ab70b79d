/** Tests with machine clocks that are off by minutes or years, jump while nodes run, or differ at startup. */
import test from 'ava';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Update } from '../../../cluster/updates/update.js';
import { decodeObject } from '../../../cluster/versioning/codec.js';
import { versionFingerprint } from '../../../cluster/versioning/encoded.js';
import { HybridClock } from '../../../cluster/versioning/hybrid-clock.js';
import { byMode } from '../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { Ledger, writtenValue } from '../random/ledger.js';
import { DEFAULT_TIMES, GENTLE, SHORT_GRACE } from '../random/random-config.js';
import { Cluster, type Times } from '../world/cluster.js';
import { EPOCH_MS, type Machine, type Tampering } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';
import { Scheduler } from '../world/scheduler.js';
import { Trace } from '../world/trace.js';
import { simulateMonotonicReads } from './monotonic-reads.js';

const FIRST_SEED = 8_000;
const SEEDS = byMode(2, 6);
const DURATION_MS = 5_000;
const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;
const ROW = { prefix: '', n: 3, r: 2, w: 2, reconcile: 'newest', durability: 'buffer', sloppy: true } as const;

test.serial('no read goes back in time, whatever the clocks of the machines show', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const nodesDie = seed % 2 === 0;
    const { violations, answered } = await simulateMonotonicReads({
      seed,
      durationMs: DURATION_MS,
      wrongClocks: true,
      nodesDie,
    });
    t.deepEqual(violations, [], `seed ${seed}`);
    t.true(answered > 100);
  }
});

/** Starts three connected nodes. The result includes a function that advances time. */
async function threeNodes(
  tampering: Tampering = {},
  opened: (machine: Machine, node: ClusterNode) => void = () => undefined,
  times: Times = DEFAULT_TIMES,
  firstAheadMs = 0,
) {
  const scheduler = new Scheduler();
  const options = {
    ...GENTLE,
    nodes: 3,
    times,
    isElastic: false,
    partitionCount: 8,
    keyspaces: [ROW],
    exchangePeriodMs: 0,
    memoryBytesMax: 2 ** 20,
    flushPeriodMs: 100,
    retireAfterMs: 2_000,
  };
  const trace = new Trace(() => scheduler.nowUs, undefined);
  const onFailure = (reason: string): never => {
    throw new Error(reason);
  };
  const { machines, network } = new Cluster(options, scheduler, new Prng(1), trace, tampering, opened, onFailure);
  const advance = (ms: number): Promise<void> => scheduler.run(scheduler.nowUs + ms * 1000);
  const [first] = machines;
  if (first === undefined) throw new Error('a machine is missing');
  first.skewMs = firstAheadMs;
  for (const machine of machines) machine.start();
  await advance(5_000);
  return { scheduler, machines, network, first, pass: advance };
}

/** One node starts an hour ahead and writes. Then another, which has not received that write, writes the same key. */
async function winnerOfTwoWrites(): Promise<string | undefined> {
  const { machines, network, first, pass: advance } = await threeNodes({}, undefined, DEFAULT_TIMES, HOUR_MS);
  const [, second] = machines;
  const write = async ({ node }: Machine, text: string): Promise<void> => {
    const session = node?.openSession();
    const written = { tombstone: false, expiryMs: 0, value: Buffer.from(text) };
    session?.put(session.addressOf(DB, Buffer.from('k')), new Map(), written, undefined, () => undefined);
    await advance(20);
  };
  for (const { host } of machines) network.stall(first.host, host, 100_000);
  await write(first, 'earlier');
  await write(second, 'later');
  await advance(1_000);
  let winner: string | undefined;
  const session = first.node?.openSession();
  session?.get(session.addressOf(DB, Buffer.from('k')), undefined, (_state, _failure, object) => {
    winner = object && decodeObject(object).siblings[0]?.value.toString();
  });
  await advance(100);
  return winner;
}

test.serial('the later of two writes wins only because nodes follow the clocks of others', async (t) => {
  t.is(await winnerOfTwoWrites(), 'later');
  const { follow } = HybridClock.prototype;
  HybridClock.prototype.follow = () => undefined;
  t.teardown(() => {
    HybridClock.prototype.follow = follow;
  });
  t.is(await winnerOfTwoWrites(), 'earlier');
});

/**
 * Skews one node's clock. Returns for each node whether it sees a key with a one-hour TTL, and whether it judges its
 * own clock correctly.
 */
async function existsOnNodes(aheadMs: number, tampering: Tampering): Promise<boolean[]> {
  const { scheduler, machines, first: wrong, pass: advance } = await threeNodes(tampering);
  wrong.skewMs = aheadMs;
  await advance(1_000);
  const modify = async ({ node }: Machine, change: Update): Promise<boolean> => {
    let isApplied: boolean | undefined;
    const session = node?.openSession();
    session?.modify(session.addressOf(DB, Buffer.from('k')), change, undefined, (_state, _failure, applied) => {
      isApplied = applied;
    });
    await advance(100);
    return isApplied === true;
  };
  const expiryMs = EPOCH_MS + scheduler.nowUs / 1000 + HOUR_MS;
  const common = { kind: 'set', keepExpiry: false, returnsPrevious: false, context: undefined, expiryMs } as const;
  const there: boolean[] = [];
  for (const machine of machines) {
    await modify(machine, { ...common, condition: 'always', value: Buffer.from('v') });
    there.push(await modify(machine, { ...common, condition: 'present', value: Buffer.from('w') }));
    there.push(machine.node?.clock.verdict === (machine === wrong ? 'wrong' : 'right'));
  }
  return there;
}

test('a node with a wrong clock uses the time of its peers for expiry', async (t) => {
  for (const aheadMs of [2 * HOUR_MS, YEAR_MS, -YEAR_MS]) {
    t.false((await existsOnNodes(aheadMs, {})).includes(false), `${aheadMs} ms`);
  }
});

test('a node that starts with a wrong clock corrects it before opening and does not assume years of downtime', async (t) => {
  for (const aheadMs of [YEAR_MS, -YEAR_MS]) {
    const seen: unknown[] = [];
    const { first, pass: advance } = await threeNodes({}, ({ skewMs }, { clock, validator }) => {
      if (skewMs !== 0) seen.push([clock.verdict, Math.round(clock.machineAheadMs / 1000), validator.pendingCount]);
    });
    const before = first.node?.hybridClock.next() ?? 0;
    first.crash('process');
    first.skewMs = aheadMs;
    await advance(1_000);
    first.start();
    await advance(1_000);
    t.deepEqual(seen, [['wrong', aheadMs / 1000, 0]]);
    const sinceMs = (first.node?.hybridClock.next() ?? 0) / 1000 - before / 1000;
    t.true(sinceMs > 1_900 && sinceMs < 2_100, 'its counters advance with real time');
  }
});

test('a node that starts first counts its whole downtime, although its fast clock was corrected', async (t) => {
  const { machines, first, pass: advance } = await threeNodes();
  first.skewMs = 30_000;
  await advance(15_000);
  const before = first.node?.hybridClock.next() ?? 0;
  for (const machine of machines) machine.stop(() => undefined);
  await advance(40_000);
  first.skewMs = 0;
  first.start();
  await advance(2_000);
  t.is(Math.round((first.node?.hybridClock.ageMs(before) ?? 0) / 1000), 42);
});

test('a start with a slow clock that was then corrected does not count as downtime', async (t) => {
  const { machines, first, pass: advance } = await threeNodes();
  await advance(6_000);
  for (const machine of [machines[1], first]) machine.stop(() => undefined);
  await advance(1_000);
  first.skewMs = -HOUR_MS;
  first.start();
  await advance(2_000);
  first.skewMs = 0;
  await advance(15_000);
  const before = first.node?.hybridClock.next() ?? 0;
  for (const machine of [machines[2], first]) machine.crash('process');
  first.start();
  await advance(2_000);
  t.is(Math.round((first.node?.hybridClock.ageMs(before) ?? 0) / 1000), 2);
});

test('a node that ignores the clocks of its peers expires keys too early', async (t) => {
  const tampering: Tampering = {
    node(_machine, { clock }) {
      clock.addSample = () => undefined;
    },
  };
  t.true((await existsOnNodes(YEAR_MS, tampering)).includes(false));
});

test('the ledger excuses values that expired because all clocks were wrong, but no live values', async (t) => {
  const name = 'k/e';
  const ledger = new Ledger((text) => t.fail(text));
  const watch = (machine: Machine, node: ClusterNode): void => {
    const nowMs = (): number => machine.nowMs - machine.skewMs;
    ledger.watch(machine.host, node, () => true, 0, nowMs);
  };
  const { first, machines, pass: advance } = await threeNodes({}, watch, SHORT_GRACE);
  const session = first.node?.openSession();
  if (session === undefined) return t.fail();
  const address = session.addressOf(DB, Buffer.from('k')).element('e');
  const write = async (id: number, ttlMs = HOUR_MS): Promise<string> => {
    ledger.intend({ id, key: name, kind: 'set', context: 'all' });
    const expiryMs = first.nowMs - first.skewMs + ttlMs;
    const written = { tombstone: false, expiryMs, value: writtenValue(id, 0) };
    session.put(address, undefined, written, undefined, () => undefined);
    await advance(1_000);
    return ledger.dotsOf(id)[0] ?? '';
  };

  const live = await write(1);
  for (const { node } of machines) {
    const held = node?.replica.peek(address);
    t.true(held && node?.replica.drop(address, versionFingerprint(held), { stored: () => undefined }));
  }
  t.false(ledger.excusedOf(name).has(live));

  for (const machine of machines) machine.skewMs = 2 * HOUR_MS;
  await advance(5_000);
  const expired = await write(2);
  await advance(20_000);
  t.deepEqual(
    machines.map(({ node }) => node?.replica.peek(address)),
    [null, null, null],
  );
  t.true(ledger.excusedOf(name).has(expired));
  t.false(ledger.reapedOf(name).has(expired), 'the value may reappear once the clocks are correct');

  const evicted = await write(3, YEAR_MS);
  ledger.intend({ id: 4, key: name, kind: 'delete', context: 'all' });
  const record = first.node?.replica.peek(address);
  if (record == null) return t.fail();
  first.node?.evictor.evict({ address, record, bytes: record.length });
  await advance(20_000);
  t.true(ledger.reapedOf(name).has(evicted), 'an evicted value must not reappear');
});
