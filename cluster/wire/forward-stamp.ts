/**
 * Detects forwarded requests that arrive too late. After a stall or network delay, the sender may have timed out and
 * retried elsewhere, and running the request now could overwrite newer values. Each request therefore carries a stamp
 * with the sender's timeout, after which it must not start.
 *
 * Wall clocks are not used. The offset between the two monotonic clocks is estimated from the shortest delay seen so
 * far, and any delay beyond that counts against the timeout. A clock that is being slewed looks like a growing delay, so
 * the receiver of a delayed request also measures the offset with a round trip.
 *
 * ```
 *   stamp:  process u32, random per start | sent u64, monotonic µs | within u32, ms
 * ```
 */

import { readU32, readU64, writeU32, writeU64 } from '../bytes/words.js';
import type { Clock } from '../ports/clock.js';
import type { NodeId } from '../ring/ring.js';
import { IGNORE_RESULT } from './ignore-result.js';
import type { Peer } from './peer.js';
import { queryPeer } from './peer-calls.js';
import { QUERY_KIND, type QueryResponder } from './queries.js';

export const STAMP_BYTES = 16;
/** Maximum drift between two monotonic clocks, as a fraction of elapsed time. */
const DRIFT = 0.001;
/** A request that is this late starts a measurement of the offset, at most once in the same time. */
const MEASURE_AFTER_US = 50_000;

export interface Stamp {
  /** Identifies the process whose monotonic clock was used. */
  readonly process: number;
  readonly sentUs: number;
  readonly withinMs: number;
}

export function encodeStamp({ process, sentUs, withinMs }: Stamp): Buffer {
  const bytes = Buffer.allocUnsafe(STAMP_BYTES);
  writeU32(bytes, 0, process);
  writeU64(bytes, 4, Math.floor(sentUs));
  writeU32(bytes, 12, withinMs);
  return bytes;
}

/** The stamp at the beginning of `body`. Undefined if `body` is too short. */
export function decodeStamp(body: Buffer): Stamp | undefined {
  if (body.length < STAMP_BYTES) return undefined;
  return { process: readU32(body, 0), sentUs: readU64(body, 4), withinMs: readU32(body, 12) };
}

/**
 * The smallest observed difference between a peer's send timestamp and the local arrival time, and when it was
 * observed.
 */
interface Baseline {
  readonly process: number;
  delayUs: number;
  seenUs: number;
  /** The earliest time for the next measurement. */
  measureAtUs: number;
}

/**
 * Sends a `QUERY_KIND.stamp` query, from which the peer learns the baseline delay. Called on each new link and then
 * periodically.
 */
export function sendStamp(peer: Peer, clock: Clock, { process, withinMs }: Omit<Stamp, 'sentUs'>): void {
  const stamp = encodeStamp({ process, sentUs: clock.monotonicUs(), withinMs });
  peer.query(IGNORE_RESULT, Buffer.concat([Buffer.of(QUERY_KIND.stamp), stamp]));
}

/** Asks a peer for its own stamp. Resolves to undefined after a failure, or if the peer predates protocol 17. */
export async function askStamp(peer: Peer | undefined): Promise<Stamp | undefined> {
  const response = peer && (await queryPeer(peer, QUERY_KIND.stamp, Buffer.alloc(0)));
  return Buffer.isBuffer(response) ? decodeStamp(response) : undefined;
}

/** Returns the handler for `QUERY_KIND.stamp`. It responds to a query without a stamp with this node's own. */
export function stampHandler(deadlines: DeadlineTracker, clock: Clock, own: Omit<Stamp, 'sentUs'>): QueryResponder {
  return (from, body, respond) => {
    const stamp = decodeStamp(body);
    if (stamp === undefined) return respond(encodeStamp({ ...own, sentUs: clock.monotonicUs() }));
    deadlines.isLate(from, stamp);
    respond(Buffer.alloc(0));
  };
}

/**
 * HOT PATH. How long a peer may take to start a request. A lagging one gets longer, because a resend would add to its
 * load.
 */
export function startWindowMs({ withinMs }: Pick<Stamp, 'withinMs'>, peer: Peer, nowUs: number): number {
  return Math.floor(withinMs * peer.stretch(nowUs));
}

/** A deadline that never expires. */
export const NEVER_US = Number.POSITIVE_INFINITY;

/** HOT PATH. Whether the time `us` on the monotonic clock is past. For NEVER_US it does not even read the clock. */
export function isPast(us: number, node: { readonly world: { readonly clock: Clock } }): boolean {
  return us !== NEVER_US && node.world.clock.monotonicUs() > us;
}

/**
 * How far the clocks of a coordinator and of this node may have drifted apart since they last exchanged stamps
 * (`stamp-rounds.ts`).
 */
const CLOCK_DRIFT_MAX_MS = 20;

/**
 * Returns how much longer a peer might still start a request sent at `sentUs` with timeout `withinMs`. At 0 or below,
 * it can no longer start.
 */
export function startWindowLeftMs(clock: Clock, peer: Peer, sentUs: number, withinMs: number): number {
  return withinMs + CLOCK_DRIFT_MAX_MS + peer.roundTripUs() / 1000 - (clock.monotonicUs() - sentUs) / 1000;
}

/** Checks the deadlines of forwarded requests against each sender's baseline delay. */
export class DeadlineTracker {
  readonly #clock: Clock;
  readonly #baselines = new Map<NodeId, Baseline>();

  constructor(
    clock: Clock,
    private readonly ask: (peer: NodeId) => Promise<Stamp | undefined>,
  ) {
    this.#clock = clock;
  }

  /**
   * Whether `from` may already have timed out the request. A process's first stamp is never late, since it is sent as
   * soon as the link is established.
   */
  isLate(from: NodeId, stamp: Stamp): boolean {
    return this.remainingUs(from, stamp) < 0;
  }

  /** Returns the time left to start the request, which is negative if it is late. */
  remainingUs(from: NodeId, { process, sentUs, withinMs }: Stamp): number {
    const nowUs = this.#clock.monotonicUs();
    const delayUs = nowUs - sentUs;
    const baseline = this.#baselines.get(from);
    if (baseline === undefined || baseline.process !== process) {
      this.#baselines.set(from, { process, delayUs, seenUs: nowUs, measureAtUs: nowUs });
      return withinMs * 1000;
    }
    const lateUs = Math.max(0, delayUs - baseline.delayUs);
    // Update the baseline if the delay is shorter, or if clock drift could explain the increase.
    if (lateUs <= (nowUs - baseline.seenUs) * DRIFT) {
      baseline.delayUs = delayUs;
      baseline.seenUs = nowUs;
    } else if (lateUs >= MEASURE_AFTER_US && nowUs >= baseline.measureAtUs) void this.#measure(from, baseline, nowUs);
    return withinMs * 1000 - lateUs;
  }

  /** The peer reads its clock after `askedUs`, so the result is a lower bound: no late request can appear on time. */
  async #measure(from: NodeId, baseline: Baseline, askedUs: number): Promise<void> {
    baseline.measureAtUs = NEVER_US;
    const stamp = await this.ask(from);
    baseline.measureAtUs = this.#clock.monotonicUs() + MEASURE_AFTER_US;
    if (stamp?.process !== baseline.process || askedUs - stamp.sentUs <= baseline.delayUs) return;
    baseline.delayUs = askedUs - stamp.sentUs;
    baseline.seenUs = askedUs;
  }
}
