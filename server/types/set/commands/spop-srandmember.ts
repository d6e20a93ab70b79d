/** `SPOP` and `SRANDMEMBER`: random members of a set. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import type { Random } from '../../../../cluster/ports/random.js';
import { parsePopCount } from '../../../commands/arguments/pop-arguments.js';
import { parseSampleOptions } from '../../../commands/arguments/sample-arguments.js';
import type { CommandRow } from '../../../commands/command.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { binary, writeReply } from '../../../commands/reply.js';
import { randomNames } from '../../../datatypes/random-names.js';
import { replySizeError } from '../../../datatypes/reply-size.js';
import { eachOf } from '../../../datatypes/work.js';
import { type MemberSet, SET } from '../member-set.js';
import { writeMembers } from './member-replies.js';

function* popRandom(set: MemberSet, count: number, random: Random): Work<readonly string[]> {
  const members = yield* randomNames(set, count, random);
  yield* eachOf(members, (member) => set.delete(member));
  return members;
}

export const setRandomCommands: readonly CommandRow[] = [
  onParsed(SET, {
    name: 'spop',
    complexity: 'O(N+M) to load all N elements and pick M',
    summary: 'Remove random members from a set and return them',
    parse: parsePopCount,
    *run(set, count, { out, random }) {
      const members = yield* popRandom(set, count ?? 1, random);
      if (count !== undefined) yield* writeMembers(out, members);
      else writeReply(out, members.map(binary)[0]);
      return undefined;
    },
  }),
  onParsed(SET, {
    name: 'srandmember',
    complexity: 'O(N+M) to load all N elements and pick M',
    summary: 'Get random members of a set. With a negative count they may repeat',
    parse: (args) => parseSampleOptions(args).count,
    *run(set, count, { out, random }) {
      const members = yield* randomNames(set, count ?? 1, random);
      if (count !== undefined) {
        const error = count < 0 ? replySizeError(members.map(({ length }) => length)) : undefined;
        if (error === undefined) yield* writeMembers(out, members, 'array');
        return error;
      }
      writeReply(out, members.map(binary)[0]);
      return undefined;
    },
  }),
];
