/** A cluster is upgraded from protocol 11 and disk format 8. Until all nodes speak the latest version, any node can go back. */
import test from 'ava';
import { DISK_FORMAT, STORAGE_KIND, storageKey } from '../../cluster/storage/disk/layout.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import { LARGE } from '../../cluster/versioning/kinds.js';
import { decodeHeader } from '../../cluster/versioning/large-collection.js';
import { VERSION_BATCHES, VERSION_MAX, VERSION_MIN, VERSION_RECORDS } from '../../cluster/wire/versions.js';
import type { Machine } from './machine.js';
import { add, type PendingRequest, Scenario } from './scenario.js';
import { TEST_TIMEOUT_MS } from './test-timeout.js';

const NODES = 3;
const ONE_ROW_ELEMENTS_MAX = 4;
const PREVIOUS_VERSION = VERSION_MIN;
const PREVIOUS_FORMAT = 8;
/** Longer than it takes to detect that a node is down, or back. */
const DETECTION_MS = 3_000;
const FORMAT_ROW = storageKey(STORAGE_KIND.meta, 0, 0, 'format').toString('latin1');
const SPOKEN_ROW = storageKey(STORAGE_KIND.meta, 0, 0, 'spoken').toString('latin1');

function formatOf({ disk }: Machine): number | undefined {
  return disk?.synced.get(FORMAT_ROW)?.readUInt16LE(0);
}

function usePreviousFormat({ disk }: Machine): void {
  for (const rows of [disk?.rows, disk?.synced]) {
    rows?.set(FORMAT_ROW, Buffer.from([PREVIOUS_FORMAT, 0]));
    rows?.delete(SPOKEN_ROW);
  }
}

async function restart(scenario: Scenario, machine: Machine, protocolVersionMax: number): Promise<void> {
  machine.crash('process');
  machine.options = { ...machine.options, protocolVersionMax };
  machine.start();
  await scenario.advance(DETECTION_MS);
}

/** A cluster with one key, whose nodes have the previous protocol version and disk format. */
async function previousCluster(): Promise<{ scenario: Scenario; key: string }> {
  const options = { protocolVersionMax: PREVIOUS_VERSION, smallElementsMax: ONE_ROW_ELEMENTS_MAX };
  const scenario = await Scenario.begin(undefined, NODES, options);
  for (const machine of scenario.machines) {
    machine.crash('process');
    usePreviousFormat(machine);
    machine.start();
  }
  await scenario.advance(DETECTION_MS);
  const [key, leader] = scenario.key();
  const set = scenario.set(leader, key, 'x');
  await scenario.until('SET', () => set.answer !== undefined);
  return { scenario, key };
}

/** Adds fields to a new hash, one at a time, until it has outgrown one row. Returns its key. */
async function growHash(scenario: Scenario, leader: Machine): Promise<string> {
  const key = scenario.keyLedBy(leader);
  for (let field = 0; field <= ONE_ROW_ELEMENTS_MAX; field++) await scenario.run(leader, 'HSET', key, `f${field}`, 'v');
  await scenario.advance(DETECTION_MS);
  return key;
}

/** For each replica, whether the header of the collection has the second clock of format 9. */
function haveSecondClock(scenario: Scenario, key: string): boolean[] {
  return scenario.machines.map((machine) => {
    const record = scenario.small.cluster.recordInMemory(machine, key);
    const header = record ? decodeObject(record).siblings.find(({ kind }) => kind === LARGE) : undefined;
    if (header === undefined) throw new Error(`${machine.host} has no header of ${key}`);
    return decodeHeader(header.value).grownFrom.size > 0;
  });
}

test.serial('data directories keep their format until all nodes have met, and the data stays', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin(undefined, NODES);
  const [key, leader] = scenario.key();
  const set = scenario.set(leader, key, 'x');
  await scenario.until('SET', () => set.answer !== undefined);
  await scenario.advance(DETECTION_MS);
  for (const machine of scenario.machines) machine.crash('process');
  for (const machine of scenario.machines) usePreviousFormat(machine);
  const [first, second, last] = scenario.machines;
  first.start();
  second.start();
  await scenario.advance(DETECTION_MS);
  t.deepEqual(scenario.machines.map(formatOf), [PREVIOUS_FORMAT, PREVIOUS_FORMAT, PREVIOUS_FORMAT]);
  t.deepEqual(await scenario.read(first, key), ['x']);
  last.start();
  await scenario.advance(DETECTION_MS);
  t.deepEqual(scenario.machines.map(formatOf), [DISK_FORMAT, DISK_FORMAT, DISK_FORMAT]);
  for (const machine of scenario.machines) t.deepEqual(await scenario.read(machine, key), ['x']);
});

test.serial('while one node speaks the previous version, the format stays and any node can go back', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, key } = await previousCluster();
  const [first, second] = scenario.machines;
  await restart(scenario, first, VERSION_MAX);
  await restart(scenario, second, VERSION_MAX);
  t.deepEqual(scenario.machines.map(formatOf), [PREVIOUS_FORMAT, PREVIOUS_FORMAT, PREVIOUS_FORMAT]);
  await restart(scenario, first, PREVIOUS_VERSION);
  second.crash('process');
  second.replaceDisk(undefined);
  second.options = { ...second.options, protocolVersionMax: PREVIOUS_VERSION };
  second.start();
  await scenario.advance(DETECTION_MS);
  for (const machine of scenario.machines) {
    t.deepEqual(await scenario.read(machine, key), ['x']);
    for (const { id } of scenario.machines) t.true(machine.node?.isReachable(id));
  }
});

