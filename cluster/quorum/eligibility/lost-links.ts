/**
 * Handles the loss of the link to a node by asking the other peers whether they can reach it. If one can, it becomes
 * the relay (`relay.ts`). If none can, the node's leader eligibility is revoked. A few *investigators* do
 * this at once. The others ask only them at first, because all nodes lose their links to one that has died.
 */

import { withTimeout } from '../../background/deadline.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { canAcknowledge } from '../write-rule.js';
import { encodeReach } from './eligibility-message.js';
import { INVESTIGATORS, LINK_POLL_MS, REACH_MS_MAX } from './limits.js';

interface LinkDependencies {
  readonly world: Pick<World, 'timers'>;
  readonly self: NodeId;
  readonly others: { get(id: NodeId): Peer | undefined; values(): Iterable<Peer> };
  /** The fewest nodes with which any write, and any read, can succeed. */
  readonly writersMin: number;
  readonly readersMin: number;
}

interface Revoker {
  isEligible(id: NodeId): boolean;
  revoke(id: NodeId): void;
  relayFound(peer: Peer): void;
}

export class LostLinks {
  readonly #lost = new Set<NodeId>();
  /** Disconnected nodes for which the other peers have not yet reported whether they can still reach them. */
  readonly #unsure = new Set<NodeId>();
  /** The relay for each node whose link is lost. */
  readonly #via = new Map<NodeId, Peer>();
  #isStopped = false;

  constructor(
    private readonly deps: LinkDependencies,
    private readonly revoker: Revoker,
  ) {}

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * HOT PATH. Returns the relay for a node that is not directly reachable, or undefined if none exists or none is
   * needed.
   */
  via(id: NodeId): Peer | undefined {
    const via = this.#via.get(id);
    return via?.reachable() === true && this.deps.others.get(id)?.reachable() !== true ? via : undefined;
  }

  /** Whether the link was just lost, and the peers have not yet reported if they can reach the node. */
  isUnsure(id: NodeId): boolean {
    return this.#unsure.has(id) && this.revoker.isEligible(id);
  }

  /** Probes a disconnected peer through the other peers, until it reconnects or is ineligible. */
  async lost(peer: Peer): Promise<void> {
    const { id } = peer;
    if (this.#lost.has(id)) return;
    this.#lost.add(id);
    this.#unsure.add(id);
    const { others } = this.deps;
    const isOpen = (): boolean =>
      !peer.reachable() && others.get(id) === peer && this.revoker.isEligible(id) && !this.#isStopped;
    const investigators = isOpen() ? this.#investigatorsOf(id) : [];
    if (investigators.length > 0) {
      const responses = await Promise.all(investigators.map((other) => probeVia(other, id)));
      // They have lost the node too, so their revocation is about to arrive.
      if (responses.every((reaches) => reaches === false) && isOpen()) await this.#pause();
    }
    while (isOpen()) {
      const queried = [...others.values()].filter((other) => other.reachable());
      const responses = await Promise.all(queried.map((other) => probeVia(other, id)));
      this.#unsure.delete(id);
      if (peer.reachable()) break;
      const via = queried.find((_other, at) => responses[at] === true);
      const hadRelay = this.via(id) !== undefined;
      if (via === undefined) this.#via.delete(id);
      else this.#via.set(id, via);
      if (via !== undefined && !hadRelay) this.revoker.relayFound(peer);
      // Check the other links again. If they are gone too, this node is the isolated one.
      const reachable = [...others.values()].filter((other) => other.reachable());
      const areSure = reachable.every((other) => responses[queried.indexOf(other)] === false);
      if (areSure && this.#mayRevoke(reachable)) {
        this.revoker.revoke(id);
        break;
      }
      await this.#pause();
    }
    this.#lost.delete(id);
    this.#unsure.delete(id);
    this.#via.delete(id);
  }

  /** Whether that node responds to a probe within `REACH_MS_MAX`. */
  async reaches(id: NodeId): Promise<boolean> {
    const peer = this.deps.others.get(id);
    if (peer?.reachable() !== true) return false;
    const response = await withTimeout(
      this.deps.world.timers,
      REACH_MS_MAX,
      queryPeer(peer, QUERY_KIND.leaders, encodeReach(id)),
    );
    return typeof response !== 'string';
  }

  /** Zones are ignored, because a side with too few of them still needs leaders for its reads. */
  #mayRevoke(reachable: readonly Peer[]): boolean {
    const { others, readersMin, self, writersMin: w } = this.deps;
    const side = [{ id: self }, ...reachable];
    if (canAcknowledge(side, { w })) return true;
    // A node that is alone is probably the one that is cut off.
    if (side.length < Math.max(readersMin, 2)) return false;
    // Some reads run at the leader too, but a revocation would interrupt the other side's writes once it arrives.
    const absent = [...others.values()].filter((other) => !other.reachable());
    return !canAcknowledge(absent, { w });
  }

  /** The reachable nodes whose ids follow that of the lost one. Empty if this node is among them. */
  #investigatorsOf(lost: NodeId): Peer[] {
    const { others, self } = this.deps;
    const ids = [self, ...[...others.values()].flatMap((peer) => (peer.reachable() ? peer.id : []))].sort();
    const first = [...ids.filter((id) => id > lost), ...ids.filter((id) => id < lost)].slice(0, INVESTIGATORS);
    return first.includes(self) ? [] : first.flatMap((id) => others.get(id) ?? []);
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => void this.deps.world.timers.after(LINK_POLL_MS, resolve));
  }
}

/** Whether `other` can reach node `id`. Returns undefined if `other` does not respond. */
async function probeVia(other: Peer, id: NodeId): Promise<boolean | undefined> {
  const response = await queryPeer(other, QUERY_KIND.leaders, encodeReach(id));
  return typeof response === 'string' || response.length === 0 ? undefined : response[0] === 1;
}
