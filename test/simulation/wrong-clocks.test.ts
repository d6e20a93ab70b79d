/** Clocks of machines that are minutes or years off, are set while nodes run, and differ when these start. */
import test from 'ava';
import type { ClusterNode } from '../../cluster/node.js';
import type { Update } from '../../cluster/updates/update.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import { versionFingerprint } from '../../cluster/versioning/encoded.js';
import { HybridClock } from '../../cluster/versioning/hybrid-clock.js';
import { byMode } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import { Cluster, type Times } from './cluster.js';
import { FORGETFUL, GENTLE, USUAL } from './draw.js';
import { Ledger, writtenValue } from './ledger.js';
import { EPOCH_MS, type Machine, type Tampering } from './machine.js';
import { Prng } from './prng.js';
import { simulateRising } from './rising.js';
import { DB } from './row-name.js';
import { Scheduler } from './scheduler.js';
import { Trace } from './trace.js';

const FIRST_SEED = 8_000;
const SEEDS = byMode(2, 12);
const DURATION_MS = 5_000;
const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;
const ROW = { prefix: '', n: 3, r: 2, w: 2, reconcile: 'newest', durability: 'buffer', sloppy: true } as const;

test.serial('no read goes back in time, whatever the clocks of the machines show', async (t) => {
  t.timeout(BUSY_MS);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const nodesDie = seed % 2 === 0;
    const { violations, answered } = await simulateRising({
      seed,
      durationMs: DURATION_MS,
      wrongClocks: true,
      nodesDie,
    });
    t.deepEqual(violations, [], `seed ${seed}`);
    t.true(answered > 100);
  }
});

/** Three nodes that have met, and what lets time pass. */
async function threeNodes(
  tampering: Tampering = {},
  opened: (machine: Machine, node: ClusterNode) => void = () => undefined,
  times: Times = USUAL,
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
  const broke = (reason: string): never => {
    throw new Error(reason);
  };
  const { machines, network } = new Cluster(options, scheduler, new Prng(1), trace, tampering, opened, broke);
  const pass = (ms: number): Promise<void> => scheduler.run(scheduler.nowUs + ms * 1000);
  const [first] = machines;
  if (first === undefined) throw new Error('a machine is missing');
  first.skewMs = firstAheadMs;
  for (const machine of machines) machine.start();
  await pass(5_000);
  return { scheduler, machines, network, first, pass };
}

