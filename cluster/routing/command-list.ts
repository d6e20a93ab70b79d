/**
 * HOT PATH. Encodes a sequence of commands on one key, and their replies, for forwarding to the key's leader.
 *
 * ```
 *   arguments:  count × (length u32 | request)
 *   response:   counter u64, covering all writes of the commands | count × (length u32 | reply)
 * ```
 *
 * Since protocol 16, the request for the pop of a blocking command is wrapped in `WITH_TURN`.
 */

import { FieldReader, FieldWriter } from '../bytes/byte-fields.js';
import { BYTES, decode, encode, enumOf, FLAG, fieldsOf, maybe, prefixed, restOf, TEXT, U64 } from '../bytes/codecs.js';
import { type CommandRequest, requestBytes } from '../collections/key-command.js';
import type { PopTurn } from '../collections/pop-turn.js';
import { NODE_ID } from '../ring/node-id-codec.js';
import { TYPES } from '../types/table.js';
import { type OperationUpdate, operate } from '../updates/operation.js';
import { COMMAND_LIST } from '../updates/operations.js';
import type { Update } from '../updates/update.js';

const PARTS = restOf(BYTES);
/** No command starts with this byte. */
const TURN_MARK = 0xff;
const TURN = fieldsOf<PopTurn>({
  node: NODE_ID,
  id: U64,
  type: enumOf(TYPES),
  group: maybe(TEXT),
  isWaiting: FLAG,
  counterMax: maybe(U64),
});
const WITH_TURN = prefixed(TURN_MARK, fieldsOf<PopRequest>({ turn: TURN, command: BYTES }));

interface PopRequest {
  readonly turn: PopTurn;
  readonly command: Buffer;
}

export function hasTurn(request: CommandRequest): boolean {
  return Buffer.isBuffer(request) ? request[0] === TURN_MARK : request.turn !== undefined;
}

/** Throws `MalformedFields`. */
export function splitTurn(request: Buffer): PopRequest {
  return decode(WITH_TURN, request);
}

function encodeRequest(request: CommandRequest): Buffer {
  if (Buffer.isBuffer(request) || request.turn === undefined) return requestBytes(request);
  return encode(WITH_TURN, { turn: request.turn, command: request.bytes });
}

export function commandChange(requests: readonly CommandRequest[]): OperationUpdate {
  const all = requests.map(encodeRequest);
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
