/**
 * Numbers the shards of one index. A shard is its keys in one partition that have the same N. Nodes differ in their
 * keyspaces during a rolling restart, so the numbers depend only on how the keyspaces group the index's keys.
 */

import { createHash } from 'node:crypto';
import type { KeyspaceRow, Keyspaces } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { type QuorumClass, quorumClasses } from '../../../cluster/services/scan/scan-quorum.js';

export class Shards {
  /** One for each N. Only the keyspaces that overlap the index's prefixes count, so the others need no quorum. */
  readonly classes: readonly QuorumClass[];
  readonly count: number;
  /** Equal on two nodes if they give each key of the index the same shard and the same N. */
  readonly layout: number;

  constructor(
    private readonly keyspaces: Keyspaces,
    prefixes: readonly string[],
    readonly partitionCount: number,
  ) {
    const starts = startsOf(prefixes, keyspaces.rows());
    const rows = starts.map((prefix) => keyspaces.of(prefix));
    const ns = [...new Set(rows.map(({ n }) => n))];
    this.classes = ns.map((n) => strictestOf(rows.filter((row) => row.n === n)));
    this.count = ns.length * partitionCount;
    const borders = starts.flatMap((prefix, at) => {
      const outer = starts.findLastIndex((other, before) => before < at && prefix.startsWith(other));
      return outer >= 0 && rows[outer].n === rows[at].n ? [] : [prefix, rows[at].n];
    });
    this.layout = createHash('sha256').update(JSON.stringify(borders)).digest().readUInt32LE(0);
  }

  at(classIndex: number, partition: Partition): number {
    return classIndex * this.partitionCount + partition;
  }

  /** HOT PATH. Takes a key that the index covers. */
  of({ partition, key }: Pick<Address, 'partition' | 'key'>): number {
    if (this.classes.length === 1) return partition;
    const { n } = this.keyspaces.of(key);
    const classIndex = this.classes.findIndex((each) => each.n === n);
    return this.at(classIndex, partition);
  }

  partitionOf(shard: number): Partition {
    return (shard % this.partitionCount) as Partition;
  }

  classOf(shard: number): QuorumClass {
    return this.classes[Math.floor(shard / this.partitionCount)];
  }
}

/** An index's prefixes, and those of the keyspaces within them, in order. Its keys change their keyspace only there. */
function startsOf(prefixes: readonly string[], rows: readonly Pick<KeyspaceRow, 'prefix'>[]): string[] {
  const inner = rows.filter(({ prefix }) => prefixes.some((outer) => prefix.startsWith(outer)));
  return [...new Set([...prefixes, ...inner.map(({ prefix }) => prefix)])].sort();
}

/** A quorum that suffices for each of these keyspaces, which have the same N. */
function strictestOf(rows: readonly KeyspaceRow[]): QuorumClass {
  return quorumClasses({ rows: () => rows }).reduce((a, b) => ({
    n: a.n,
    sloppy: a.sloppy && b.sloppy,
    r: Math.max(a.r, b.r),
    freshWs: [...a.freshWs, ...b.freshWs],
  }));
}
