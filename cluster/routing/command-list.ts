/**
 * Commands that the server runs on one key, one after the other. The cluster carries them to the node that coordinates the key.
 *
 * ```
 *   arguments:  count × (length u32 | request)
 *   answer:     counter u64, above those of all that was written | count × (length u32 | answer)
 * ```
 */

import { FieldReader, FieldWriter } from '../bytes/byte-fields.js';
import { BYTES, restOf } from '../bytes/codecs.js';
import { type CommandRequest, requestBytes } from '../collections/key-command.js';
import type { Change } from '../updates/change.js';
import { type Operate, operate } from '../updates/operation.js';
import { COMMAND_LIST } from '../updates/operations.js';

const PARTS = restOf(BYTES);

export function commandChange(requests: readonly CommandRequest[]): Operate {
  const all = requests.map(requestBytes);
  const writer = new FieldWriter(all.reduce((sum, { length }) => sum + 4 + length, 0));
  for (const bytes of all) writer.bytes(bytes);
  return operate(COMMAND_LIST, writer);
}

/** The requests of a change that `commandChange` has made. Undefined: it is another. */
export function commandsOf(change: Change): readonly Buffer[] | undefined {
  return isCommand(change) ? PARTS.read(new FieldReader(change.args)) : undefined;
}

/** Whether the answer of a change is that of commands. */
export function isCommand(change: Change): change is Operate {
  return change.kind === 'operate' && change.code === COMMAND_LIST;
}

/** `memory`: as for `FieldWriter`. */
export function encodeAnswers(counter: number, answers: readonly Buffer[], memory?: Buffer): Buffer {
  const bytes = answers.reduce((sum, { length }) => sum + 4 + length, 8);
  const writer = new FieldWriter(memory !== undefined && bytes <= memory.length ? memory : bytes).u64(counter);
  for (const answer of answers) writer.bytes(answer);
  return writer.finish();
}

export function decodeAnswers(bytes: Buffer): { readonly counter: number; readonly answers: readonly Buffer[] } {
  const reader = new FieldReader(bytes);
  return { counter: reader.u64(), answers: PARTS.read(reader) };
}
