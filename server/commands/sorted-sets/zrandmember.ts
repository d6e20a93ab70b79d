import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { replySizeError } from '../../datatypes/reply-size.js';
import { type Member, SORTED_SET, type SortedSet } from '../../datatypes/sorted-set.js';
import { parseSampleOptions } from '../arguments/sample-arguments.js';
import type { CommandRow } from '../command.js';
import { onParsed } from '../parsed-row.js';
import { writeMembers } from './member-replies.js';
import { membersOf } from './rank-ranges.js';

function sampleMembers(members: SortedSet, count: number): readonly Member[] {
  const { size } = members;
  // Like Redis, return the entire set in descending order.
  if (count >= size) return runToCompletion(membersOf(members, { rank: size - 1, count: size, isReverse: true }));
  const ranks =
    count < 0 ? Array.from({ length: size === 0 ? 0 : -count }, () => randomIndex(size)) : distinctRanks(size, count);
  return Array.from(ranks, (rank) => members.at(rank)).filter((member) => member !== undefined);
}

/** Samples distinct ranks uniformly with Floyd's algorithm. */
function distinctRanks(size: number, count: number): ReadonlySet<number> {
  const ranks = new Set<number>();
  for (let last = size - count; last < size; last++) {
    const rank = randomIndex(last + 1);
    ranks.add(ranks.has(rank) ? last : rank);
  }
  return ranks;
}

function randomIndex(end: number): number {
  return Math.floor(Math.random() * end);
}

/** `ZRANDMEMBER`. */
export const randomMemberCommands: readonly CommandRow[] = [
  onParsed(SORTED_SET, {
    name: 'zrandmember',
    complexity: 'O(N) where N is the number of members returned.',
    summary: 'Get random members of a sorted set. With a negative count they may repeat',
    parse: (args) => parseSampleOptions(args, 'WITHSCORES'),
    *run(members, { count, withValues }, { out }) {
      if (count !== undefined) {
        const found = sampleMembers(members, count);
        const error = count < 0 ? replySizeError(found.map(({ name }) => name.length)) : undefined;
        if (error === undefined) yield* writeMembers(out, found, withValues);
        return error;
      }
      const member = members.at(randomIndex(members.size));
      if (member === undefined) out.nullBulk();
      else out.bulk(Buffer.from(member.name, 'latin1'));
      return undefined;
    },
  }),
];