test.serial('once all nodes are upgraded, the format is the latest and the previous version is refused', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, key } = await previousCluster();
  const [first, second, last] = scenario.machines;
  for (const machine of scenario.machines) await restart(scenario, machine, VERSION_MAX);
  t.deepEqual(scenario.machines.map(formatOf), [DISK_FORMAT, DISK_FORMAT, DISK_FORMAT]);
  last.crash('process');
  const { disk } = last;
  last.replaceDisk(undefined);
  last.options = { ...last.options, protocolVersionMax: PREVIOUS_VERSION };
  last.start();
  await scenario.advance(DETECTION_MS);
  t.false(first.node?.isReachable(last.id));
  // The end of the upgrade survives a restart.
  await restart(scenario, second, VERSION_MAX);
  t.false(second.node?.isReachable(last.id));
  t.deepEqual(await scenario.read(first, key), ['x']);
  // On an upgraded data directory the option has no effect.
  last.crash('process');
  last.replaceDisk(disk);
  last.start();
  await scenario.advance(DETECTION_MS);
  t.true(first.node?.isReachable(last.id));
});

test.serial('nodes finalize protocol 13 while one of them speaks no later version', async (t) => {
  const { scenario } = await previousCluster();
  const [old, ...upgraded] = scenario.machines;
  for (const machine of upgraded) await restart(scenario, machine, VERSION_MAX);
  await restart(scenario, old, VERSION_BATCHES);
  t.deepEqual(scenario.machines.map(formatOf), [9, 9, 9]);
  t.deepEqual(haveSecondClock(scenario, await growHash(scenario, upgraded[0])), [true, true, true]);
  await restart(scenario, old, VERSION_MAX);
  t.deepEqual(scenario.machines.map(formatOf), Array(NODES).fill(DISK_FORMAT));
});

test.serial('a cluster of protocol 15 can go back until its last node speaks 16', async (t) => {
  const scenario = await Scenario.begin(undefined, NODES, { protocolVersionMax: VERSION_RECORDS });
  const [first, second, last] = scenario.machines;
  const key = scenario.keyLedBy(first);
  let length = 0;
  for (const [restarted, version, finalized] of [
    [first, VERSION_MAX, VERSION_RECORDS],
    [second, VERSION_MAX, VERSION_RECORDS],
    [first, VERSION_RECORDS, VERSION_RECORDS],
    [last, VERSION_MAX, VERSION_RECORDS],
    [first, VERSION_MAX, VERSION_MAX],
  ] as const) {
    await restart(scenario, restarted, version);
    for (const machine of scenario.machines) {
      t.is(machine.disk?.synced.get(SPOKEN_ROW)?.readUInt16LE(0), finalized);
      t.is(await scenario.run(machine, 'RPUSH', key, 'x'), `:${++length}`);
    }
  }
});

test.serial('a directory from before the upgrade gets the latest format even while a node is down', async (t) => {
  const scenario = await Scenario.begin(undefined, NODES);
  const [restored, down] = scenario.machines;
  for (const machine of [restored, down]) machine.crash('process');
  usePreviousFormat(restored);
  await restart(scenario, restored, VERSION_MAX);
  t.is(formatOf(restored), DISK_FORMAT);
});

test.serial('a collection that grows gets the second clock in its header only after the upgrade', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario } = await previousCluster();
  const [first, second, last] = scenario.machines;
  await restart(scenario, first, VERSION_MAX);
  await restart(scenario, second, VERSION_MAX);
  const before = await growHash(scenario, first);
  t.deepEqual(haveSecondClock(scenario, before), [false, false, false]);
  await restart(scenario, last, VERSION_MAX);
  const after = await growHash(scenario, first);
  t.deepEqual(haveSecondClock(scenario, after), [true, true, true]);
  for (const key of [before, after]) {
    for (const machine of scenario.machines)
      t.is(await scenario.run(machine, 'HLEN', key), `:${ONE_ROW_ELEMENTS_MAX + 1}`);
  }
});

test.serial('transfers apply atomically and once while the last old node dies and the upgrade ends', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario } = await previousCluster();
  const [old, ...upgraded] = scenario.machines;
  for (const machine of upgraded) await restart(scenario, machine, VERSION_MAX);
  const [from, to] = [scenario.keyLedBy(old), scenario.keyLedBy(upgraded[0])];
  const transfers: PendingRequest<string>[] = [];
  for (let step = 0; step < 60; step++) {
    const transfer = scenario.transact(upgraded[step % 2], [from, to], async (within) => {
      add(within, from, -1);
      add(within, to, 1);
    });
    transfers.push(transfer);
    await scenario.advance(2);
    if (step !== 5) continue;
    old.crash('process');
    old.options = { ...old.options, protocolVersionMax: VERSION_MAX };
    old.start();
  }
  t.deepEqual(scenario.machines.map(formatOf), Array(NODES).fill(DISK_FORMAT));
  await scenario.advance(DETECTION_MS);
  t.deepEqual(new Set(transfers.map(({ answer }) => answer)), new Set(['done']));
  t.deepEqual(await scenario.readEverywhere(from), Array(NODES).fill('-60'));
  t.deepEqual(await scenario.readEverywhere(to), Array(NODES).fill('60'));
});
