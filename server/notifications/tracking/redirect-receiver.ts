/** Passes the invalidations of other nodes to this node's `REDIRECT` targets (`net/cluster-clients/README.md`). */
import type { PeerSet } from '../../../cluster/membership/peers.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { CLIENT_CALLS } from '../../net/cluster-clients/client-calls.js';
import { HEARTBEAT_MS, MISSED_HEARTBEATS_MAX } from '../../net/cluster-clients/limits.js';
import type { PeerClients } from '../../net/cluster-clients/peer-clients.js';
import type { ClientRegistry } from '../../net/connection/client-registry.js';
import { pushToTarget } from './invalidation.js';

interface Lease {
  readonly from: NodeId;
  readonly targets: Set<number>;
  readonly timer: Timer;
  /** Counting intervals instead of time keeps a stall of this node from ending the lease. */
  missedHeartbeats: number;
}

export class RedirectReceiver {
  /** By stream id. */
  readonly #leases = new Map<number, Lease>();

  constructor(
    private readonly timers: Timers,
    private readonly clients: Pick<ClientRegistry, 'byId'>,
    peerClients: Pick<PeerClients, 'on'>,
    peers: Pick<PeerSet, 'onAdded'>,
  ) {
    peerClients.on(CLIENT_CALLS.invalidate, ({ stream, isFirst, byTarget }, from) => {
      if (!isFirst && !this.#leases.has(stream)) return undefined;
      const lease = this.#leases.get(stream) ?? this.#grant(stream, from);
      lease.missedHeartbeats = 0;
      for (const [id, invalidations] of byTarget) {
        const target = clients.byId(id);
        if (target === undefined) {
          lease.targets.delete(id);
          continue;
        }
        lease.targets.add(id);
        for (const names of invalidations) pushToTarget(target, names);
      }
      return [...byTarget.keys()].filter((id) => !lease.targets.has(id));
    });
    peers.onAdded((peer) =>
      peer.onReachableChange((isReachable) => {
        if (isReachable) return;
        for (const [stream, lease] of this.#leases) if (lease.from === peer.id) this.#end(stream, lease);
      }),
    );
  }

  close(): void {
    for (const [stream, lease] of this.#leases) this.#end(stream, lease);
  }

  #grant(stream: number, from: NodeId): Lease {
    const timer = this.timers.every(HEARTBEAT_MS, () => {
      if (++lease.missedHeartbeats >= MISSED_HEARTBEATS_MAX) this.#end(stream, lease);
    });
    const lease: Lease = { from, targets: new Set(), timer, missedHeartbeats: 0 };
    this.#leases.set(stream, lease);
    return lease;
  }

  #end(stream: number, { targets, timer }: Lease): void {
    timer.stop();
    this.#leases.delete(stream);
    for (const id of targets) {
      const target = this.clients.byId(id);
      if (target === undefined) continue;
      pushToTarget(target, undefined);
      target.closeAfterReplies();
    }
  }
}
