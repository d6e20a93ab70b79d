/** HOT PATH (`slotOf`, `leaderOf`). The reply to `DYNAMO ROUTES`, as a lookup table. */
import { Partitioner } from '../../../cluster/ring/partitioner.js';
import { type HashSlot, partitionOf } from '../../../cluster/ring/slots.js';

export interface NodeAddress {
  readonly id: string;
  readonly host: string;
  readonly port: number;
}

export interface ScriptTraits {
  readonly usesOnlyDeclaredKeys: boolean;
  readonly mayPublish: boolean;
}

export interface RoutesReply {
  /** The node that replies. */
  readonly id: string;
  /** The number given to `SELECT`, which `SWAPDB` does not change. */
  readonly db: number;
  readonly user: string;
  readonly protocol: number;
  /** Whether the connection's commands may be spread over several nodes. */
  readonly maySpread: boolean;
  readonly nodes: readonly NodeAddress[];
  readonly partitions: number;
  readonly patterns: readonly string[];
  /**
   * Longest prefix first; prefixes are latin1. `leaders` has an index into `nodes` per partition, or -1. It is empty if
   * the keys are not linearizable, because their commands are then ordered only within one connection.
   */
  readonly keyspaces: readonly { readonly prefix: string; readonly leaders: readonly number[] }[];
  /** By SHA-1, those of the requested scripts that the node knows. */
  readonly scripts: Readonly<Record<string, ScriptTraits | undefined>>;
}

export class Routes {
  /** Whether no key's commands must stay on the home connection because of its keyspace. */
  readonly areAllLinearizable: boolean;
  readonly #partitioner: Partitioner;
  readonly #keyspaces: readonly { readonly prefix: Buffer; readonly leaders: readonly number[] }[];

  constructor(readonly reply: RoutesReply) {
    this.areAllLinearizable = reply.keyspaces.every(({ leaders }) => leaders.length > 0);
    this.#partitioner = new Partitioner(reply.partitions);
    this.#partitioner.setPatterns(reply.patterns);
    this.#keyspaces = reply.keyspaces.map(({ prefix, leaders }) => ({
      prefix: Buffer.from(prefix, 'latin1'),
      leaders,
    }));
  }

  slotOf(key: Buffer): HashSlot {
    return this.#partitioner.slotOf(key);
  }

  /** Undefined if the key's commands must stay on the home connection. */
  leaderOf(key: Buffer, slot: HashSlot): NodeAddress | undefined {
    const { nodes, partitions } = this.reply;
    for (const { prefix, leaders } of this.#keyspaces) {
      if (prefix.length > 0 && prefix.compare(key, 0, Math.min(prefix.length, key.length)) !== 0) continue;
      return leaders.length === 0 ? undefined : nodes[leaders[partitionOf(slot, partitions)]];
    }
    return undefined;
  }
}

/** Returns undefined if the reply is not that of a Cartwheel node. */
export function parseRoutes(text: unknown): Routes | undefined {
  try {
    const reply: RoutesReply = JSON.parse(String(text));
    const hasAddresses = reply.nodes.every(({ host, port }) => typeof host === 'string' && Number.isInteger(port));
    return hasAddresses && typeof reply.id === 'string' && reply.scripts ? new Routes(reply) : undefined;
  } catch {
    return undefined;
  }
}
