/** Parses the options of `SORT`. */
import { keyword, parseInt64 } from '../arguments/words.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../command-error.js';

const FIRST_OPTION = 2;
/** How many arguments follow an option. */
const VALUES: ReadonlyMap<string, number> = new Map([
  ['ASC', 0],
  ['DESC', 0],
  ['ALPHA', 0],
  ['LIMIT', 2],
  ['BY', 1],
  ['GET', 1],
  ['STORE', 1],
]);

export interface SortArguments {
  /** The `BY` pattern for weight keys. If undefined, elements are sorted by their own value. */
  readonly by: Buffer | undefined;
  /** `BY` without a `*`: the elements stay in their order. */
  readonly isUnsorted: boolean;
  readonly isDescending: boolean;
  readonly isAlphabetic: boolean;
  /** The `LIMIT` offset. A negative one is clamped to 0. */
  readonly start: number;
  /** The `LIMIT` count. Negative means no limit. */
  readonly count: number;
  /** The `GET` patterns. If empty, the elements themselves are returned. */
  readonly gets: readonly Buffer[];
  readonly target: Buffer | undefined;
}

/**
 * Returns the options or an error message. Patterns can reference any key, so they require the ACL check `mayReadAll`
 * to pass.
 */
export function parseSort(
  args: readonly Buffer[],
  mayStore: boolean,
  mayReadAll: () => boolean,
): SortArguments | string {
  const gets: Buffer[] = [];
  let [isUnsorted, isDescending, isAlphabetic] = [false, false, false];
  let [start, count] = [0n, -1n];
  let by: Buffer | undefined;
  let target: Buffer | undefined;
  for (let at = FIRST_OPTION; at < args.length; at++) {
    const option = keyword(args[at]);
    const values = args.slice(at + 1, at + 1 + (VALUES.get(option) ?? 0));
    const [value, second] = values;
    if (values.length !== VALUES.get(option) || (option === 'STORE' && !mayStore)) return SYNTAX_ERROR;
    at += values.length;
    if (option === 'ASC' || option === 'DESC') isDescending = option === 'DESC';
    else if (option === 'ALPHA') isAlphabetic = true;
    else if (option === 'STORE') target = value;
    else if (option === 'LIMIT') {
      const limits = [value, second].map((limit) => limit && parseInt64(limit));
      if (limits[0] === undefined || limits[1] === undefined) return NOT_AN_INTEGER;
      [start, count] = [limits[0], limits[1]];
    } else if (value !== undefined) {
      const isConstant = option === 'BY' && !value.includes('*');
      if (!isConstant && !mayReadAll()) {
        return `ERR ${option} option of SORT denied due to insufficient ACL permissions.`;
      }
      isUnsorted ||= isConstant;
      if (option === 'BY') by = value;
      else gets.push(value);
    }
  }
  const [from, length] = [Math.max(0, Number(start)), Number(count)];
  return { by, isUnsorted, isDescending, isAlphabetic, start: from, count: length, gets, target };
}

/** Returns the argument index of the `STORE` key. The last one wins. */
export function storePosition(args: readonly Buffer[]): readonly number[] {
  let position: number | undefined;
  for (let at = FIRST_OPTION; at < args.length; at++) {
    const option = keyword(args[at]);
    if (option === 'STORE' && at + 1 < args.length) position = at + 1;
    at += VALUES.get(option) ?? 0;
  }
  return position === undefined ? [] : [position];
}
