/** Commands that remove the members with the lowest or the highest scores and return them. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { KeyFunction } from '../../datatypes/key-type.js';
import { type Member, SORTED_SET, type SortedSet } from '../../datatypes/sorted-set.js';
import { readPopCount } from '../arguments/multiple-pop.js';
import { keyword } from '../arguments/words.js';
import type { CommandRow } from '../command.js';
import { onParsed } from '../parsed-row.js';
import { writeMembers } from './write-members.js';

export const POPPING_COST =
  'O(log(N)*M) where N is the number of members in the sorted set, and M the number of members popped.';

function* popped(members: SortedSet, isMax: boolean, most: number): Work<readonly Member[]> {
  const { size } = members;
  const count = Math.min(most, size);
  const found = yield* members.removeAt(isMax ? size - count : 0, count);
  return isMax ? found.toReversed() : found;
}

function popRow(name: string, summary: string, isMax: boolean): CommandRow {
  return onParsed(SORTED_SET, {
    name,
    complexity: POPPING_COST,
    summary,
    parse: readPopCount,
    *run(members, count, { out }) {
      const found = yield* popped(members, isMax, count ?? 1);
      if (count !== undefined) {
        yield* writeMembers(out, found, true);
        return undefined;
      }
      const [member] = found;
      out.array(member === undefined ? 0 : 2);
      if (member === undefined) return undefined;
      out.bulk(Buffer.from(member.name, 'latin1'));
      out.double(member.score);
      return undefined;
    },
  });
}

/** What `ZMPOP` does to each key until one is not empty: its arguments are the key, `MIN` or `MAX`, and the count. */
export const popPairs: KeyFunction<SortedSet> = {
  type: SORTED_SET,
  *run(members, { args: [, , end, count], out }) {
    yield* writeMembers(out, yield* popped(members, keyword(end) === 'MAX', Number(count)), true, true);
    return undefined;
  },
};

/** `ZPOPMIN`, `ZPOPMAX`. */
export const poppingCommands: readonly CommandRow[] = [
  popRow('zpopmin', 'Remove the members with the lowest scores from a sorted set and return them', false),
  popRow('zpopmax', 'Remove the members with the highest scores from a sorted set and return them', true),
];
