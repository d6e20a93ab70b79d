/**
 * Nodes write to keys, lose them to a joining node, and later write to them again: as fallbacks while no primary is
 * reachable, or as primaries after the partition has moved back. In between they store nothing for the key. A fallback
 * writes without the earlier version, so a dot from its old actor id would falsely cover the first write, and merges
 * would drop that write (riak_kv#679). A returning primary is safe because it receives the first write before it
 * serves.
 */

import { ScriptedCluster } from '../fixtures/scripted-cluster.js';
import type { Machine, Tampering } from '../world/machine.js';

const NODES = 5;
const KEYS = 32;

/** A former primary of the key. */
interface Displaced {
  readonly key: string;
  readonly machine: Machine;
}

export interface DisplacedResult {
  /** Number of puts made by former primaries. */
  readonly again: number;
  /** Acknowledged writes that no node holds. */
  readonly lost: readonly string[];
}

/** Makes former primaries write to their old keys as fallbacks, while partitioned from all current primaries. */
export async function putAsFallback(tampering: Tampering): Promise<DisplacedResult> {
  const staged = await ScriptedCluster.begin({ nodes: NODES, keys: KEYS, sloppy: true, tampering });
  const displaced = (await moveAway(staged)).filter((each) => isFirstFallback(staged, each));
  for (const { key, machine } of displaced) {
    const primaries = primariesOf(staged, key);
    const others = staged.cluster.machines.filter((each) => !primaries.includes(each));
    await staged.cut(others, primaries);
    await staged.put(machine, key);
    await staged.heal();
  }
  await staged.settle();
  return { again: displaced.length, lost: staged.lost() };
}

/** Makes the joiner leave again. Each former primary coordinates a put as soon as it gets its key back. */
export async function putAsPrimary(tampering: Tampering): Promise<DisplacedResult> {
  const staged = await ScriptedCluster.begin({ nodes: NODES, keys: KEYS, sloppy: true, tampering });
  const displaced = await moveAway(staged);
  const joiner = staged.cluster.machines.at(-1);
  if (joiner === undefined) throw new Error('no node has joined');
  staged.leave(joiner);
  const left = new Set(displaced);
  while (left.size > 0) {
    await staged.until('a partition to come back', () => [...left].some((each) => isPrimary(staged, each)));
    for (const each of [...left].filter((one) => isPrimary(staged, one))) {
      left.delete(each);
      await staged.put(each.machine, each.key);
    }
  }
  await staged.until(`${joiner.host} to go`, () => joiner.status === 'out');
  await staged.settle();
  return { again: displaced.length, lost: staged.lost() };
}

/** Writes every key through each of its primaries, then adds a node. Returns the primaries that it displaced. */
async function moveAway(staged: ScriptedCluster): Promise<Displaced[]> {
  const before = new Map(staged.keys.map((key) => [key, primariesOf(staged, key)]));
  for (const [key, primaries] of before) for (const machine of primaries) await staged.put(machine, key);
  await staged.join();
  await staged.settle();
  return [...before].flatMap(([key, primaries]) => {
    const now = primariesOf(staged, key);
    return primaries.filter((machine) => !now.includes(machine)).map((machine) => ({ key, machine }));
  });
}

function primariesOf(staged: ScriptedCluster, key: string): readonly Machine[] {
  return staged.cluster.primariesOf(key, staged.row.n);
}

/** Whether the machine is the first fallback in the key's preference list. */
function isFirstFallback(staged: ScriptedCluster, { key, machine }: Displaced): boolean {
  const placement = machine.node?.routes.placement(staged.cluster.partitionOf(key), staged.row.n);
  return placement?.targets[placement.n]?.id === machine.id;
}

function isPrimary(staged: ScriptedCluster, { key, machine }: Displaced): boolean {
  return machine.node?.routes.placement(staged.cluster.partitionOf(key), staged.row.n).isPrimary === true;
}
