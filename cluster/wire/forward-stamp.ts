/**
 * Tells whether a forwarded operation arrives too late. A stopped node or a slow link may have delayed it for so long
 * that its sender has given up, and had it run elsewhere. Running it now could put an old value over newer ones. So the
 * sender says how long it waits, and after that the operation must not begin.
 *
 * Wall clocks are not compared. The two monotonic clocks differ by an unknown amount, which shows in the shortest delay
 * seen so far. An operation is late by how much its own delay exceeds that.
 *
 * ```
 *   stamp:  process u32, drawn at its start | sent u64, µs on its monotonic clock | within u32, ms
 * ```
 */

import { readU32, readU64, writeU32, writeU64 } from '../bytes/words.js';
import type { Clock } from '../ports/clock.js';
import type { NodeId } from '../ring/ring.js';
import { IGNORE_RESULT } from './ignore-result.js';
import type { Peer } from './peer.js';
import { type AnswerQuery, QUERY_KIND } from './queries.js';

export const STAMP_BYTES = 16;
/** How far two monotonic clocks may drift apart, as a share of the time. */
const DRIFT = 0.001;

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

/** The shortest delay of a node's stamps, and when it was seen. */
interface Baseline {
  readonly process: number;
  delayUs: number;
  seenUs: number;
}

/**
 * Sends a first stamp on each new link, so that the peer knows the usual delay. It is the body of `QUERY_KIND.stamp`.
 */
export function greetWithStamp(peer: Peer, clock: Clock, { process, withinMs }: Omit<Stamp, 'sentUs'>): void {
  const stamp = encodeStamp({ process, sentUs: clock.monotonicUs(), withinMs });
  peer.query(IGNORE_RESULT, Buffer.concat([Buffer.of(QUERY_KIND.stamp), stamp]));
}

/** Answers `QUERY_KIND.stamp`. */
export function answerStamp(lateness: Lateness): AnswerQuery {
  return (from, body, answer) => {
    const stamp = decodeStamp(body);
    if (stamp !== undefined) lateness.isLate(from, stamp);
    answer(Buffer.alloc(0));
  };
}

/** A time on the monotonic clock that never comes. */
export const NEVER_US = Number.POSITIVE_INFINITY;

/** HOT PATH. Whether the time `us` on the monotonic clock is past. For NEVER_US it does not even read the clock. */
export function isPast(us: number, node: { readonly world: { readonly clock: Clock } }): boolean {
  return us !== NEVER_US && node.world.clock.monotonicUs() > us;
}

/** How far the clocks of a coordinator and of this node may have drifted apart since they last exchanged stamps (`stamp-rounds.ts`). */
const CLOCKS_APART_MS = 20;

/** For how many ms a peer may still begin what it was sent at `sentUs`, to be begun `withinMs`. 0 or less: it can't any more. */
export function mayBeginForMs(clock: Clock, peer: Peer, sentUs: number, withinMs: number): number {
  return withinMs + CLOCKS_APART_MS + peer.roundTripUs() / 1000 - (clock.monotonicUs() - sentUs) / 1000;
}

/** How late the operations of other nodes arrive. */
export class Lateness {
  readonly #clock: Clock;
  readonly #baselines = new Map<NodeId, Baseline>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Whether the operation with this stamp may have been given up by `from`. The first stamp of a process is never late:
   * a node sends one as soon as a link stands.
   */
  isLate(from: NodeId, stamp: Stamp): boolean {
    return this.leftUs(from, stamp) < 0;
  }

  /** How long the operation may still begin, in µs from now. Negative: it is late. */
  leftUs(from: NodeId, { process, sentUs, withinMs }: Stamp): number {
    const nowUs = this.#clock.monotonicUs();
    const delayUs = nowUs - sentUs;
    const baseline = this.#baselines.get(from);
    if (baseline === undefined || baseline.process !== process) {
      this.#baselines.set(from, { process, delayUs, seenUs: nowUs });
      return withinMs * 1000;
    }
    const lateUs = Math.max(0, delayUs - baseline.delayUs);
    // Perhaps the clocks have drifted apart, and the operation is not late. The next stamp will tell.
    if (lateUs <= (nowUs - baseline.seenUs) * DRIFT) {
      baseline.delayUs = delayUs;
      baseline.seenUs = nowUs;
    }
    return withinMs * 1000 - lateUs;
  }
}
