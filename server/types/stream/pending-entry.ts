/**
 * A stream entry that was delivered to a consumer but not acknowledged. Stored as an element of the stream with this
 * value:
 *
 * ```
 *   delivery time in ms u64 | delivery count u64 | consumer name
 * ```
 *
 * An entry released by `XNACK` has an empty consumer name, and a release sequence number instead of the time.
 */
import type { Ranked } from '../../datatypes/ranked.js';

export interface Pending {
  readonly id: string;
  /** Undefined if the entry was released by `XNACK`. */
  readonly consumer: Consumer | undefined;
  /** The last delivery time or, for a released entry, its release sequence number. */
  readonly deliveredMs: number;
  /** The delivery count. Values of `COUNT_MAX` and above represent Redis's maximum. */
  readonly count: number;
}

export interface Consumer {
  readonly name: string;
  /** Time of the consumer's last interaction. */
  seenMs: number;
  /** Time of the last delivery to this consumer, or 0 if there was none. */
  activeMs: number;
  readonly pending: Ranked<Pending>;
}

const HEADER_BYTES = 16;
const COUNT_MAX = 2n ** 63n - 1n;
/**
 * An entry released by XNACK is stored with an empty consumer name, and with its position in the release order in place
 * of the delivery time. This is the largest position. As a time it is in 1970, so it cannot be a real delivery time.
 */
export const RELEASED_MAX = 2 ** 32 - 1;

/** Clamps a delivery count to Redis's signed 64-bit range. */
export function deliveries(count: number): bigint {
  const exact = BigInt(count);
  return exact > COUNT_MAX ? COUNT_MAX : exact;
}

export function encodePending({ consumer, deliveredMs, count }: Pending): Buffer {
  const name = consumer?.name ?? '';
  const isUnnamed = consumer !== undefined && name === '';
  const value = Buffer.allocUnsafe(HEADER_BYTES + name.length);
  value.writeBigUInt64BE(BigInt(isUnnamed ? Math.max(deliveredMs, RELEASED_MAX + 1) : deliveredMs), 0);
  value.writeBigUInt64BE(deliveries(count), 8);
  value.write(name, HEADER_BYTES, 'latin1');
  return value;
}

/** Decodes a pending entry. `consumer` is the owner's name, or undefined if the entry was released. */
export function decodePending(
  value: Buffer,
): Pick<Pending, 'deliveredMs' | 'count'> & { readonly consumer: string | undefined } {
  const deliveredMs = Number(value.readBigUInt64BE(0));
  const count = Number(value.readBigUInt64BE(8));
  const name = value.toString('latin1', HEADER_BYTES);
  return { deliveredMs, count, consumer: name === '' && deliveredMs <= RELEASED_MAX ? undefined : name };
}

/** Returns the time since the entry's last delivery. */
export function idleMs({ consumer, deliveredMs }: Pending, nowMs: number): number {
  return consumer === undefined ? nowMs : Math.max(0, nowMs - deliveredMs);
}

/** Whether the entry has been idle for at least `idleMinMs`. Always true for released entries. */
export function isIdle(pending: Pending, nowMs: number, idleMinMs: number): boolean {
  return pending.consumer === undefined || idleMinMs === 0 || nowMs - pending.deliveredMs >= idleMinMs;
}
