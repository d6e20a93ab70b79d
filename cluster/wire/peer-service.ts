/** The listening side: accepts links from other nodes, and passes their requests to the node. */

import { audit } from '../ports/log.js';
import type { Timer } from '../ports/timers.js';
import type { Link, LinkEvents, Listener, PeerAddress } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import { ExpectedStalls } from './expected-stalls.js';
import type { PeerIdentity } from './handshake.js';
import { InboundLink, type InboundOwner, type PeerRequests, TOO_MANY_HANDSHAKES } from './inbound-link.js';
import {
  busyTimeoutMs,
  SILENT_MAX_MS,
  SWEEP_PERIOD_MS,
  SWEEPS_PER_FULL_CHECK,
  UNAUTHENTICATED_LINKS_MAX,
} from './limits.js';
import { LINK_REFUSED, RateLimitedLog } from './rate-limited-log.js';
import type { WireOptions } from './wire-options.js';

export type { Inbound, PeerRequests } from './inbound-link.js';

export class PeerService implements InboundOwner {
  readonly #links = new Set<InboundLink>();
  /** Links whose handshake is not done. */
  readonly #unauthenticated = new Set<InboundLink>();
  /** One link for each other node. A newer one replaces an older one. */
  readonly #linkOf = new Map<NodeId, InboundLink>();
  readonly #limitedLog: RateLimitedLog;
  readonly #stalls = new ExpectedStalls();
  #busyMs = 0;
  #listener: Listener | undefined;
  #sweep: Timer | undefined;
  #sweptUs = 0;
  #sweeps = 0;
  #drained: (() => void) | undefined;

  constructor(
    private readonly world: World,
    private readonly options: WireOptions,
    private readonly requests: PeerRequests,
    /** Called when a peer authenticates, which shows that it is up. */
    private readonly connected: (node: NodeId) => void = () => undefined,
  ) {
    this.#limitedLog = new RateLimitedLog(world.clock, world.log);
  }

  /** Listens, and returns the port. Rejects with the transport's error if the address can't be used. */
  async listen(address: PeerAddress): Promise<number> {
    this.#listener = await this.world.transport.listen(address, (link) => this.#accept(link));
    this.#sweptUs = this.world.clock.monotonicUs();
    this.#sweep = this.world.timers.every(SWEEP_PERIOD_MS, () => this.#sweepLinks());
    return this.#listener.port;
  }

  /** Stops listening, closes all links and waits for their end. */
  async close(): Promise<void> {
    this.#listener?.close();
    this.#listener = undefined;
    this.#sweep?.stop();
    this.#sweep = undefined;
    for (const link of this.#links) link.close('stopping', 'the node is stopping');
    if (this.#links.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#drained = resolve;
    });
  }

