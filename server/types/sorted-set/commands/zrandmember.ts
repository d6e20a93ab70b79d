import { runToCompletion } from '../../../../cluster/collections/key-command.js';
import type { Random } from '../../../../cluster/ports/random.js';
import { parseSampleOptions } from '../../../commands/arguments/sample-arguments.js';
import type { CommandRow } from '../../../commands/command.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { replySizeError } from '../../../datatypes/reply-size.js';
import { type Member, SORTED_SET, type SortedSet } from '../sorted-set.js';
import { writeMembers } from './member-replies.js';
import { membersOf } from './rank-ranges.js';

function sampleMembers(members: SortedSet, count: number, random: Random): readonly Member[] {
  const { size } = members;
  // Like Redis, return the entire set in descending order.
  if (count >= size) return runToCompletion(membersOf(members, { rank: size - 1, count: size, isReverse: true }));
  const ranks =
    count < 0
      ? Array.from({ length: size === 0 ? 0 : -count }, () => random.below(size))
      : distinctRanks(size, count, random);
  return Array.from(ranks, (rank) => members.at(rank)).filter((member) => member !== undefined);
}

/** Samples distinct ranks uniformly with Floyd's algorithm. */
function distinctRanks(size: number, count: number, random: Random): ReadonlySet<number> {
  const ranks = new Set<number>();
  for (let last = size - count; last < size; last++) {
    const rank = random.below(last + 1);
    ranks.add(ranks.has(rank) ? last : rank);
  }
  return ranks;
}

/** `ZRANDMEMBER`. */
export const randomMemberCommands: readonly CommandRow[] = [
  onParsed(SORTED_SET, {
    name: 'zrandmember',
    complexity: 'O(N+M) to load all N elements and pick M',
    summary: 'Get random members of a sorted set. With a negative count they may repeat',
    parse: (args) => parseSampleOptions(args, 'WITHSCORES'),
    *run(members, { count, withValues }, { out, random }) {
      if (count !== undefined) {
        const found = sampleMembers(members, count, random);
        const error = count < 0 ? replySizeError(found.map(({ name }) => name.length)) : undefined;
        if (error === undefined) yield* writeMembers(out, found, withValues);
        return error;
      }
      const member = members.size === 0 ? undefined : members.at(random.below(members.size));
      if (member === undefined) out.nullBulk();
      else out.bulk(Buffer.from(member.name, 'latin1'));
      return undefined;
    },
  }),
];
