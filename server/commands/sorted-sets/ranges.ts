/** Commands that give, count or remove members by rank, score or name. */

import { SORTED_SET, type SortedSet } from '../../datatypes/sorted-set.js';
import type { CommandRow } from '../command.js';
import { onParsed } from '../parsed-row.js';
import { type RangeForm, readNames, readRange, readRanks, readScores } from './range-arguments.js';
import { type Bounds, membersOf, type Section, sectionOfRanks, sectionWithin } from './sections.js';
import { writeMembers } from './write-members.js';

const COST = 'O(log(N)+M) where N is the number of members in the sorted set and M the number of those that are';
const COUNT_COST = 'O(log(N)) where N is the number of members in the sorted set.';

type Named = Pick<CommandRow, 'name' | 'summary'>;
type ReadBounds = (min: Buffer, max: Buffer) => Bounds;

function rangeRow(row: Named, form: RangeForm): CommandRow {
  return onParsed(SORTED_SET, {
    ...row,
    complexity: `${COST} returned.`,
    parse: (args) => readRange(args, form),
    *run(members, { section, showsScores }, { out }) {
      if (members.size === 0) out.array(0);
      else yield* writeMembers(out, yield* membersOf(members, section(members)), showsScores);
      return undefined;
    },
  });
}

function countRow(row: Named, read: ReadBounds): CommandRow {
  return onParsed(SORTED_SET, {
    ...row,
    complexity: COUNT_COST,
    parse: ([, , min, max]) => read(min as Buffer, max as Buffer),
    run(members, bounds, { out }) {
      out.integer(sectionWithin(members, bounds).count);
      return undefined;
    },
  });
}

type FindSection = (members: SortedSet) => Section;

function removalRow(row: Named, read: (min: Buffer, max: Buffer) => FindSection): CommandRow {
  return onParsed(SORTED_SET, {
    ...row,
    complexity: `${COST} removed.`,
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
    return (members) => sectionWithin(members, bounds);
  };
}

function betweenRanks(first: Buffer, last: Buffer): FindSection {
  const ranks = readRanks(first, last);
  return (members) => sectionOfRanks(members, ...ranks, false);
}

/** `ZRANGE` and its kin, `ZCOUNT`, `ZLEXCOUNT`, `ZREMRANGEBYRANK`, `ZREMRANGEBYSCORE`, `ZREMRANGEBYLEX`. */
export const rangeCommands: readonly CommandRow[] = [
  rangeRow({ name: 'zrange', summary: 'Get the members of a sorted set between two ranks, scores or names' }, {}),
  rangeRow(
    { name: 'zrevrange', summary: 'Get the members of a sorted set between two ranks, the last one first' },
    { by: 'rank', isBack: true },
  ),
  rangeRow(
    { name: 'zrangebyscore', summary: 'Get the members of a sorted set between two scores' },
    { by: 'score', isBack: false },
  ),
  rangeRow(
    { name: 'zrevrangebyscore', summary: 'Get the members of a sorted set between two scores, the last one first' },
    { by: 'score', isBack: true },
  ),
  rangeRow(
    { name: 'zrangebylex', summary: 'Get the members of a sorted set between two names, if all scores are equal' },
    { by: 'name', isBack: false },
  ),
  rangeRow(
    {
      name: 'zrevrangebylex',
      summary: 'Get the members of a sorted set between two names, the last one first, if all scores are equal',
    },
    { by: 'name', isBack: true },
  ),
  countRow({ name: 'zcount', summary: 'Count the members of a sorted set between two scores' }, readScores),
  countRow(
    { name: 'zlexcount', summary: 'Count the members of a sorted set between two names, if all scores are equal' },
    readNames,
  ),
  removalRow(
    { name: 'zremrangebyrank', summary: 'Remove the members of a sorted set between two ranks' },
    betweenRanks,
  ),
  removalRow(
    { name: 'zremrangebyscore', summary: 'Remove the members of a sorted set between two scores' },
    within(readScores),
  ),
  removalRow(
    {
      name: 'zremrangebylex',
      summary: 'Remove the members of a sorted set between two names, if all scores are equal',
    },
    within(readNames),
  ),
];
