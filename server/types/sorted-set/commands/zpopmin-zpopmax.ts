/** Commands that remove the members with the lowest or the highest scores and return them. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { parsePopCount } from '../../../commands/arguments/pop-arguments.js';
import { keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { onParsed } from '../../../commands/parsed-row.js';
import type { KeyFunction } from '../../../datatypes/key-type.js';
import { ORDER } from '../../../datatypes/needed-elements.js';
import { type Member, SORTED_SET, type SortedSet } from '../sorted-set.js';
import { writeMembers } from './member-replies.js';

export const POPPING_COST = 'O(M*log(N)) to remove M of N members, once the set is loaded or indexed';

function* popMembers(members: SortedSet, isMax: boolean, limit: number): Work<readonly Member[]> {
  const { size } = members;
  const count = Math.min(limit, size);
  const found = yield* members.removeAt(isMax ? size - count : 0, count);
  return isMax ? found.toReversed() : found;
}

function popRow(name: string, summary: string, isMax: boolean): CommandRow {
  return onParsed(SORTED_SET, {
    name,
    needs: ORDER,
    complexity: POPPING_COST,
    summary,
    parse: parsePopCount,
    *run(members, count, { out }) {
      const found = yield* popMembers(members, isMax, count ?? 1);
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

/** The per-key step of `ZMPOP`, tried until a key is non-empty. Arguments: key, `MIN` or `MAX`, count. */
export const popPairs: KeyFunction<SortedSet> = {
  type: SORTED_SET,
  needs: ORDER,
  *run(members, { args: [, , end, count], out }) {
    yield* writeMembers(out, yield* popMembers(members, keyword(end) === 'MAX', Number(count)), true, true);
    return undefined;
  },
};

/** `ZPOPMIN`, `ZPOPMAX`. */
export const zpopCommands: readonly CommandRow[] = [
  popRow('zpopmin', 'Remove the members with the lowest scores from a sorted set and return them', false),
  popRow('zpopmax', 'Remove the members with the highest scores from a sorted set and return them', true),
];