/** One node starts an hour ahead and writes. Then another, which has not received that write, writes the same key. */
async function winnerOfTwoWrites(): Promise<string | undefined> {
  const { machines, network, first, pass } = await threeNodes({}, undefined, USUAL, HOUR_MS);
  const [, second] = machines;
  const write = async ({ node }: Machine, text: string): Promise<void> => {
    const session = node?.openSession();
    const written = { tombstone: false, expiryMs: 0, value: Buffer.from(text) };
    session?.put(session.addressOf(DB, Buffer.from('k')), undefined, written, undefined, () => undefined);
    await pass(20);
  };
  for (const { host } of machines) network.stall(first.host, host, 100_000);
  await write(first, 'earlier');
  await write(second, 'later');
  await pass(1_000);
  let winner: string | undefined;
  const session = first.node?.openSession();
  session?.get(session.addressOf(DB, Buffer.from('k')), undefined, (_state, _failure, object) => {
    winner = object && decodeObject(object).siblings[0]?.value.toString();
  });
  await pass(100);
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

/** Whether a key that lives for an hour is there for each node, while the clock of one is wrong. */
async function isThereFor(aheadMs: number, tampering: Tampering): Promise<boolean[]> {
  const { scheduler, machines, first: wrong, pass } = await threeNodes(tampering);
  wrong.skewMs = aheadMs;
  await pass(1_000);
  const modify = async ({ node }: Machine, change: Update): Promise<boolean> => {
    let isApplied: boolean | undefined;
    const session = node?.openSession();
    session?.modify(session.addressOf(DB, Buffer.from('k')), change, undefined, (_state, _failure, applied) => {
      isApplied = applied;
    });
    await pass(100);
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

test('a node whose clock is wrong knows by the others what has expired', async (t) => {
  for (const aheadMs of [2 * HOUR_MS, YEAR_MS, -YEAR_MS]) {
    t.false((await isThereFor(aheadMs, {})).includes(false), `${aheadMs} ms`);
  }
});

test('a node that starts with a wrong clock knows the time before it is open, and not as one that was away for years', async (t) => {
  for (const aheadMs of [YEAR_MS, -YEAR_MS]) {
    const seen: unknown[] = [];
    const { first, pass } = await threeNodes({}, ({ skewMs }, { clock, validator }) => {
      if (skewMs !== 0) seen.push([clock.verdict, Math.round(clock.machineAheadMs / 1000), validator.pendingCount]);
    });
    const before = first.node?.hybridClock.next() ?? 0;
    first.crash('process');
    first.skewMs = aheadMs;
    await pass(1_000);
    first.start();
    await pass(1_000);
    t.deepEqual(seen, [['wrong', aheadMs / 1000, 0]]);
    const sinceMs = (first.node?.hybridClock.next() ?? 0) / 1000 - before / 1000;
    t.true(sinceMs > 1_900 && sinceMs < 2_100, 'its counters go on at the pace of time');
  }
});

test('a node that does not go by the others takes for expired what is not', async (t) => {
  const tampering: Tampering = {
    node(_machine, { clock }) {
      clock.addSample = () => undefined;
    },
  };
  t.true((await isThereFor(YEAR_MS, tampering)).includes(false));
});

test('a run forgives the loss of what has expired by clocks that are all wrong, and of nothing that was live', async (t) => {
  const name = 'k/e';
  const ledger = new Ledger((text) => t.fail(text));
  const watch = (machine: Machine, node: ClusterNode): void => {
    const nowMs = (): number => machine.nowMs - machine.skewMs;
    ledger.watch(machine.host, node, () => true, 0, nowMs);
  };
  const { first, machines, pass } = await threeNodes({}, watch, FORGETFUL);
  const session = first.node?.openSession();
  if (session === undefined) return t.fail();
  const address = session.addressOf(DB, Buffer.from('k')).element('e');
  const write = async (id: number, livesMs = HOUR_MS): Promise<string> => {
    ledger.intend({ id, key: name, kind: 'set', context: 'all' });
    const expiryMs = first.nowMs - first.skewMs + livesMs;
    const written = { tombstone: false, expiryMs, value: writtenValue(id, 0) };
    session.put(address, undefined, written, undefined, () => undefined);
    await pass(1_000);
    return ledger.dotsOf(id)[0] ?? '';
  };

  const live = await write(1);
  for (const { node } of machines) {
    const held = node?.replica.peek(address);
    t.true(held && node?.replica.drop(address, versionFingerprint(held), { stored: () => undefined }));
  }
  t.false(ledger.excusedOf(name).has(live));

  for (const machine of machines) machine.skewMs = 2 * HOUR_MS;
  await pass(5_000);
  const expired = await write(2);
  await pass(20_000);
  t.deepEqual(
    machines.map(({ node }) => node?.replica.peek(address)),
    [null, null, null],
  );
  t.true(ledger.excusedOf(name).has(expired));
  t.false(ledger.reapedOf(name).has(expired), 'it may be there again once the clocks are right');

  const evicted = await write(3, YEAR_MS);
  ledger.intend({ id: 4, key: name, kind: 'delete', context: 'all' });
  const record = first.node?.replica.peek(address);
  if (record == null) return t.fail();
  first.node?.evictor.evict({ address, record, bytes: record.length });
  await pass(20_000);
  t.true(ledger.reapedOf(name).has(evicted), 'what was evicted must not come back');
});
