/** `ZCARD`, `ZSCORE`, `ZMSCORE`, `ZRANK`, `ZREVRANK` and `ZSCAN`. */

import { keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { SYNTAX_ERROR, wrongArity } from '../../../commands/command-error.js';
import { elementScan, isPacked } from '../../../commands/element-scan.js';
import { onKey } from '../../../commands/on-key.js';
import { LOOKED_UP, NAMED, ORDER_AND_NAMED } from '../../../datatypes/needed-elements.js';
import { doubleText } from '../../../protocol/resp/number-text.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';
import { SORTED_SET, type SortedSet } from '../sorted-set.js';

/** Redis's default `zset-max-listpack-entries`. */
const PACKED_MEMBERS_MAX = 128;
const RANK_COST = 'O(log(N)) for N members, once the set is loaded or indexed';

function writeScore(members: SortedSet, name: Buffer, out: ReplyBuffer): void {
  const score = members.score(name.toString('latin1'));
  if (score === undefined) out.nullBulk();
  else out.double(score);
}

/** `ZRANK` and `ZREVRANK`. */
function rankRow(name: string, summary: string, isReverse: boolean): CommandRow {
  return onKey(SORTED_SET, {
    name,
    needs: ORDER_AND_NAMED,
    complexity: RANK_COST,
    summary,
    check(args) {
      if (args.length > 4) return wrongArity(name);
      return args.length === 4 && keyword(args[3]) !== 'WITHSCORE' ? SYNTAX_ERROR : undefined;
    },
    run(members, { args, out }) {
      const member = args[2].toString('latin1');
      const rank = members.rank(member);
      const rankOnly = args.length === 3;
      if (rank === undefined) {
        if (rankOnly) out.nullBulk();
        else out.nullArray();
        return undefined;
      }
      if (!rankOnly) out.array(2);
      out.integer(isReverse ? members.size - 1 - rank : rank);
      if (!rankOnly) out.double(members.score(member) ?? 0);
      return undefined;
    },
  });
}

function scannedScore(score: number): Buffer {
  return Buffer.from(doubleText(score + 0));
}

export const memberCommands: readonly CommandRow[] = [
  onKey(SORTED_SET, {
    name: 'zcard',
    needs: NAMED,
    summary: 'Count the members of a sorted set',
    run(members, { out }) {
      out.integer(members.size);
      return undefined;
    },
  }),
  onKey(SORTED_SET, {
    name: 'zscore',
    needs: LOOKED_UP,
    summary: 'Get the score of a member of a sorted set',
    run(members, { args, out }) {
      writeScore(members, args[2] as Buffer, out);
      return undefined;
    },
  }),
  onKey(SORTED_SET, {
    name: 'zmscore',
    needs: LOOKED_UP,
    complexity: 'O(M) for M named members',
    summary: 'Get the scores of members of a sorted set',
    run(members, { args, out }) {
      out.array(args.length - 2);
      for (const name of args.slice(2)) writeScore(members, name, out);
      return undefined;
    },
  }),
  rankRow('zrank', 'Get the rank of a member of a sorted set, by ascending score', false),
  rankRow('zrevrank', 'Get the rank of a member of a sorted set, by descending score', true),
  onKey(SORTED_SET, {
    name: 'zscan',
    complexity: 'O(C) per call with COUNT C; a small collection is read whole',
    summary: 'Iterate over the members of a sorted set and their scores. A scan can continue at any node',
    ...elementScan<SortedSet>(
      (members) => isPacked(members, PACKED_MEMBERS_MAX),
      (members, name) => [scannedScore(members.score(name) ?? 0)],
      'NOSCORES',
    ),
  }),
];
