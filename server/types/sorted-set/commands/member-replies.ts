import type { Work } from '../../../../cluster/collections/key-command.js';
import { eachOf } from '../../../datatypes/work.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';
import type { Member } from '../sorted-set.js';

/**
 * Writes members as an array. With scores, RESP3 gets [member, score] pairs and RESP2 a flat list, unless `alwaysPairs`
 * is set.
 */
export function* writeMembers(
  out: ReplyBuffer,
  members: readonly Member[],
  hasScores: boolean,
  alwaysPairs = false,
): Work<void> {
  const arePairs = hasScores && (alwaysPairs || out.resp === 3);
  out.array(hasScores && !arePairs ? members.length * 2 : members.length);
  yield* eachOf(members, ({ name, score }) => {
    if (arePairs) out.array(2);
    out.bulkBinary(name);
    if (hasScores) out.double(score);
  });
}
