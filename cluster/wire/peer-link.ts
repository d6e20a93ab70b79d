/**
 * The link to one node: dials it, dials again when it is lost, and reports whether the node is reachable. `Peer` adds
 * the requests. It is a subclass, so that a request finds the connection without an indirection.
 */

import { audit } from '../ports/log.js';
import type { PeerAddress } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import { incarnationOf } from '../versioning/actor.js';
import type { PeerIdentity } from './handshake.js';
import { RECONNECT_DELAY_MAX_MS } from './limits.js';
import type { LinkMonitor, MonitoredLink } from './link-monitor.js';
import { type ConnectionOwner, PeerConnection } from './peer-connection.js';
import { LINK_REFUSED } from './rate-limited-log.js';
import { type PeerView, Reachability } from './reachability.js';
import { Redial } from './redial.js';
import type { WireOptions } from './wire-options.js';

export abstract class PeerLink implements ConnectionOwner, MonitoredLink {
  /** Managed by `LinkMonitor`. */
  active = false;
  /** Whether the last dial reached a different node at this address. */
  reachedWrongNode = false;
  /**
   * Whether the latest established link was reset, which suggests a crash rather than a stall or a network partition.
   */
  wasReset = false;
  /** Whether the latest established link leads to another process than the one before. */
  hasRestarted = false;
  #connection: PeerConnection | undefined;
  /** The connection, from the end of its handshake until it is lost. */
  protected ready: PeerConnection | undefined;
  #identity: PeerIdentity | undefined;
  readonly #reachability: Reachability;
  readonly #reachableCallbacks: ((reachable: boolean) => void)[] = [];
  readonly #probationCallbacks: (() => void)[] = [];
  #started = false;
  readonly #redial: Redial;
  #readyUs = 0;
  /** When the last bytes arrived on a lost link. */
  #lastReceivedUs: number | undefined;
  #loggedMismatch = '';

  constructor(
    protected readonly world: World,
    protected readonly options: WireOptions,
    readonly id: NodeId,
    readonly address: PeerAddress,
    /** Shared by all peers of a node. */
    protected readonly monitor: LinkMonitor,
  ) {
    this.#reachability = new Reachability(world.clock);
    this.#redial = new Redial(world, () => this.#dial());
  }

