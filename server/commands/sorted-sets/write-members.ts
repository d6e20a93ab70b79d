import type { Work } from '../../../cluster/collections/key-command.js';
import type { Member } from '../../datatypes/sorted-set.js';
import { eachOf } from '../../datatypes/work.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';

/** Members in a row. With scores they are pairs for clients of RESP3, and for others too if they are `alwaysPairs`. */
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
    out.bulk(Buffer.from(name, 'latin1'));
    if (hasScores) out.double(score);
  });
}
