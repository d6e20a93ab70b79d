/** The size limits of keys and values. All functions throw a `CommandError` if a limit is exceeded. */

import type { Address } from '../../../cluster/ring/address.js';
import type { Call } from '../command.js';
import { fail } from '../command-error.js';
import type { Server } from '../server.js';

const TOO_LONG_FOR_REDIS = 'ERR string exceeds maximum allowed size (proto-max-bulk-len)';

/** HOT PATH. Checks the length of the key `args[at]` and returns its address. */
export function keyAt(call: Call, at: number): Address {
  checkKey(call, call.args[at]);
  return call.job.addressOf(call.args[at]);
}

/** Returns the addresses of the key arguments from `first` up to `end` (exclusive). */
export function keysAt(call: Call, first: number, end?: number): Address[] {
  checkKeys(call, first);
  return call.args.slice(first, end).map((key) => call.job.addressOf(key));
}

/** A longer key must not be locked, because it may not fit in a frame. Its command fails anyway. */
export function isKeyAllowed({ config }: Server, { length }: Buffer | string): boolean {
  return length <= config.keyMaxLen;
}

export function checkKey({ server }: Call, { length }: Buffer): void {
  const max = server.config.keyMaxLen;
  if (length > max) fail(`ERR key is ${length} bytes long; at most ${max} are allowed (key-max-len)`);
}

/** Checks the keys at `first`, `first + step`, … */
export function checkKeys(call: Call, first: number, step = 1): void {
  if (first < call.args.length) checkKey(call, longestOf(call.args, first, step));
}

export function checkValue({ server }: Call, { length }: Buffer): void {
  const max = server.node.valueBytesMax;
  if (length > max) fail(`ERR value is ${length} bytes long; at most ${max} are allowed (value-max-len)`);
}

/** Checks the values at `first`, `first + step`, … */
export function checkValues(call: Call, first: number, step: number): void {
  if (first < call.args.length) checkValue(call, longestOf(call.args, first, step));
}

function longestOf(args: readonly Buffer[], first: number, step: number): Buffer {
  let longest = args[first];
  for (let at = first + step; at < args.length; at += step) if (args[at].length > longest.length) longest = args[at];
  return longest;
}

/** Checks the length that a string would have after an update. */
export function checkLength({ server }: Call, length: number): void {
  const max = server.node.valueBytesMax;
  if (length > server.config.protoMaxBulkLen) fail(TOO_LONG_FOR_REDIS);
  if (length > max) fail(`ERR value would be ${length} bytes long; at most ${max} are allowed (value-max-len)`);
}
