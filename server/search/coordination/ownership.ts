/** Decides for which shards this node may answer as a primary, and notices when it loses one during a search. */

import type { ClusterNode } from '../../../cluster/node.js';
import { roleAt } from '../../../cluster/placement/placement.js';
import type { Random } from '../../../cluster/ports/random.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import type { IndexDefinition } from '../definition/definition.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import type { Shards } from '../registry/shards.js';

type Node = Pick<ClusterNode, 'membership' | 'routes' | 'strict'>;

interface Group {
  readonly partition: Partition;
  readonly n: number;
}

/** A number that another process is unlikely to draw. Never 0. */
export function randomId(random: Random): number {
  return random.bytes(6).readUIntLE(0, 6) + 1;
}

export function hasStrictKeys({ strict }: Pick<Node, 'strict'>, { prefixes }: IndexDefinition): boolean {
  return prefixes.some((prefix) => strict.overlaps(prefix));
}

export class Ownership {
  /** The replication groups that searches rely on under the current token. */
  readonly #promised = new Map<number, Group>();
  #token: number | undefined;

  constructor(
    private readonly node: Node,
    private readonly random: Random,
  ) {
    node.membership.onChange(() => {
      if ([...this.#promised.values()].every((group) => this.#holds(group))) return;
      this.#promised.clear();
      this.#token = undefined;
    });
  }

  /** Whether this process has held all promised shards since it gave out the token. */
  isCurrent(token: number): boolean {
    return token === this.#token;
  }

  /** The shards for which this node may lack acknowledged writes, beyond what its quorum allows for. */
  lacking(index: RegisteredIndex, shards: readonly number[]): number[] {
    const isStrict = hasStrictKeys(this.node, index.definition);
    return shards.filter((shard) => {
      const group = groupOf(index.shards, shard);
      return !this.#holds(group) || (isStrict && !this.#votes(group));
    });
  }

  /** Returns a token that stays current while this node holds the shards. */
  promise(index: RegisteredIndex, shards: readonly number[]): number {
    for (const shard of shards) {
      const group = groupOf(index.shards, shard);
      this.#promised.set(group.n * index.shards.partitionCount + group.partition, group);
    }
    this.#token ??= randomId(this.random);
    return this.#token;
  }

  #holds({ partition, n }: Group): boolean {
    const placement = this.node.routes.placement(partition, n);
    return placement.isOwn && roleAt(placement, placement.ownPosition) !== 'receiver';
  }

  /** A strict write is acknowledged before it is applied, so only voters know of it. */
  #votes(group: Group): boolean {
    return (this.node.strict.voterState(group) ?? 'voter') === 'voter';
  }
}

function groupOf(shards: Shards, shard: number): Group {
  return { partition: shards.partitionOf(shard), n: shards.classOf(shard).n };
}
