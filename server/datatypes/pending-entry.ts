/**
 * An entry that was given to a consumer of a group and not acknowledged, as the value of an element of its stream:
 *
 * ```
 *   delivered, ms u64 | how often u64 | consumer
 * ```
 *
 * After `XNACK` nobody has it. Then the consumer has no name, and a number that rises with each entry that is released stands in place of the
 * time.
 */
import type { Ranked } from './ranked.js';

export interface Pending {
  readonly id: string;
  /** Undefined: it was released, and nobody has it. */
  readonly consumer: Consumer | undefined;
  /** If nobody has it: its place among all of these. */
  readonly deliveredMs: number;
  /** Numbers of this size and more stand for the highest one that Redis has. */
  readonly count: number;
}

export interface Consumer {
  readonly name: string;
  /** When it did something last. */
  seenMs: number;
  /** When it was given something last; 0: never. */
  activeMs: number;
  readonly pending: Ranked<Pending>;
}

const HEADER_BYTES = 16;
const COUNT_MAX = 2n ** 63n - 1n;
/** Times up to this one, in February 1970, are none if the consumer has no name. */
export const RELEASED_MAX = 2 ** 32 - 1;

/** How often an entry was delivered, as Redis has it. */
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

/** `consumer`: its name; undefined: nobody has it. */
export function decodePending(
  value: Buffer,
): Pick<Pending, 'deliveredMs' | 'count'> & { readonly consumer: string | undefined } {
  const deliveredMs = Number(value.readBigUInt64BE(0));
  const count = Number(value.readBigUInt64BE(8));
  const name = value.toString('latin1', HEADER_BYTES);
  return { deliveredMs, count, consumer: name === '' && deliveredMs <= RELEASED_MAX ? undefined : name };
}

/** How long ago it was given to somebody. */
export function idleMs({ consumer, deliveredMs }: Pending, nowMs: number): number {
  return consumer === undefined ? nowMs : Math.max(0, nowMs - deliveredMs);
}

/** Whether it was given to somebody so long ago. That holds for what nobody has. */
export function isIdle(pending: Pending, nowMs: number, leastMs: number): boolean {
  return pending.consumer === undefined || leastMs === 0 || nowMs - pending.deliveredMs >= leastMs;
}
