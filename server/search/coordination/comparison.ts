/** Compares what the replicas of a shard have reported. Pure functions. */

import { DEPTH_MAX, type Digest, type Range } from '../feed/version-table.js';
import type { ListedKey } from './messages.js';

/** A range whose digests differ. */
export interface Difference {
  readonly range: Range;
  /** The most entries that a replica has in it. */
  readonly count: number;
}

function isSame(a: Digest, b: Digest): boolean {
  return a.count === b.count && a.sum === b.sum;
}

/** Takes one digest for each replica. */
export function differenceOf(range: Range, digests: readonly Digest[]): Difference | undefined {
  if (digests.every((digest) => isSame(digest, digests[0]))) return undefined;
  return { range, count: Math.max(...digests.map(({ count }) => count)) };
}

export function isListed({ range, count }: Difference, entriesMax: number): boolean {
  return count <= entriesMax || range.depth === DEPTH_MAX;
}

/** The keys that some list lacks, or has with another version. */
export function differingKeys(lists: readonly (readonly ListedKey[])[]): string[] {
  const tallies = new Map<string, { readonly version: number; agreeing: number }>();
  for (const list of lists) {
    for (const { key, version } of list) {
      const tally = tallies.get(key);
      if (tally === undefined) tallies.set(key, { version, agreeing: 1 });
      else if (tally.version === version) tally.agreeing++;
    }
  }
  return [...tallies].flatMap(([key, { agreeing }]) => (agreeing < lists.length ? [key] : []));
}

/** The digests that the primaries of a shard have reported, and how many of them a search needs. */
export interface Poll<Node> {
  readonly digests: ReadonlyMap<Node, Digest>;
  readonly needed: number;
}

/**
 * The nodes that most often differ from a quorum that agrees. Writes in flight make every node differ now and then, so
 * only the worst count.
 */
export function laggardsOf<Node>(polls: readonly Poll<Node>[]): Set<Node> {
  const misses = new Map<Node, number>();
  for (const { digests, needed } of polls) {
    const all = [...digests.values()];
    const agreed = all.find((digest) => all.filter((other) => isSame(digest, other)).length >= needed);
    if (agreed === undefined) continue;
    for (const [node, digest] of digests) if (!isSame(digest, agreed)) misses.set(node, (misses.get(node) ?? 0) + 1);
  }
  const worst = Math.max(...misses.values());
  return new Set([...misses].flatMap(([node, count]) => (2 * count > worst ? [node] : [])));
}