  /** Closes the authenticated links. Their nodes dial again. */
  reconnect(text: string): void {
    for (const link of this.#linkOf.values()) link.close('replaced', text);
  }

  /** Closes the node's link if it has been silent for `ms`. Returns whether the node now has no link. */
  closeIfSilent(node: NodeId, ms: number): boolean {
    return this.#linkOf.get(node)?.closeIfSilent(this.world.clock.monotonicUs(), ms) ?? true;
  }

  /** See `LongWorkListener`. */
  expectWork(ms: number, isDone?: () => boolean): void {
    if (this.#sweep === undefined) return;
    this.#stalls.add(ms, isDone);
    if (ms > this.#busyMs) this.#reportBusy();
  }

  get hasLongCommand(): boolean {
    return this.#stalls.hasUnfinished;
  }

  #reportBusy(): void {
    const { longestMs } = this.#stalls;
    if (longestMs === this.#busyMs) return;
    this.#busyMs = longestMs;
    for (const link of this.#linkOf.values()) link.reportBusy(longestMs);
  }

  admits(newest: InboundLink): boolean {
    if (this.#unauthenticated.size <= UNAUTHENTICATED_LINKS_MAX) return true;
    const victim = chooseVictim(newest, [...this.#unauthenticated]);
    // Free the slot now, without waiting for the socket to close.
    this.#unauthenticated.delete(victim ?? newest);
    victim?.evict();
    return victim !== undefined;
  }

  hasStalled(nowUs: number, peerTimeoutMs: number, busyMs: number): boolean {
    const limitMs = busyTimeoutMs(Math.min(this.options.requestTimeoutMs, peerTimeoutMs), busyMs) + SWEEP_PERIOD_MS;
    return this.#sweep !== undefined && nowUs - this.#sweptUs >= limitMs * 1000;
  }

  authenticated(link: InboundLink, identity: PeerIdentity): void {
    const { nodeId: node, actor, version } = identity;
    this.#unauthenticated.delete(link);
    const older = this.#linkOf.get(node);
    this.#linkOf.set(node, link);
    older?.close('replaced', 'the node has opened a newer link');
    this.world.log.debug({ peer: link.remoteAddress, node, actor, version }, 'a peer has connected');
    link.reportBusy(this.#busyMs);
    this.connected(node);
  }

  closed(link: InboundLink, reason: string): void {
    this.#links.delete(link);
    this.#unauthenticated.delete(link);
    if (link.identity !== undefined && this.#linkOf.get(link.identity.nodeId) === link) {
      this.#linkOf.delete(link.identity.nodeId);
    }
    this.#report(link, reason);
    if (this.#links.size === 0) this.#drained?.();
  }

  /** Warns only about problems that will not resolve themselves. Reachability is logged by the dialling side. */
  #report(link: InboundLink, reason: string): void {
    const { identity, remoteAddress } = link;
    const node = identity?.nodeId ?? link.claimedId;
    const fields = { peer: remoteAddress, node, reason };
    const message = identity === undefined ? 'a link was refused' : 'the link from a peer is closed';
    if (!link.shouldWarn) this.world.log.debug(fields, message);
    else if (identity !== undefined) this.#limitedLog.warn(`${node} ${reason}`, fields, message);
    else {
      const host = hostOf(link);
      const audited = { ...audit(node, remoteAddress, LINK_REFUSED), reason };
      // Deduplicate this warning across hosts, since all nodes of a cluster may start at once.
      const subject = reason === TOO_MANY_HANDSHAKES ? reason : `${node} ${host} ${reason}`;
      this.#limitedLog.warn(subject, audited, message);
    }
  }

  #sweepLinks(): void {
    const nowUs = this.world.clock.monotonicUs();
    this.#sweeps += 1;
    const isFullSweep = this.#sweeps % SWEEPS_PER_FULL_CHECK === 0 || this.hasStalled(nowUs, SILENT_MAX_MS, 0);
    for (const link of isFullSweep ? this.#links : this.#unauthenticated) link.check(nowUs);
    this.#sweptUs = nowUs;
    this.#stalls.sweep();
    this.#reportBusy();
  }

  #accept(link: Link): LinkEvents {
    const inbound = new InboundLink(this.world, this.options, this.requests, this, link);
    this.#links.add(inbound);
    this.#unauthenticated.add(inbound);
    return inbound;
  }
}

/**
 * Chooses an unauthenticated link to evict in favour of `newest`, or undefined to reject `newest`. Prefers links that
 * have sent nothing, since a real node sends its id immediately. Otherwise the victim's host must have more links than
 * the new link's host. Picks the oldest link of the host with the most, so an attacker who fills every slot locks out
 * only nodes at the same address.
 */
function chooseVictim(newest: InboundLink, unauthenticated: readonly InboundLink[]): InboundLink | undefined {
  const others = unauthenticated.filter((link) => link !== newest);
  const silent = others.filter(({ hasSentFrame }) => !hasSentFrame);
  const candidates = silent.length > 0 ? silent : others;
  const counts = new Map<string, number>();
  for (const link of candidates) counts.set(hostOf(link), (counts.get(hostOf(link)) ?? 0) + 1);
  const maxCount = Math.max(...counts.values());
  if (silent.length === 0 && maxCount <= (counts.get(hostOf(newest)) ?? 0)) return undefined;
  return candidates.find((link) => counts.get(hostOf(link)) === maxCount);
}

/** Strips the port, which differs for each connection attempt. */
function hostOf({ remoteAddress }: InboundLink): string {
  return remoteAddress.slice(0, remoteAddress.lastIndexOf(':'));
}
