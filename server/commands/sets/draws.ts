/** `SPOP` and `SRANDMEMBER`: members by chance. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { drawn } from '../../datatypes/lots.js';
import { type MemberSet, SET } from '../../datatypes/member-set.js';
import { replyFault } from '../../datatypes/reply-fault.js';
import { eachOf } from '../../datatypes/work.js';
import { readDraw } from '../arguments/draw-arguments.js';
import { readPopCount } from '../arguments/multiple-pop.js';
import type { CommandRow } from '../command.js';
import { onParsed } from '../parsed-row.js';
import { binary, writeReply } from '../reply.js';
import { writeMembers } from './write-members.js';

function* popped(set: MemberSet, count: number): Work<readonly string[]> {
  const members = yield* drawn(set, count);
  yield* eachOf(members, (member) => set.delete(member));
  return members;
}

/** `SPOP` and `SRANDMEMBER`. */
export const drawCommands: readonly CommandRow[] = [
  onParsed(SET, {
    name: 'spop',
    complexity: 'Without the count argument O(1), otherwise O(N) where N is the value of the passed count.',
    summary: 'Remove random members from a set and return them',
    parse: readPopCount,
    *run(set, count, { out }) {
      const members = yield* popped(set, count ?? 1);
      if (count !== undefined) yield* writeMembers(out, members);
      else writeReply(out, members.map(binary)[0]);
      return undefined;
    },
  }),
  onParsed(SET, {
    name: 'srandmember',
    complexity: 'Without the count argument O(1), otherwise O(N) where N is the absolute value of the passed count.',
    summary: 'Get random members of a set. With a negative count they may repeat',
    parse: (args) => readDraw(args).count,
    *run(set, count, { out }) {
      const members = yield* drawn(set, count ?? 1);
      if (count !== undefined) {
        const fault = count < 0 ? replyFault(members.map(({ length }) => length)) : undefined;
        if (fault === undefined) yield* writeMembers(out, members, 'array');
        return fault;
      }
      writeReply(out, members.map(binary)[0]);
      return undefined;
    },
  }),
];
