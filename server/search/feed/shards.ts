import type { Keyspaces } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { type QuorumClass, quorumClasses, quorumClassOf } from '../../../cluster/services/scan/scan-quorum.js';

/** Numbers the shards. A shard is the keys of one partition that have the same replicas and quorum. */
export class Shards {
  readonly classes: readonly QuorumClass[];
  readonly count: number;

  constructor(
    private readonly keyspaces: Keyspaces,
    readonly partitionCount: number,
  ) {
    this.classes = quorumClasses(keyspaces);
    this.count = this.classes.length * partitionCount;
  }

  at(classIndex: number, partition: Partition): number {
    return classIndex * this.partitionCount + partition;
  }

  of({ partition, key }: Pick<Address, 'partition' | 'key'>): number {
    return this.at(quorumClassOf(this.classes, this.keyspaces, key), partition);
  }

  partitionOf(shard: number): Partition {
    return (shard % this.partitionCount) as Partition;
  }

  /** An index into `classes`. */
  classOf(shard: number): number {
    return Math.floor(shard / this.partitionCount);
  }
}
