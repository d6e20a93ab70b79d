/** Rows of commands on one sorted set. */
import type { KeyCall, KeyFunction } from '../../collections/key-type.js';
import { SORTED_SET, type SortedSet } from '../../collections/sorted-set.js';
import type { CommandRow } from '../command.js';
import { onKey, parsingOnce } from '../on-key.js';

interface MembersRow<Wish> extends Omit<CommandRow, 'run'> {
  /** What the arguments ask for, or the text of an error. Redis reads them before it looks at the key. */
  read(args: readonly Buffer[]): string | Wish;
  /** As `KeyFunction.run`. */
  run(members: SortedSet, asked: KeyCall, wish: Wish): ReturnType<KeyFunction['run']>;
}

/** As `onKey`, for commands that have to read their arguments. */
export function onMembers<Wish>({ read: parse, run, ...row }: MembersRow<Wish>): CommandRow {
  const read = parsingOnce(parse);
  return onKey(SORTED_SET, {
    ...row,
    check(args) {
      const wish = read(args);
      return typeof wish === 'string' ? wish : undefined;
    },
    run(members, asked) {
      const wish = read(asked.args);
      return typeof wish === 'string' ? wish : run(members, asked, wish);
    },
  });
}
