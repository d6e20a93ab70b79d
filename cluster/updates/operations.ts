/**
 * HOT PATH. The table of operations. To add one, register it here and implement it in its own file or in the file for
 * its data type.
 */
import { FieldReader, MalformedFields } from '../bytes/byte-fields.js';
import { BITFIELD } from './bitfield.js';
import { BOUNDED_INCREMENT } from './bounded-increment.js';
import type { Operation, OperationUpdate } from './operation.js';
import { APPEND, DELETE_IF, GETDEL, SETBIT, SETRANGE } from './string-operations.js';
import type { UpdateKind } from './update-kind.js';
import { refused } from './update-kind.js';

/**
 * The code for a list of commands on a collection. It is encoded like an operation, but executed by
 * `routing/command-list.ts`.
 */
export const COMMAND_LIST = 6;

function checkCommandList(args: Buffer): number {
  for (const reader = new FieldReader(args); !reader.isAtEnd();) reader.bytes();
  return 0;
}

/** Operations by wire code. Existing codes must not change. */
const OPERATIONS: ReadonlyMap<number, Operation> = new Map([
  [1, APPEND],
  [2, SETRANGE],
  [3, SETBIT],
  [4, GETDEL],
  [5, BITFIELD],
  [COMMAND_LIST, { bytesMax: checkCommandList, apply: () => refused('a command list cannot be applied as an update') }],
  [7, DELETE_IF],
  [8, BOUNDED_INCREMENT],
]);

/** Number of bytes after the arguments in a forwarded request. */
const TRAILER_BYTES = 8;

export const OPERATE: UpdateKind<OperationUpdate> = {
  code: 0x46,
  encode: (writer, { code, args }) => void writer.u8(code).raw(args),
  decode(reader) {
    const code = reader.u8();
    const args = reader.upTo(TRAILER_BYTES);
    operationWith(code).bytesMax(args);
    return { kind: 'operate', code, args };
  },
  bytesMax: ({ code, args }) => operationWith(code).bytesMax(args),
  apply: (state, { code, args, ttlMs }, env) => operationWith(code).apply(state, args, env, ttlMs),
  // Not retryable: operations are not idempotent, and the current value does not reveal whether the first attempt ran.
  applyRetry: () => undefined,
};

/** Throws `MalformedFields`. */
function operationWith(code: number): Operation {
  const operation = OPERATIONS.get(code);
  if (operation === undefined) throw new MalformedFields(`unknown operation ${code}`);
  return operation;
}
