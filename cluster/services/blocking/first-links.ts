/** A joining node registers its blocked clients before the leaders have a link on which to wake them. */
import type { PeerSet } from '../../membership/peers.js';
import { sleep } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import { FIRST_LINK_MS_MAX, FIRST_LINK_POLL_MS } from './limits.js';

export class FirstLinks {
  /** The monotonic time until which each node's first link is awaited. 0 once it has connected. */
  readonly #untilUs = new Map<NodeId, number>();

  constructor(
    private readonly world: Pick<World, 'clock' | 'timers'>,
    peers: Pick<PeerSet, 'onAdded'>,
  ) {
    peers.onAdded((peer) => peer.onReachableChange((isReachable) => isReachable && this.#untilUs.set(peer.id, 0)));
  }

  /** Resolves once the node has been reachable, or `FIRST_LINK_MS_MAX` after the first call for it. */
  async wait(node: NodeId): Promise<void> {
    const { clock, timers } = this.world;
    if (!this.#untilUs.has(node)) this.#untilUs.set(node, clock.monotonicUs() + FIRST_LINK_MS_MAX * 1000);
    while (clock.monotonicUs() < (this.#untilUs.get(node) ?? 0)) await sleep(timers, FIRST_LINK_POLL_MS);
  }
}
