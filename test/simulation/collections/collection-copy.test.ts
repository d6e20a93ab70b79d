/**
 * Scripted scenarios: a node dies while a large collection is being copied. The element rows are written first, and the
 * header that makes them visible is written last.
 */
import test from 'ava';
import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { GROWTH_ROWS_PER_STEP, STAGED_MS_MAX } from '../../../cluster/collections/limits.js';
import { isElement } from '../../../cluster/ring/address.js';
import { BULK_COLLECTION_MIN } from '../../../cluster/storage/replica/limits.js';
import { STORED } from '../../../cluster/storage/replica/replica.js';
import { WarmUp } from '../../../cluster/storage/replica/warm-up.js';
import { newestLiveSibling } from '../../../cluster/versioning/encoded.js';
import { copyCollection } from '../../../server/commands/keys/copy-collection.js';
import { longTest } from '../../long-test.js';
import { byMode, sampledVariants } from '../../run-mode.js';
import { type PendingRequest, put, Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { viewOf } from '../world/disk-view.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';

/** Long enough to detect that a node is down. */
const DETECTION_MS = 3_000;
/** Long enough for orphaned rows to be swept. */
const LONG_MS = 30_000;
const MEMBERS = Array.from({ length: 3_000 }, (_, at) => `member${at}`);

/** A few hash fields that together exceed one frame. */
const FIELDS = Array.from({ length: 20 }, (_, at) => [`field${at}`, 'x'.repeat(900_000)]);

/** Copies a collection the way `COPY` does. */
function copy(
  scenario: Scenario,
  machine: Machine,
  from: string,
  to: string,
  replaces = false,
): PendingRequest<string> {
  return scenario.transact(machine, [from, to], async (within) => {
    const [source, target] = [from, to].map((key) => within.addressOf(DB, Buffer.from(key)));
    const open = source && within.openKey(source);
    // The transaction is rerun once the elements are loaded.
    if (within.missing?.length) return;
    if (open?.live.type.name === undefined || target === undefined) throw new Error('the source is not there');
    const collection = { type: open.live.type.name, expiryMs: open.expiryMs, each: () => open.live.each() };
    runToCompletion(copyCollection(within, target, collection, replaces, () => within.requireOwnBatch()));
  });
}

/** Counts the named elements that have a live row in the node's memory. */
function rowsAt({ node }: Machine, key: string, names: readonly string[]): number {
  const address = node?.openSession().addressOf(DB, Buffer.from(key));
  const rows = names.map((name) => address && node?.replica.peek(address.element(name)));
  return rows.filter((row) => row && newestLiveSibling(row, 0) >= 0).length;
}

for (const victim of ['the node that copies it', 'the leader of the new key', 'another replica'] as const) {
  for (const rows of byMode([MEMBERS.length / 2], [1, MEMBERS.length / 2, MEMBERS.length])) {
    longTest(`COPY is atomic when ${victim} dies after ${rows} rows and before the header`, async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin(undefined, 3);
      const [from, copying] = scenario.key();
      const [to, leader, other] = scenario.key();
      const dying = {
        'the node that copies it': copying,
        'the leader of the new key': leader,
        'another replica': other,
      }[victim];
      await scenario.run(copying, 'sadd', from, ...MEMBERS);
      await scenario.advance(DETECTION_MS);
      const copied = copy(scenario, copying, from, to);
      await scenario.until('the rows', () => rowsAt(dying, to, MEMBERS) >= rows);
      t.false(scenario.holds(dying, to));
      t.is(copied.answer, undefined);
      dying.crash('process');
      await scenario.advance(DETECTION_MS);
      const left = scenario.machines.filter((machine) => machine !== dying);
      const [first] = left;
      if (first === undefined) return t.fail('no node is left');
      const count = await scenario.run(first, 'scard', to);
      t.true(count === ':0' || count === `:${MEMBERS.length}`, count);
      if (copied.answer === 'done') t.is(count, `:${MEMBERS.length}`);
      dying.start();
      await scenario.advance(LONG_MS);
      for (const machine of scenario.machines) {
        t.is(await scenario.run(machine, 'scard', from), `:${MEMBERS.length}`);
        t.is(await scenario.run(machine, 'scard', to), count, machine.host);
      }
      // Rows left by an unfinished copy must never become visible.
      t.is(await scenario.run(first, 'sadd', to, 'new'), ':1');
      for (const machine of scenario.machines) {
        const more = `:${Number(count.slice(1)) + 1}`;
        t.is(await scenario.run(machine, 'scard', to), more, machine.host);
      }
    });
  }
}

