/** The operations. A new one is a row here and, with what it does, a file of its own or of its type. */
import { FieldReader, MalformedFields } from '../bytes/byte-fields.js';
import { BITFIELD } from './bitfield.js';
import type { ChangeKind } from './held.js';
import { refused } from './held.js';
import { INCREMENT_WITHIN } from './increment-within.js';
import type { Operate, Operation } from './operation.js';
import { APPEND, DELETE_IF, GETDEL, SETBIT, SETRANGE } from './string-operations.js';

/** The code of a list of commands on a collection. Only its form is that of an operation: see `routing/command-list.ts`. */
export const COMMAND_LIST = 6;

function checkCommandList(args: Buffer): number {
  for (const reader = new FieldReader(args); !reader.isAtEnd(); ) reader.bytes();
  return 0;
}

/** By code. Codes go over the wire: append-only. */
const OPERATIONS: ReadonlyMap<number, Operation> = new Map([
  [1, APPEND],
  [2, SETRANGE],
  [3, SETBIT],
  [4, GETDEL],
  [5, BITFIELD],
  [COMMAND_LIST, { bytesMax: checkCommandList, apply: () => refused('a list of commands is no update') }],
  [7, DELETE_IF],
  [8, INCREMENT_WITHIN],
]);

/** What follows the arguments in a forwarded request. */
const ASKED_BYTES = 8;

export const OPERATE: ChangeKind<Operate> = {
  code: 0x46,
  encode: (writer, { code, args }) => void writer.u8(code).raw(args),
  decode(reader) {
    const code = reader.u8();
    const args = reader.upTo(ASKED_BYTES);
    operationWith(code).bytesMax(args);
    return { kind: 'operate', code, args };
  },
  bytesMax: ({ code, args }) => operationWith(code).bytesMax(args),
  apply: (held, { code, args }, applying) => operationWith(code).apply(held, args, applying),
  // It can't be known whether what is there came from the operation, and done twice it would be wrong.
  applyAgain: () => undefined,
};

/** Throws `MalformedFields`. */
function operationWith(code: number): Operation {
  const operation = OPERATIONS.get(code);
  if (operation === undefined) throw new MalformedFields(`operation ${code} is not known`);
  return operation;
}
