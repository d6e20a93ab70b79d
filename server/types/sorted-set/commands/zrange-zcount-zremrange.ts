/** The `ZRANGE` and `ZREMRANGEBY…` families, `ZCOUNT` and `ZLEXCOUNT`. */

import type { CommandRow } from '../../../commands/command.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { ORDER } from '../../../datatypes/needed-elements.js';
import { SORTED_SET, type SortedSet } from '../sorted-set.js';
import { writeMembers } from './member-replies.js';
import { parseLexBounds, parseScoreBounds, type RangeForm, readRange, readRanks } from './range-arguments.js';
import { type Bounds, membersOf, type RankRange, rangeOfRanks, rangeWithin } from './rank-ranges.js';

const COUNT_COST = 'O(log(N)) for N members, once the set is loaded or indexed';

type Named = Pick<CommandRow, 'name' | 'summary'>;
type ReadBounds = (min: Buffer, max: Buffer) => Bounds;

function rangeRow(row: Named, form: RangeForm): CommandRow {
  return onParsed(SORTED_SET, {
    ...row,
    needs: ORDER,
    complexity: 'O(log(N)+M) to return M of N members, once the set is loaded or indexed',
    parse: (args) => readRange(args, form),
    *run(members, { section, withScores }, { out }) {
      if (members.size === 0) out.array(0);
      else yield* writeMembers(out, yield* membersOf(members, section(members)), withScores);
      return undefined;
    },
  });
}

function countRow(row: Named, read: ReadBounds): CommandRow {
  return onParsed(SORTED_SET, {
    ...row,
    needs: ORDER,
    complexity: COUNT_COST,
    parse: ([, , min, max]) => read(min as Buffer, max as Buffer),
    run(members, bounds, { out }) {
      out.integer(rangeWithin(members, bounds).count);
      return undefined;
    },
  });
}

type FindSection = (members: SortedSet) => RankRange;

function removalRow(row: Named, read: (min: Buffer, max: Buffer) => FindSection): CommandRow {
  return onParsed(SORTED_SET, {
    ...row,
    needs: ORDER,
    complexity: 'O(M*log(N)) to remove M of N members, once the set is loaded or indexed',
    parse: ([, , min, max]) => read(min as Buffer, max as Buffer),
    *run(members, find, { out }) {
      const { rank, count } = find(members);
      yield* members.removeAt(rank, count);
      out.integer(count);
      return undefined;
    },
  });
}

function within(read: ReadBounds): (min: Buffer, max: Buffer) => FindSection {
  return (min, max) => {
    const bounds = read(min, max);
    return (members) => rangeWithin(members, bounds);
  };
}

function betweenRanks(first: Buffer, last: Buffer): FindSection {
  const ranks = readRanks(first, last);
  return (members) => rangeOfRanks(members, ...ranks, false);
}

export const rangeCommands: readonly CommandRow[] = [
  rangeRow(
    { name: 'zrange', summary: 'Get the members of a sorted set in a rank, score or lexicographical range' },
    {},
  ),
  rangeRow(
    { name: 'zrevrange', summary: 'Get the members of a sorted set between two ranks, in reverse order' },
    { by: 'rank', isReverse: true },
  ),
  rangeRow(
    { name: 'zrangebyscore', summary: 'Get the members of a sorted set between two scores' },
    { by: 'score', isReverse: false },
  ),
  rangeRow(
    { name: 'zrevrangebyscore', summary: 'Get the members of a sorted set between two scores, in reverse order' },
    { by: 'score', isReverse: true },
  ),
  rangeRow(
    {
      name: 'zrangebylex',
      summary: 'Get the members of a sorted set in a lexicographical range, if all scores are equal',
    },
    { by: 'name', isReverse: false },
  ),
  rangeRow(
    {
      name: 'zrevrangebylex',
      summary: 'Get the members of a sorted set in a lexicographical range, in reverse order, if all scores are equal',
    },
    { by: 'name', isReverse: true },
  ),
  countRow({ name: 'zcount', summary: 'Count the members of a sorted set between two scores' }, parseScoreBounds),
  countRow(
    {
      name: 'zlexcount',
      summary: 'Count the members of a sorted set in a lexicographical range, if all scores are equal',
    },
    parseLexBounds,
  ),
  removalRow(
    { name: 'zremrangebyrank', summary: 'Remove the members of a sorted set between two ranks' },
    betweenRanks,
  ),
  removalRow(
    { name: 'zremrangebyscore', summary: 'Remove the members of a sorted set between two scores' },
    within(parseScoreBounds),
  ),
  removalRow(
    {
      name: 'zremrangebylex',
      summary: 'Remove the members of a sorted set in a lexicographical range, if all scores are equal',
    },
    within(parseLexBounds),
  ),
];
