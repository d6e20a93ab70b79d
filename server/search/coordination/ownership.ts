/** Decides for which shards this node may answer as a primary, and notices when it loses one during a search. */

import type { ClusterNode } from '../../../cluster/node.js';
import { roleAt } from '../../../cluster/placement/placement.js';
import type { Random } from '../../../cluster/ports/random.js';
import type { IndexDefinition } from '../definition/definition.js';
import type { Shards } from '../feed/shards.js';

type Node = Pick<ClusterNode, 'membership' | 'routes' | 'strict'>;

/** A number that another process is unlikely to draw. Never 0. */
export function randomId(random: Random): number {
  return random.bytes(6).readUIntLE(0, 6) + 1;
}

export function hasStrictKeys({ strict }: Pick<Node, 'strict'>, { prefixes }: IndexDefinition): boolean {
  return prefixes.some((prefix) => strict.overlaps(prefix));
}

export class Ownership {
  /** The shards that searches rely on under the current token. */
  readonly #promised = new Set<number>();
  #token: number | undefined;

  constructor(
    private readonly node: Node,
    private readonly shards: Shards,
    private readonly random: Random,
  ) {
    node.membership.onChange(() => {
      if ([...this.#promised].every((shard) => this.#holds(shard))) return;
      this.#promised.clear();
      this.#token = undefined;
    });
  }

  /** Whether this process has held all promised shards since it gave out the token. */
  isCurrent(token: number): boolean {
    return token === this.#token;
  }

  /** The shards for which this node may lack acknowledged writes, beyond what its quorum allows for. */
  lacking(definition: IndexDefinition, shards: readonly number[]): number[] {
    const isStrict = hasStrictKeys(this.node, definition);
    return shards.filter((shard) => !this.#holds(shard) || (isStrict && !this.#votes(shard)));
  }

  /** Returns a token that stays current while this node holds the shards. */
  promise(shards: readonly number[]): number {
    for (const shard of shards) this.#promised.add(shard);
    this.#token ??= randomId(this.random);
    return this.#token;
  }

  #holds(shard: number): boolean {
    const { partition, n } = this.#groupOf(shard);
    const placement = this.node.routes.placement(partition, n);
    return placement.isOwn && roleAt(placement, placement.ownPosition) !== 'receiver';
  }

  /** A strict write is acknowledged before it is applied, so only voters know of it. */
  #votes(shard: number): boolean {
    return (this.node.strict.voterState(this.#groupOf(shard)) ?? 'voter') === 'voter';
  }

  #groupOf(shard: number) {
    const { shards } = this;
    return { partition: shards.partitionOf(shard), n: shards.classes[shards.classOf(shard)].n };
  }
}
