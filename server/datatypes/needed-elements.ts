/** What commands declare that they access (`KeyFunction.needs`), so that only that is loaded from a large collection. */

import { binaryText } from '../../cluster/bytes/short-bytes.js';
import type { Need, ScanRequest } from '../../cluster/collections/key-command.js';

export interface NeededElements {
  /** The kind of every need that `of` returns. */
  readonly kind: Need['kind'];
  /** `args` start with the command name and the key. */
  of(args: readonly Buffer[]): Need;
}

function always(need: Need): NeededElements {
  return { kind: need.kind, of: () => need };
}

function namesIn(args: readonly Buffer[], step = 1): string[] {
  const names: string[] = [];
  for (let at = 2; at < args.length; at += step) names.push(binaryText(args[at]));
  return names;
}

/** The command accesses only the elements that `names` returns, and may write them or use the element count. */
export function named(names: (args: readonly Buffer[]) => readonly string[]): NeededElements {
  return { kind: 'names', of: (args) => ({ kind: 'names', names: names(args), isLookup: false }) };
}

export function scanned(request: (args: readonly Buffer[]) => ScanRequest): NeededElements {
  return { kind: 'scan', of: (args) => ({ kind: 'scan', ...request(args) }) };
}

export const ANY_ELEMENT = always({ kind: 'any' });
/** The arguments name the elements. Treating the other arguments as names too is harmless. */
export const NAMED = named(namesIn);
/** Like `NAMED`, but the command neither writes nor depends on the element count. */
export const LOOKED_UP: NeededElements = {
  kind: 'names',
  of: (args) => ({ kind: 'names', names: namesIn(args), isLookup: true }),
};
/** The arguments are name-value pairs. The values may be large and are skipped. */
export const PAIRS = named((args) => namesIn(args, 2));
/** The command selects members of a sorted set by score or rank. */
export const ORDER = always({ kind: 'order', names: [] });
/** Like `ORDER`, but the arguments also name members. */
export const ORDER_AND_NAMED: NeededElements = {
  kind: 'order',
  of: (args) => ({ kind: 'order', names: namesIn(args) }),
};
/** The command reads the head of a paged collection, and then computes the names of its pages (`paged.ts`). */
export const PAGES = always({ kind: 'pages', names: [] });
