/**
 * A cluster is founded, or upgraded from protocol 15. Until all nodes speak the latest version, any node can go back.
 */
import test from 'ava';
import { DISK_FORMAT, STORAGE_KIND, storageKey } from '../../../cluster/storage/disk/layout.js';
import { VERSION_MAX, VERSION_MIN } from '../../../cluster/wire/versions.js';
import { add, type PendingRequest, Scenario } from '../fixtures/scenario.js';
import type { Machine } from '../world/machine.js';

const NODES = 3;
/** Longer than it takes to detect that a node is down, or back. */
const DETECTION_MS = 3_000;
const OLD = { protocolVersionMax: VERSION_MIN };

const rowName = (name: string): string => storageKey(STORAGE_KIND.meta, 0, 0, name).toString('latin1');
const formatOf = ({ disk }: Machine) => disk?.synced.get(rowName('format'))?.readUInt16LE(0);
const finalizedAt = ({ disk }: Machine) => disk?.synced.get(rowName('spoken'))?.readUInt16LE(0);

async function restart(scenario: Scenario, machine: Machine, protocolVersionMax: number): Promise<void> {
  machine.crash('process');
  machine.options = { ...machine.options, protocolVersionMax };
  machine.start();
  await scenario.advance(DETECTION_MS);
}

async function previousCluster(nodes = NODES): Promise<Scenario> {
  const scenario = await Scenario.begin(undefined, nodes, OLD);
  await scenario.advance(DETECTION_MS);
  return scenario;
}

/** Stops all nodes, and empties the disks of some. */
function empty({ machines }: Scenario, emptied: readonly Machine[]): void {
  for (const machine of machines) machine.crash('process');
  for (const machine of emptied) machine.replaceDisk(undefined);
}

test.serial('a new cluster finalizes the latest version once a majority of its founders has met', async (t) => {
  const scenario = await previousCluster(5);
  empty(scenario, scenario.machines);
  for (const [at, machine] of scenario.machines.entries()) {
    await restart(scenario, machine, VERSION_MAX);
    // A restart before the majority has met changes nothing.
    if (at === 0) await restart(scenario, machine, VERSION_MAX);
    t.deepEqual(
      scenario.machines.slice(0, at + 1).map(finalizedAt),
      Array(at + 1).fill(at < 2 ? undefined : VERSION_MAX),
    );
  }
});

test.serial('empty founders of an older cluster do not shut out a node that is down', async (t) => {
  const scenario = await previousCluster(5);
  const [upgraded, down, ...emptied] = scenario.machines;
  empty(scenario, emptied);
  for (const machine of [upgraded, ...emptied]) await restart(scenario, machine, VERSION_MAX);
  upgraded.crash('process');
  for (const machine of emptied) await restart(scenario, machine, VERSION_MAX);
  await restart(scenario, down, VERSION_MIN);
  t.deepEqual(scenario.machines.map(finalizedAt), Array(5).fill(VERSION_MIN));
  for (const machine of emptied) t.true(machine.node?.isReachable(down.id));
});

test.serial('an older cluster is upgraded with downtime, and serves before its last node is back', async (t) => {
  const scenario = await previousCluster();
  const [key, leader] = scenario.key();
  await scenario.run(leader, 'SET', key, 'x');
  await scenario.advance(DETECTION_MS);
  empty(scenario, []);
  for (const rows of scenario.machines.flatMap(({ disk }) => [disk?.rows, disk?.synced])) {
    rows?.set(rowName('format'), Buffer.of(8, 0)).set(rowName('spoken'), Buffer.of(11, 0));
    rows?.delete(rowName('histories'));
  }
  const [first, second, last] = scenario.machines;
  for (const machine of [first, second]) await restart(scenario, machine, VERSION_MAX);
  t.deepEqual(scenario.machines.map(formatOf), [DISK_FORMAT, DISK_FORMAT, 8]);
  t.is(await scenario.run(first, 'APPEND', key, 'y'), '2');
  await restart(scenario, last, VERSION_MAX);
  t.deepEqual(scenario.machines.map(finalizedAt), Array(NODES).fill(VERSION_MAX));
  t.deepEqual(await scenario.readEverywhere(key), Array(NODES).fill('xy'));
});

test.serial('a cluster of protocol 15 can go back until its last node speaks 16', async (t) => {
  const scenario = await previousCluster();
  const [first, second, last] = scenario.machines;
  const key = scenario.keyLedBy(first);
  let length = 0;
  for (const [restarted, version, finalized] of [
    [first, VERSION_MAX, VERSION_MIN],
    [second, VERSION_MAX, VERSION_MIN],
    [first, VERSION_MIN, VERSION_MIN],
    [last, VERSION_MAX, VERSION_MIN],
    [first, VERSION_MAX, VERSION_MAX],
  ] as const) {
    await restart(scenario, restarted, version);
    for (const machine of scenario.machines) {
      t.is(finalizedAt(machine), finalized);
      t.is(await scenario.run(machine, 'RPUSH', key, 'x'), `:${++length}`);
    }
  }
});

test.serial('once all nodes are upgraded, the previous version is refused', async (t) => {
  const scenario = await previousCluster();
  const [first, second, last] = scenario.machines;
  for (const machine of scenario.machines) await restart(scenario, machine, VERSION_MAX);
  last.crash('process');
  const { disk } = last;
  last.replaceDisk(undefined);
  await restart(scenario, last, VERSION_MIN);
  t.false(first.node?.isReachable(last.id));
  await restart(scenario, second, VERSION_MAX);
  t.false(second.node?.isReachable(last.id));
  // On an upgraded data directory the option has no effect.
  last.crash('process');
  last.replaceDisk(disk);
  await restart(scenario, last, VERSION_MIN);
  t.true(first.node?.isReachable(last.id));
});

test.serial('transfers apply atomically and once while the last old node dies and the upgrade ends', async (t) => {
  const scenario = await previousCluster();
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
  await scenario.advance(DETECTION_MS);
  t.deepEqual(scenario.machines.map(finalizedAt), Array(NODES).fill(VERSION_MAX));
  t.deepEqual(new Set(transfers.map(({ answer }) => answer)), new Set(['done']));
  t.deepEqual(await scenario.readEverywhere(from), Array(NODES).fill('-60'));
  t.deepEqual(await scenario.readEverywhere(to), Array(NODES).fill('60'));
});

test.serial('a node that cannot reach all others finalizes with the one that can', async (t) => {
  const scenario = await previousCluster();
  const [first, second, last] = scenario.machines;
  for (const machine of [first, second]) await restart(scenario, machine, VERSION_MAX);
  scenario.cut(second, last);
  await restart(scenario, last, VERSION_MAX);
  t.deepEqual(scenario.machines.map(finalizedAt), Array(NODES).fill(VERSION_MAX));
});
