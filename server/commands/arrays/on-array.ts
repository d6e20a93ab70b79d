/** Rows of commands on an array. */
import type { KeyCall, KeyFunction } from '../../collections/key-type.js';
import { ARRAY, type SparseArray } from '../../collections/sparse-array.js';
import type { Server } from '../../server.js';
import { type CommandRow, refuse } from '../command.js';
import { onKey } from '../on-key.js';

interface ArrayRow<Parsed> extends Omit<CommandRow, 'run'> {
  /** What the arguments say, or the error. Redis looks at them before the key. */
  readonly parse: (args: readonly Buffer[]) => Parsed | string;
  readonly run: (array: SparseArray, parsed: Parsed, asked: KeyCall) => ReturnType<KeyFunction['run']>;
}

export function onArray<Parsed>({ parse, run, ...row }: ArrayRow<Parsed>): CommandRow {
  return onKey(ARRAY, {
    ...row,
    check(args) {
      const parsed = parse(args);
      return typeof parsed === 'string' ? parsed : undefined;
    },
    run(array, asked) {
      const parsed = parse(asked.args);
      return typeof parsed === 'string' ? parsed : run(array, parsed, asked);
    },
  });
}

/** Why no array can be made now. A node that does not know them would close the link on which it is sent one. */
export function newArrayFault({ node }: Server): string | undefined {
  const hindrance = node.hindranceToArrays();
  return hindrance && `ERR arrays can't be written until all nodes are upgraded: ${hindrance}`;
}

/** The same row, for a command that makes an array where there is none. */
export function making(row: CommandRow): CommandRow {
  return {
    ...row,
    run(call) {
      const error = newArrayFault(call.server);
      if (error === undefined) row.run(call);
      else refuse(call.server, call.slot, error);
    },
  };
}
