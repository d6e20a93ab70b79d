/** Rows of commands on an array. */
import type { KeyCall, KeyFunction } from '../../collections/key-type.js';
import { ARRAY, type SparseArray } from '../../collections/sparse-array.js';
import type { CommandRow } from '../command.js';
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