  abstract outstanding(): number;
  abstract replied(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined;
  abstract check(nowUs: number): boolean;
  /** Forgets the requests of a lost link, and returns a function that fails them. */
  protected abstract detachRequests(): () => void;

  /**
   * Whether the peer counts as reachable (see `Reachability`). Requests can also be sent while its link is on
   * probation.
   */
  reachable(): boolean {
    return this.#reachability.reachable && this.ready?.ready === true;
  }

  /** Returns the peer's reachability, with its start time and reason. */
  view(): PeerView {
    return this.#reachability;
  }

  /**
   * Returns the time since data last arrived on an authenticated link, or undefined if none has since this node
   * started.
   */
  silenceMs(): number | undefined {
    const receivedUs = this.ready?.receivedUs ?? this.#lastReceivedUs;
    return receivedUs === undefined ? undefined : Math.round((this.world.clock.monotonicUs() - receivedUs) / 1000);
  }

  /** The peer's actor from the latest handshake, or undefined before the first. */
  actor(): PeerIdentity['actor'] | undefined {
    return this.#identity?.actor;
  }

  /** The protocol version from the latest handshake, or undefined before the first. */
  version(): number | undefined {
    return this.#identity?.version;
  }

  /** The lowest version that the peer accepted at the latest handshake, or undefined before the first. */
  versionMin(): number | undefined {
    return this.#identity?.versionMin;
  }

  /** Calls `callback` at each change of `reachable()`, before the requests on a lost link fail. */
  onReachableChange(callback: (reachable: boolean) => void): void {
    this.#reachableCallbacks.push(callback);
  }

  isOnProbation(): boolean {
    return this.#reachability.onProbation;
  }

  /**
   * Calls `callback` when a link is established on probation. It can carry requests, but the peer does not count as
   * reachable yet.
   */
  onProbation(callback: () => void): void {
    this.#probationCallbacks.push(callback);
  }

  /** Skips the remaining reconnect delay. Call when the peer is known to be up. */
  dialSoon(): void {
    this.#redial.skipDelay();
  }

  /** Closes the link, which is then dialled again. */
  reconnect(text: string): void {
    this.#connection?.close('replaced', text);
  }

  /** Dials, and dials again whenever the link is lost. */
  start(): void {
    if (this.#started) return;
    this.#started = true;
    this.monitor.add(this);
    this.#dial();
  }

  /** Closes the link and stops redialling. In-flight requests fail synchronously. */
  stop(): void {
    this.#started = false;
    this.monitor.remove(this);
    this.#redial.stop();
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.close('stopping', 'the node is stopping');
    const wasReachable = this.#reachability.reachable;
    this.#reachability.linkLost('this node is stopping');
    this.#lost(wasReachable);
  }

  connected(connection: PeerConnection, identity: PeerIdentity): void {
    this.hasRestarted =
      this.#identity !== undefined && incarnationOf(this.#identity.actor) !== incarnationOf(identity.actor);
    this.ready = connection;
    this.#identity = identity;
    this.#readyUs = this.world.clock.monotonicUs();
    this.#loggedMismatch = '';
    this.reachedWrongNode = false;
    this.wasReset = false;
    const awayMs = this.#reachability.forMs;
    if (this.#reachability.linkEstablished(this.hasRestarted)) this.#becameReachable(identity, awayMs);
    else for (const callback of this.#probationCallbacks) callback();
  }

  closed(connection: PeerConnection, reason: string): void {
    if (connection !== this.#connection) return;
    this.#connection = undefined;
    this.reachedWrongNode =
      connection.configMismatch && connection.claimedId !== undefined && connection.claimedId !== this.id;
    const wasReachable = this.#reachability.reachable;
    this.#report(reason, connection.configMismatch);
    this.#lost(wasReachable);
    if (this.#started) this.#redial.schedule();
  }

  /** Checks the link's health, given since when a reply is due. Returns whether to check again on the next tick. */
  protected checkLink(nowUs: number, waitingSinceUs: number): boolean {
    this.#connection?.check(nowUs, waitingSinceUs);
    if (this.ready !== undefined) this.#redial.recordUptime((nowUs - this.#readyUs) / 1000);
    const awayMs = this.#reachability.forMs;
    const identity = this.#identity;
    const ready = this.ready;
    if (identity && ready && this.#reachability.tryEndProbation(ready.receivedUs))
      this.#becameReachable(identity, awayMs);
    return this.#isDueSoon(nowUs);
  }

  #dial(): void {
    this.#connection = new PeerConnection(this.world, this.options, this.id, this.address, this);
    this.monitor.activate(this);
  }

  #isDueSoon(nowUs: number): boolean {
    const connection = this.#connection;
    if (connection === undefined) return false;
    const isNew = nowUs - this.#readyUs <= RECONNECT_DELAY_MAX_MS * 1000;
    return isNew || this.outstanding() > 0 || connection.isWaiting || this.#reachability.onProbation;
  }

  #becameReachable({ nodeId, actor, version }: PeerIdentity, awayMs: number): void {
    this.world.log.info({ peer: this.addressText(), node: nodeId, actor, version, awayMs }, 'the peer is reachable');
    for (const callback of this.#reachableCallbacks) callback(true);
  }

  #lost(wasReachable: boolean): void {
    if (this.ready === undefined) return;
    this.#lastReceivedUs = this.ready.receivedUs;
    this.wasReset = this.ready.wasReset;
    this.ready = undefined;
    const failRequests = this.detachRequests();
    if (wasReachable) for (const callback of this.#reachableCallbacks) callback(false);
    failRequests();
  }

  /** Warns on each reachability change and each new configuration mismatch. */
  #report(reason: string, isMismatch: boolean): void {
    const reachability = this.#reachability;
    const reachableMs = reachability.reachable ? reachability.forMs : undefined;
    const peer = this.addressText();
    const fields = { peer, node: this.id, reason, reachableMs, silentMs: this.silenceMs() };
    const shouldWarn = reachability.linkLost(reason) || (isMismatch && reason !== this.#loggedMismatch);
    if (isMismatch) this.#loggedMismatch = reason;
    const refused = isMismatch ? audit(this.id, peer, LINK_REFUSED) : undefined;
    if (shouldWarn) this.world.log.warn({ ...refused, ...fields }, 'the peer is not reachable');
    else this.world.log.debug(fields, 'the peer is still not reachable');
  }

  protected addressText(): string {
    return `${this.address.host}:${this.address.port}`;
  }
}
