/** HOT PATH. Defines single-collection commands whose arguments are parsed before the key is read, as in Redis. */

import type { DataType } from '../../cluster/collections/data-type.js';
import type { KeyCall, KeyFunction } from '../datatypes/key-type.js';
import type { CommandRow, Handler } from './command.js';
import { CommandError, caught, fail } from './command-error.js';
import { type KeyRow, onKey } from './on-key.js';

interface ParsedRow<T, Parsed> extends Omit<KeyRow<T>, 'run' | 'check'> {
  /** May throw a `CommandError`, whose text is sent as latin1. */
  parse(args: readonly Buffer[]): Parsed;
  /** Like `KeyFunction.run`. Must not throw a `CommandError` or modify `parsed`. */
  run(value: T, parsed: Parsed, call: KeyCall): ReturnType<KeyFunction['run']>;
}

/**
 * Like `onKey`, with a parsing step. The origin node parses the arguments. The leader parses them again, unless the
 * function runs synchronously within the handler.
 */
export function onParsed<T, Parsed>(type: DataType<T>, { parse, run, ...row }: ParsedRow<T, Parsed>): CommandRow {
  let current: { readonly args: readonly Buffer[]; readonly parsed: Parsed } | undefined;
  const tryParse = (args: readonly Buffer[]): Parsed | CommandError => caught(() => parse(args));
  const keyRow = onKey(type, {
    ...row,
    run(value, call) {
      const parsed = current?.args === call.args ? current.parsed : tryParse(call.args);
      return parsed instanceof CommandError ? parsed.text : run(value, parsed, call);
    },
  });
  const handler: Handler = (call) => {
    const parsed = tryParse(call.args);
    if (parsed instanceof CommandError) fail(parsed.text, 'latin1');
    current = { args: call.args, parsed };
    try {
      keyRow.run(call);
    } finally {
      current = undefined;
    }
  };
  return { ...keyRow, run: handler };
}
