/**
 * Encodes a sequence of commands on one key, and their replies, for forwarding to the key's leader.
 *
 * ```
 *   arguments:  count × (length u32 | request)
 *   response:   counter u64, covering all writes of the commands | count × (length u32 | reply)
 * ```
 */

import { FieldReader, FieldWriter } from '../bytes/byte-fields.js';
import { BYTES, restOf } from '../bytes/codecs.js';
import { type CommandRequest, requestBytes } from '../collections/key-command.js';
import { type OperationUpdate, operate } from '../updates/operation.js';
import { COMMAND_LIST } from '../updates/operations.js';
import type { Update } from '../updates/update.js';

const PARTS = restOf(BYTES);

export function commandChange(requests: readonly CommandRequest[]): OperationUpdate {
  const all = requests.map(requestBytes);
  const writer = new FieldWriter(all.reduce((sum, { length }) => sum + 4 + length, 0));
  for (const bytes of all) writer.bytes(bytes);
  return operate(COMMAND_LIST, writer);
}

/** The inverse of `commandChange`. Returns undefined for any other kind of change. */
export function commandsOf(change: Update): readonly Buffer[] | undefined {
  return isCommand(change) ? PARTS.read(new FieldReader(change.args)) : undefined;
}

/** Whether the change is a command list. */
export function isCommand(change: Update): change is OperationUpdate {
  return change.kind === 'operate' && change.code === COMMAND_LIST;
}

/** `memory` is a reusable output buffer, used if the result fits. */
export function encodeReplies(counter: number, replies: readonly Buffer[], memory?: Buffer): Buffer {
  const bytes = replies.reduce((sum, { length }) => sum + 4 + length, 8);
  const writer = new FieldWriter(memory !== undefined && bytes <= memory.length ? memory : bytes).u64(counter);
  for (const reply of replies) writer.bytes(reply);
  return writer.finish();
}

export function decodeReplies(bytes: Buffer): { readonly counter: number; readonly answers: readonly Buffer[] } {
  const reader = new FieldReader(bytes);
  return { counter: reader.u64(), answers: PARTS.read(reader) };
}
