/**
 * A one-off connection for querying a seed, a node known only by address. The handshake authenticates the seed and
 * reveals its id.
 *
 * A listener keeps one link per node, so dialling a known node this way would break its existing link. Query known
 * nodes through their `Peer`.
 */
import { audit } from '../ports/log.js';
import type { Timer } from '../ports/timers.js';
import type { PeerAddress } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import { FRAME_HEADER_BYTES } from './frames.js';
import type { PeerIdentity } from './handshake.js';
import { TICK_MAX_MS } from './limits.js';
import { appendFrame, DECLINED, FIRST_REQUEST_ID, FORWARD_REPLY, messageName, QUERY } from './messages.js';
import { type ConnectionOwner, PeerConnection } from './peer-connection.js';
import { LINK_REFUSED, type RateLimitedLog } from './rate-limited-log.js';
import { RequestTable } from './request-table.js';
import type { WireOptions } from './wire-options.js';

/** The reason a query failed (see `ReplyHandler.failed`). */
type SeedError = 'unreachable' | 'timeout' | 'refused';
type SeedCallback = (callback: Buffer | SeedError) => void;

export class SeedPeer implements ConnectionOwner {
  readonly address: PeerAddress;
  readonly #world: World;
  readonly #options: WireOptions;
  readonly #limitedLog: RateLimitedLog | undefined;
  readonly #connection: PeerConnection;
  readonly #table = new RequestTable<SeedCallback>(FIRST_REQUEST_ID);
  readonly #ticks: Timer;
  #onDialled: (error: string | undefined) => void = () => undefined;
  #identity: PeerIdentity | undefined;
  #closeTimer: Timer | undefined;

  /**
   * Resolves to the connected seed or an error message, and never rejects. Refusals are logged to `limitedLog`. If
   * `lifetimeMs` is given, the link is closed after that time, not counting the name lookup.
   */
  static dial(
    world: World,
    options: WireOptions,
    address: PeerAddress,
    limitedLog: RateLimitedLog | undefined,
    lifetimeMs?: number,
  ): Promise<SeedPeer | string> {
    return new Promise((resolve) => {
      const seed = new SeedPeer(world, options, address, limitedLog);
      seed.#onDialled = (error) => resolve(error ?? seed);
      if (lifetimeMs !== undefined) seed.#closeAtAge(lifetimeMs);
    });
  }

  private constructor(
    world: World,
    options: WireOptions,
    address: PeerAddress,
    limitedLog: RateLimitedLog | undefined,
  ) {
    this.#limitedLog = limitedLog;
    this.#world = world;
    this.#options = options;
    this.address = address;
    this.#ticks = world.timers.every(TICK_MAX_MS, () => this.#tick());
    this.#connection = new PeerConnection(world, options, undefined, address, this);
  }

  /** The seed's authenticated identity. */
  get identity(): PeerIdentity {
    if (this.#identity === undefined) throw new Error('a seed has no identity before its handshake');
    return this.#identity;
  }

  /**
   * Sends a query of the given `QUERY_KIND`. Resolves to a copy of the response, or to the failure reason. `body` is
   * copied.
   */
  query(kind: number, body: Buffer): Promise<Buffer | SeedError> {
    return new Promise((resolve) => {
      const request = Buffer.concat([Buffer.of(kind), body]);
      if (!this.#connection.ready) {
        resolve('unreachable');
        return;
      }
      if (request.length + FRAME_HEADER_BYTES > this.#options.sent.frameBytesMax) {
        resolve('refused');
        return;
      }
      const id = this.#table.issue(resolve, FORWARD_REPLY, this.#world.clock.monotonicUs());
      if (id < 0) {
        resolve('refused');
        return;
      }
      appendFrame(this.#connection.writer.out, QUERY, id, request);
      this.#connection.writer.appended();
    });
  }

  /** Closes the link and fails pending queries. */
  close(): void {
    this.#connection.close('stopping', 'the seed query is finished');
  }

  connected(_connection: PeerConnection, identity: PeerIdentity): void {
    this.#identity = identity;
    this.#onDialled(undefined);
  }

  replied(kind: number, requestId: number, bytes: Buffer, start: number, end: number): string | undefined {
    if (kind !== FORWARD_REPLY && kind !== DECLINED) return `${messageName(kind)} is not a query response`;
    const callback = this.#table.take(requestId, kind === DECLINED ? 0 : kind);
    if (callback === undefined) return this.#table.replyError(requestId, kind);
    callback(kind === DECLINED ? 'refused' : Buffer.from(bytes.subarray(start, end)));
    return undefined;
  }

  closed(connection: PeerConnection, reason: string): void {
    this.#ticks.stop();
    this.#closeTimer?.stop();
    if (connection.configMismatch) {
      const from = `${this.address.host}:${this.address.port}`;
      const fields = { ...audit(connection.claimedId, from, LINK_REFUSED), reason };
      this.#limitedLog?.warn(`${from} ${reason}`, fields, 'the handshake with a seed was refused');
    }
    this.#onDialled(reason);
    for (let callback = this.#table.takeOldest(); callback !== undefined; callback = this.#table.takeOldest()) {
      callback('unreachable');
    }
  }

  #closeAtAge(lifetimeMs: number): void {
    const { clock, timers } = this.#world;
    const leftMs = Math.round(lifetimeMs - this.#connection.ageUs(clock.monotonicUs()) / 1000);
    if (leftMs <= 0) this.close();
    else this.#closeTimer = timers.after(leftMs, () => this.#closeAtAge(lifetimeMs));
  }

  #tick(): void {
    const nowUs = this.#world.clock.monotonicUs();
    const waitingSinceUs = this.#table.oldestStartUs();
    while (nowUs - this.#table.oldestStartUs() >= this.#options.requestTimeoutMs * 1000) {
      this.#table.takeOldest()?.('timeout');
    }
    this.#connection.check(nowUs, waitingSinceUs);
  }
}
