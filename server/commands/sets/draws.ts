/** `SPOP` and `SRANDMEMBER`: members by chance. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { drawn } from '../../collections/lots.js';
import { type MemberSet, SET } from '../../collections/member-set.js';
import { replyFault } from '../../collections/reply-fault.js';
import { eachOf } from '../../collections/work.js';
import { readDraw } from '../arguments/draw-arguments.js';
import { parseInt64 } from '../arguments/words.js';
import type { CommandRow } from '../command.js';
import { SYNTAX_ERROR } from '../command-error.js';
import { onKey } from '../on-key.js';
import { writeMembers } from './write-members.js';

function popRefusal([, , count, ...more]: readonly Buffer[]): string | undefined {
  if (more.length > 0) return SYNTAX_ERROR;
  return count === undefined || (parseInt64(count) ?? -1n) >= 0n
    ? undefined
    : 'ERR value is out of range, must be positive';
}

function drawRefusal(args: readonly Buffer[]): string | undefined {
  const draw = readDraw(args);
  return typeof draw === 'string' ? draw : undefined;
}

function* popped(set: MemberSet, count: number): Work<readonly string[]> {
  const members = yield* drawn(set, count);
  yield* eachOf(members, (member) => set.delete(member));
  return members;
}

/** `SPOP` and `SRANDMEMBER`. */
export const drawCommands: readonly CommandRow[] = [
  onKey(SET, {
    name: 'spop',
    complexity: 'Without the count argument O(1), otherwise O(N) where N is the value of the passed count.',
    summary: 'Remove random members from a set and return them',
    check: popRefusal,
    *run(set, { args: [, , count], out }) {
      const members = yield* popped(set, Number(count ?? 1));
      if (count !== undefined) {
        yield* writeMembers(out, members);
        return undefined;
      }
      const [member] = members;
      if (member === undefined) out.nullBulk();
      else out.bulk(Buffer.from(member, 'latin1'));
      return undefined;
    },
  }),
  onKey(SET, {
    name: 'srandmember',
    complexity: 'Without the count argument O(1), otherwise O(N) where N is the absolute value of the passed count.',
    summary: 'Get random members of a set. With a negative count they may repeat',
    check: drawRefusal,
    *run(set, { args: [, , count], out }) {
      const members = yield* drawn(set, Number(count ?? 1));
      if (count !== undefined) {
        const fault = Number(count) < 0 ? replyFault(members.map(({ length }) => length)) : undefined;
        if (fault === undefined) yield* writeMembers(out, members, 'array');
        return fault;
      }
      const [member] = members;
      if (member === undefined) out.nullBulk();
      else out.bulk(Buffer.from(member, 'latin1'));
      return undefined;
    },
  }),
];
