/**
 * Reports down nodes that block rebalancing. This node cannot release a replication group until all its new owners hold
 * it.
 */

import type { Member } from '../../membership/membership.js';
import type { NodeId } from '../../ring/ring.js';
import type { HandoffNode } from '../handoff/handoff-node.js';
import { AWAITED_LOG_AFTER_MS, AWAITED_LOG_PERIOD_MS } from './limits.js';

/** A node that this one waits for. */
export interface Awaited {
  /** Wall-clock time at which the wait began. */
  readonly sinceMs: number;
  /** Ids of the replication groups that the node must take over. */
  readonly groups: ReadonlySet<number>;
}

interface Wait {
  readonly sinceMs: number;
  readonly sinceUs: number;
  loggedUs: number | undefined;
}

export class AwaitedNodes {
  readonly #node: Pick<HandoffNode, 'world' | 'peers'>;
  #groups: ReadonlyMap<NodeId, ReadonlySet<number>> = new Map();
  readonly #waits = new Map<NodeId, Wait>();

  constructor(node: Pick<HandoffNode, 'world' | 'peers'>) {
    this.#node = node;
  }

  /** Sets, for each node, the replication groups that it has yet to take over from this one. */
  plan(groups: ReadonlyMap<NodeId, ReadonlySet<number>>): void {
    this.#groups = groups;
  }

  /** Checks which awaited nodes are down, and logs a periodic warning for each. `nodes` lists all cluster members. */
  check(nodes: readonly Member[]): void {
    const { clock, log } = this.#node.world;
    const nowUs = clock.monotonicUs();
    for (const id of this.#waits.keys()) if (!this.#isAwaited(id)) this.#waits.delete(id);
    for (const [id, groups] of this.#groups) {
      if (!this.#isAwaited(id)) continue;
      const wait = this.#waits.get(id) ?? { sinceMs: clock.nowMs(), sinceUs: nowUs, loggedUs: undefined };
      this.#waits.set(id, wait);
      const waitedMs = Math.round((nowUs - wait.sinceUs) / 1000);
      const silentMs = wait.loggedUs === undefined ? undefined : (nowUs - wait.loggedUs) / 1000;
      if (waitedMs < AWAITED_LOG_AFTER_MS || (silentMs !== undefined && silentMs < AWAITED_LOG_PERIOD_MS)) continue;
      wait.loggedUs = nowUs;
      const member = nodes.find((node) => node.id === id);
      const at = member && `${member.host}:${member.peerPort}`;
      log.warn(
        { node: id, at, partitions: groups.size, waitedMs },
        'rebalancing is waiting for a node that is down: restart it, or remove it with CLUSTER FORGET',
      );
    }
  }

  all(): ReadonlyMap<NodeId, Awaited> {
    const all = new Map<NodeId, Awaited>();
    for (const [id, { sinceMs }] of this.#waits) {
      const groups = this.#groups.get(id);
      if (groups !== undefined) all.set(id, { sinceMs, groups });
    }
    return all;
  }

  #isAwaited(id: NodeId): boolean {
    return this.#groups.has(id) && this.#node.peers.get(id)?.reachable() !== true;
  }
}