longTest('COPY of a hash with a few very large fields reaches all replicas', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [[from, copying], [to], [taken]] = [scenario.key(), scenario.key(), scenario.key()];
  for (const [field = '', value = ''] of FIELDS) t.is(await scenario.run(copying, 'hset', from, field, value), ':1');
  t.is(await scenario.run(copying, 'sadd', taken, 'member'), ':1');
  const copied = copy(scenario, copying, from, to);
  await scenario.until('the copy', () => copied.answer !== undefined);
  t.is(copied.answer, 'done');
  const names = FIELDS.map(([field = '']) => field);
  for (const machine of scenario.machines) t.is(rowsAt(machine, to, names), FIELDS.length, machine.host);
  const replaced = copy(scenario, copying, from, taken, true);
  await scenario.until('the other copy', () => replaced.answer !== undefined);
  t.is(replaced.answer, 'done');
  for (const machine of scenario.machines) t.is(await scenario.run(machine, 'hlen', taken), `:${FIELDS.length}`);
});

/** The destination's initial members. Half of them are also in the source. */
const OLD = Array.from({ length: 2_000 }, (_, at) => `member${at * 3}`);

async function membersAt(scenario: Scenario, machine: Machine, key: string): Promise<readonly string[]> {
  const reply = await scenario.run(machine, 'smembers', key);
  return reply.match(/member\d+/g)?.toSorted() ?? [];
}

for (const victim of sampledVariants(
  ['nobody', 'the node that copies it', 'the leader of the key', 'another replica'] as const,
  2,
)) {
  longTest(
    `COPY REPLACE of a large collection leaves either the old or the new contents when ${victim} dies`,
    async (t) => {
      t.timeout(TEST_TIMEOUT_MS);
      const scenario = await Scenario.begin(undefined, 3);
      const [from, copying] = scenario.key();
      const [to, leader, other] = scenario.key();
      await scenario.run(copying, 'sadd', from, ...MEMBERS);
      await scenario.run(copying, 'sadd', to, ...OLD);
      await scenario.advance(DETECTION_MS);
      const [sets, sizes] = [[OLD, MEMBERS].map((set) => set.toSorted()), [OLD.length, MEMBERS.length]];
      for (let times = 0; times < byMode(2, 3); times++) {
        const copied = copy(scenario, copying, from, to, true);
        const isWritten = (): boolean => rowsAt(copying, to, MEMBERS.slice(-1)) > 0;
        if (times === 0) await scenario.until('the last row', () => isWritten() || copied.answer !== undefined);
        const dying = {
          nobody: undefined,
          'the node that copies it': copying,
          'the leader of the key': leader,
          'another replica': other,
        }[victim];
        if (times === 0 && dying !== undefined) {
          dying.crash('process');
          await scenario.advance(DETECTION_MS);
          dying.start();
        } else {
          await scenario.until('the copy', () => copied.answer !== undefined);
          t.is(copied.answer, 'done');
        }
        await scenario.advance(LONG_MS);
        const members = await membersAt(scenario, copying, to);
        t.true(times === 0 && victim !== 'nobody' ? sizes.includes(members.length) : members.length === MEMBERS.length);
        t.deepEqual(members, sets[sizes.indexOf(members.length)]);
        for (const machine of scenario.machines) {
          t.is(await scenario.run(machine, 'scard', to), `:${members.length}`, machine.host);
          t.deepEqual(await membersAt(scenario, machine, to), members, machine.host);
        }
      }
      // No copied member may reappear after the key is deleted and recreated.
      t.is(await scenario.run(leader, 'del', to), ':1');
      t.is(await scenario.run(leader, 'sadd', to, ...OLD.slice(0, 1_000)), ':1000');
      await scenario.advance(LONG_MS);
      const all = [...new Set([...OLD, ...MEMBERS])];
      for (const machine of scenario.machines) t.is(rowsAt(machine, to, all), 1_000, machine.host);
    },
  );
}

