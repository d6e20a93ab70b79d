import { fail } from '../../../commands/command-error.js';
import { parseBound, parseId } from '../id.js';

/** Parses stream ids from index `first` on. Returns undefined if any is invalid. */
export function parseIds(args: readonly Buffer[], first: number): string[] | undefined {
  const ids: string[] = [];
  for (const argument of args.slice(first)) {
    const id = parseId(argument);
    if (id === undefined) return undefined;
    ids.push(id);
  }
  return ids;
}

/** Parses the start or end of a stream id range. */
export function boundOf(argument: Buffer, isStart: boolean): string {
  const bound = parseBound(argument, isStart);
  return typeof bound === 'string' ? fail(bound) : bound.id;
}
