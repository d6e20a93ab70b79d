import type { ClusterNode } from '../../../cluster/node.js';
import type { ClientRegistry } from '../../net/connection/client-registry.js';

/** Fewer clients are surveyed for each request, so that the totals are exact. */
const CLIENTS_MIN = 256;
/** A survey then serves for this long per client, which limits it to about a hundredth of the node's time. */
const REUSED_US_PER_CLIENT = 20;

class ClientTotals {
  largestInputBytes = 0;
  largestOutputBytes = 0;
  bufferedBytes = 0;
  held = 0;
  blocked = 0;
  blockedWithTimeout = 0;
  subscribed = 0;
  watching = 0;
  watchedKeys = 0;
  secure = 0;

  constructor(readonly blockingKeys: { readonly all: number; readonly ofGroups: number }) {}
}

/**
 * Totals over this node's clients. Libraries send `INFO` on each new connection, so a survey for each would make a wave
 * of connections quadratic.
 */
export class ClientSurvey {
  #totals: ClientTotals | undefined;
  #untilUs = 0;

  constructor(
    private readonly node: Pick<ClusterNode, 'clock' | 'blockedClients'>,
    private readonly clients: ClientRegistry,
  ) {}

  totals(): Readonly<ClientTotals> {
    const nowUs = this.node.clock.monotonicUs();
    const { count } = this.clients;
    if (this.#totals !== undefined && count >= CLIENTS_MIN && nowUs < this.#untilUs) return this.#totals;
    this.#totals = this.#survey();
    this.#untilUs = count < CLIENTS_MIN ? 0 : nowUs + count * REUSED_US_PER_CLIENT;
    return this.#totals;
  }

  #survey(): ClientTotals {
    const totals = new ClientTotals(this.node.blockedClients.keyCounts());
    for (const { requestBytes, queuedBytes, isHeld, block, subscriptions, watched, isSecure } of this.clients) {
      totals.largestInputBytes = Math.max(totals.largestInputBytes, requestBytes);
      totals.largestOutputBytes = Math.max(totals.largestOutputBytes, queuedBytes);
      totals.bufferedBytes += requestBytes + queuedBytes;
      if (isHeld) totals.held++;
      if (block !== undefined) totals.blocked++;
      if (block?.hasTimeout === true) totals.blockedWithTimeout++;
      if (subscriptions !== undefined) totals.subscribed++;
      if (watched.keys.length > 0) totals.watching++;
      totals.watchedKeys += watched.keys.length;
      if (isSecure) totals.secure++;
    }
    return totals;
  }
}
