/**
 * A node's load, as reported to peers so that they can throttle background work that affects it.
 *
 * ```
 *   response = pressure u32 (thousandths of the target) · flags u8 (1: client traffic, 2: one-minute p99 on target)
 * ```
 */

import { readFields } from '../bytes/byte-fields.js';
import { encode, fieldsOf, U8, U32 } from '../bytes/codecs.js';

export interface NodeLoad {
  /** Whether the node has client traffic. */
  readonly isBusy: boolean;
  /** The highest ratio of a monitored value to its target. 1 means that the target is reached. */
  readonly pressure: number;
  /** Whether the p99 of the last minute was within the target. True if there were no requests. */
  readonly isMinuteOnTarget: boolean;
}

export const IDLE_LOAD: NodeLoad = { isBusy: false, pressure: 0, isMinuteOnTarget: true };

const LOAD = fieldsOf({ thousandths: U32, flags: U8 });
const ONE = 1000;
const U32_MAX = 2 ** 32 - 1;
const BUSY = 1;
const MINUTE_ON_TARGET = 2;

export function encodeLoad({ isBusy, pressure, isMinuteOnTarget }: NodeLoad): Buffer {
  const flags = (isBusy ? BUSY : 0) | (isMinuteOnTarget ? MINUTE_ON_TARGET : 0);
  return encode(LOAD, { thousandths: Math.min(U32_MAX, Math.round(pressure * ONE)), flags });
}

/** Returns undefined if the message is too short. */
export function decodeLoad(bytes: Buffer): NodeLoad | undefined {
  const load = readFields(bytes, LOAD.read);
  if (load === undefined) return undefined;
  return {
    isBusy: (load.flags & BUSY) !== 0,
    pressure: load.thousandths / ONE,
    isMinuteOnTarget: (load.flags & MINUTE_ON_TARGET) !== 0,
  };
}

/** Combines the loads of several nodes by taking the worst value of each field. */
export function worstLoad(loads: Iterable<NodeLoad>): NodeLoad {
  let all = IDLE_LOAD;
  for (const { isBusy, pressure, isMinuteOnTarget } of loads) {
    all = {
      isBusy: all.isBusy || isBusy,
      pressure: Math.max(all.pressure, pressure),
      isMinuteOnTarget: all.isMinuteOnTarget && isMinuteOnTarget,
    };
  }
  return all;
}