longTest('rows that an unfinished COPY left next to a large collection are deleted', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [from] = scenario.key();
  const [to, leader, copying] = scenario.key();
  await scenario.run(copying, 'sadd', from, ...MEMBERS);
  await scenario.run(copying, 'sadd', to, ...OLD);
  await scenario.advance(DETECTION_MS);
  const copied = copy(scenario, copying, from, to, true);
  await scenario.until('some rows', () => rowsAt(copying, to, MEMBERS.slice(0, 100)) === 100);
  t.is(copied.answer, undefined);
  copying.crash('process');
  await scenario.advance(DETECTION_MS);
  copying.start();
  await scenario.advance(STAGED_MS_MAX + LONG_MS);
  // Check rows only on the leader. Leftovers that only other replicas have would reach it by anti-entropy, which is off
  // here.
  t.is(rowsAt(leader, to, [...new Set([...OLD, ...MEMBERS])]), OLD.length);
  for (const machine of scenario.machines)
    t.deepEqual(await membersAt(scenario, machine, to), OLD.toSorted(), machine.host);
});

longTest('COPY is complete when run on a node that is not a replica of the destination', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 5);
  const [from, copying] = scenario.key();
  let [to, ...replicas] = scenario.key();
  while (replicas.slice(0, 3).includes(copying)) [to, ...replicas] = scenario.key();
  await scenario.run(copying, 'sadd', from, ...MEMBERS);
  await scenario.advance(DETECTION_MS);
  const copied = copy(scenario, copying, from, to);
  await scenario.until('the copy', () => copied.answer !== undefined);
  t.is(copied.answer, 'done');
  for (const machine of scenario.machines) t.is(await scenario.run(machine, 'scard', to), `:${MEMBERS.length}`);
});

const LONG = Array.from({ length: BULK_COLLECTION_MIN + 2_000 }, (_, at) => `member${at}`);

longTest('bulk writes of a large COPY do not stay in memory, and are synced to disk before the header', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [[from, copying], [to]] = [scenario.key(), scenario.key()];
  await scenario.run(copying, 'sadd', from, ...LONG);
  await scenario.advance(DETECTION_MS);
  const copied = copy(scenario, copying, from, to);
  await scenario.until('the header', () => scenario.machines.some((machine) => scenario.holds(machine, to)));
  const synced = scenario.machines.map(({ disk }) =>
    [...viewOf(disk, 'synced').keys()].filter((row) => row.includes(to)),
  );
  t.true(synced.filter(({ length }) => length >= LONG.length).length >= 2);
  await scenario.until('the copy', () => copied.answer !== undefined);
  t.is(copied.answer, 'done');
  await scenario.advance(DETECTION_MS);
  for (const machine of scenario.machines) {
    t.true(rowsAt(machine, to, LONG) <= BULK_COLLECTION_MIN + GROWTH_ROWS_PER_STEP, machine.host);
    t.is(await scenario.run(machine, 'scard', to), `:${LONG.length}`, machine.host);
  }
});

