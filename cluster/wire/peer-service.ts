/** The listening side: accepts links from other nodes, and passes their requests to the node. */
import { audit } from '../ports/log.js';
import type { Timer } from '../ports/timers.js';
import type { Link, LinkEvents, Listener, PeerAddress } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import type { PeerIdentity } from './handshake.js';
import { InboundLink, type InboundOwner, type PeerRequests, TOO_MANY_HANDSHAKES } from './inbound-link.js';
import { SILENT_MAX_MS, SWEEP_PERIOD_MS, SWEEPS_A_LOOK, UNAUTHENTICATED_LINKS_MAX } from './limits.js';
import { LINK_REFUSED, QuietLog } from './quiet-log.js';
import type { WireOptions } from './wire-options.js';

export type { Inbound, PeerRequests } from './inbound-link.js';

export class PeerService implements InboundOwner {
  private readonly links = new Set<InboundLink>();
  /** Links whose handshake is not done. */
  private readonly strangers = new Set<InboundLink>();
  /** One link for each other node. A newer one replaces an older one. */
  private readonly linkOf = new Map<NodeId, InboundLink>();
  private readonly quietLog: QuietLog;
  private listener: Listener | undefined;
  private sweep: Timer | undefined;
  private sweptUs = 0;
  private sweeps = 0;
  private drained: (() => void) | undefined;

  constructor(
    private readonly world: World,
    private readonly options: WireOptions,
    private readonly requests: PeerRequests,
    /** Called for each link whose node has proved its id. That node is up. */
    private readonly connected: (node: NodeId) => void = () => undefined,
  ) {
    this.quietLog = new QuietLog(world.clock, world.log);
  }

  /** Listens, and returns the port. Rejects with the transport's error if the address can't be used. */
  async listen(address: PeerAddress): Promise<number> {
    this.listener = await this.world.transport.listen(address, (link) => this.accept(link));
    this.sweptUs = this.world.clock.monotonicUs();
    this.sweep = this.world.timers.every(SWEEP_PERIOD_MS, () => this.sweepLinks());
    return this.listener.port;
  }

  /** Stops listening, closes all links and waits for their end. */
  async close(): Promise<void> {
    this.listener?.close();
    this.listener = undefined;
    this.sweep?.stop();
    this.sweep = undefined;
    for (const link of this.links) link.close('stopping', 'the node stops');
    if (this.links.size === 0) return;
    await new Promise<void>((resolve) => {
      this.drained = resolve;
    });
  }

  /** Called by links. */
  admits(newest: InboundLink): boolean {
    if (this.strangers.size <= UNAUTHENTICATED_LINKS_MAX) return true;
    const victim = placeFor(newest, [...this.strangers]);
    // Its place is free at once, not only when the socket is closed.
    this.strangers.delete(victim ?? newest);
    victim?.makeRoom();
    return victim !== undefined;
  }

  /** Called by links. */
  stoodStill(nowUs: number, waitsMs: number): boolean {
    const limitMs = Math.min(this.options.requestTimeoutMs, waitsMs) + SWEEP_PERIOD_MS;
    return this.sweep !== undefined && nowUs - this.sweptUs >= limitMs * 1000;
  }

  /** Called by links. */
  authenticated(link: InboundLink, identity: PeerIdentity): void {
    const { nodeId: node, actor, version } = identity;
    this.strangers.delete(link);
    const older = this.linkOf.get(node);
    this.linkOf.set(node, link);
    older?.close('replaced', 'the node has opened a newer link');
    this.world.log.debug({ peer: link.remoteAddress, node, actor, version }, 'a peer has connected');
    this.connected(node);
  }

  /** Called by links. */
  closed(link: InboundLink, reason: string): void {
    this.links.delete(link);
    this.strangers.delete(link);
    if (link.identity !== undefined && this.linkOf.get(link.identity.nodeId) === link) {
      this.linkOf.delete(link.identity.nodeId);
    }
    this.report(link, reason);
    if (this.links.size === 0) this.drained?.();
  }

  /** Logs only what will not pass by itself. The dialling side logs whether a peer can be reached. */
  private report(link: InboundLink, reason: string): void {
    const { identity, remoteAddress } = link;
    const node = identity?.nodeId ?? link.claimedId;
    const fields = { peer: remoteAddress, node, reason };
    const message = identity === undefined ? 'a link was refused' : 'the link from a peer is closed';
    if (!link.remarkable) this.world.log.debug(fields, message);
    else if (identity !== undefined) this.quietLog.warn(`${node} ${reason}`, fields, message);
    else {
      const host = hostOf(link);
      const audited = { ...audit(node, remoteAddress, LINK_REFUSED), reason };
      // All nodes of a cluster may start at the same time, each on its own host.
      const subject = reason === TOO_MANY_HANDSHAKES ? reason : `${node} ${host} ${reason}`;
      this.quietLog.warn(subject, audited, message);
    }
  }

  private sweepLinks(): void {
    const nowUs = this.world.clock.monotonicUs();
    this.sweeps += 1;
    const isWhole = this.sweeps % SWEEPS_A_LOOK === 0 || this.stoodStill(nowUs, SILENT_MAX_MS);
    for (const link of isWhole ? this.links : this.strangers) link.check(nowUs);
    this.sweptUs = nowUs;
  }

  private accept(link: Link): LinkEvents {
    const inbound = new InboundLink(this.world, this.options, this.requests, this, link);
    this.links.add(inbound);
    this.strangers.add(inbound);
    return inbound;
  }
}

/**
 * Chooses the stranger that is closed to make room for the newest. Undefined: none. First choice is one that has sent
 * nothing, because a node sends its id with its first bytes. If all have spoken, it is one from an address with more
 * links than that of the newest; of several, the oldest from the address with the most links. So an attacker who takes
 * all places keeps out only nodes at its own address.
 */
function placeFor(newest: InboundLink, strangers: readonly InboundLink[]): InboundLink | undefined {
  const others = strangers.filter((link) => link !== newest);
  const silent = others.filter(({ hasSpoken }) => !hasSpoken);
  const candidates = silent.length > 0 ? silent : others;
  const counts = new Map<string, number>();
  for (const link of candidates) counts.set(hostOf(link), (counts.get(hostOf(link)) ?? 0) + 1);
  const most = Math.max(...counts.values());
  if (silent.length === 0 && most <= (counts.get(hostOf(newest)) ?? 0)) return undefined;
  return candidates.find((link) => counts.get(hostOf(link)) === most);
}

/** Without the port, because each attempt comes from another one. */
function hostOf({ remoteAddress }: InboundLink): string {
  return remoteAddress.slice(0, remoteAddress.lastIndexOf(':'));
}
