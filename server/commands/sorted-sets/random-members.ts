import { workNow } from '../../../cluster/collections/key-command.js';
import { replyFault } from '../../datatypes/reply-fault.js';
import { type Member, SORTED_SET, type SortedSet } from '../../datatypes/sorted-set.js';
import { readDraw } from '../arguments/draw-arguments.js';
import type { CommandRow } from '../command.js';
import { onParsed } from '../parsed-row.js';
import { membersOf } from './sections.js';
import { writeMembers } from './write-members.js';

function drawn(members: SortedSet, count: number): readonly Member[] {
  const { size } = members;
  // As in Redis, the last one first.
  if (count >= size) return workNow(membersOf(members, { rank: size - 1, count: size, isBack: true }));
  const ranks =
    count < 0 ? Array.from({ length: size === 0 ? 0 : -count }, () => lot(size)) : differentRanks(size, count);
  return Array.from(ranks, (rank) => members.at(rank)).filter((member) => member !== undefined);
}

/** Floyd's algorithm: each choice is as likely as any other. */
function differentRanks(size: number, count: number): ReadonlySet<number> {
  const ranks = new Set<number>();
  for (let last = size - count; last < size; last++) {
    const rank = lot(last + 1);
    ranks.add(ranks.has(rank) ? last : rank);
  }
  return ranks;
}

function lot(end: number): number {
  return Math.floor(Math.random() * end);
}

/** `ZRANDMEMBER`. */
export const randomMemberCommands: readonly CommandRow[] = [
  onParsed(SORTED_SET, {
    name: 'zrandmember',
    complexity: 'O(N) where N is the number of members returned.',
    summary: 'Get random members of a sorted set. With a negative count they may repeat',
    parse: (args) => readDraw(args, 'WITHSCORES'),
    *run(members, { count, showsValues }, { out }) {
      if (count !== undefined) {
        const found = drawn(members, count);
        const fault = count < 0 ? replyFault(found.map(({ name }) => name.length)) : undefined;
        if (fault === undefined) yield* writeMembers(out, found, showsValues);
        return fault;
      }
      const member = members.at(lot(members.size));
      if (member === undefined) out.nullBulk();
      else out.bulk(Buffer.from(member.name, 'latin1'));
      return undefined;
    },
  }),
];