longTest('a replica that has missed the bulk writes of a copy, or of its deletion, converges', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [to, isolated, copying] = scenario.key();
  const from = scenario.keyLedBy(copying);
  await scenario.run(copying, 'sadd', from, ...LONG);
  await scenario.advance(DETECTION_MS);
  const whileIsolated = async (work: () => Promise<unknown>): Promise<void> => {
    scenario.cutOff(isolated);
    await scenario.advance(DETECTION_MS);
    await work();
    await scenario.advance(LONG_MS);
    scenario.heal();
    await scenario.advance(LONG_MS);
  };
  await whileIsolated(async () => {
    const copied = copy(scenario, copying, from, to);
    await scenario.until('the copy', () => copied.answer !== undefined);
  });
  t.deepEqual(await membersAt(scenario, isolated, to), LONG.toSorted());
  await whileIsolated(() => scenario.run(copying, 'del', to));
  t.is(await scenario.run(isolated, 'sadd', to, ...OLD), `:${OLD.length}`);
  for (const machine of scenario.machines)
    t.deepEqual(await membersAt(scenario, machine, to), OLD.toSorted(), machine.host);
});

const SLOW_MS = 600;
const MINUTE_MS = 60_000;

longTest('a large COPY over slow links finishes within two minutes', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [from, copying, ...others] = scenario.key();
  const to = scenario.keyLedBy(copying);
  const count = 30_000;
  for (let at = 0; at < count; at += MEMBERS.length) {
    await scenario.run(copying, 'sadd', from, ...MEMBERS.map((name) => `${at}${name}`));
  }
  await scenario.advance(DETECTION_MS);
  const copied = copy(scenario, copying, from, to);
  // The node finds itself slow and gives up its keys, so the copy runs again under another leader's locks.
  for (let passedMs = 0; passedMs < 2 * MINUTE_MS && copied.answer === undefined; passedMs += SLOW_MS) {
    for (const other of others) scenario.delay(copying, other, SLOW_MS);
    await scenario.advance(SLOW_MS);
  }
  t.is(copied.answer, 'done');
  t.is(await scenario.run(copying, 'scard', to), `:${count}`);
});

test.serial('a transaction that reports progress keeps its locks for minutes', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [key, , other] = scenario.key();
  const pending = scenario.transact(other, [key], async (within) => {
    for (let passedMs = 0; passedMs < 2 * MINUTE_MS && within.requireOwnBatch(); passedMs += SLOW_MS)
      await scenario.sleep(SLOW_MS);
    put(within, key, 'value');
  });
  await scenario.advance(2 * MINUTE_MS + DETECTION_MS);
  t.is(pending.answer, 'done');
});

longTest('a copied collection that was never read is visible to a leader that has just restarted', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [[from, copying], [to, leader]] = [scenario.key(), scenario.key()];
  await scenario.run(copying, 'sadd', from, ...MEMBERS);
  const copied = copy(scenario, copying, from, to);
  await scenario.until('the copy', () => copied.answer !== undefined);
  // Disable the warm-up, so that the first command arrives before the leader has read its store.
  const { start } = WarmUp.prototype;
  t.teardown(() => void Object.assign(WarmUp.prototype, { start }));
  WarmUp.prototype.start = () => undefined;
  leader.crash('process');
  leader.start();
  await scenario.until('all nodes see each other', () => scenario.small.cluster.isFullyConnected());
  await scenario.advance(DETECTION_MS);
  t.is(await scenario.run(leader, 'scard', to), `:${MEMBERS.length}`);
});

test.serial('a leader that missed all rows of a COPY fetches them on the first command', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, 3);
  const [[from], [to, leader, copying]] = [scenario.key(), scenario.key()];
  await scenario.run(copying, 'sadd', from, ...MEMBERS);
  const { node } = leader;
  if (node === undefined) return t.fail('the leader is not running');
  const { replica } = node;
  const { writeTogether } = replica;
  replica.writeTogether = (rows, ...rest) =>
    rows.addresses.every(isElement) ? STORED : writeTogether.call(replica, rows, ...rest);
  const copied = copy(scenario, copying, from, to);
  await scenario.until('the copy', () => copied.answer !== undefined);
  replica.writeTogether = writeTogether;
  t.is(rowsAt(leader, to, MEMBERS), 0);
  t.is(await scenario.run(leader, 'scard', to), `:${MEMBERS.length}`);
});
