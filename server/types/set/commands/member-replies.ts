import type { Work } from '../../../../cluster/collections/key-command.js';
import { eachOf } from '../../../datatypes/work.js';
import type { ReplyBuffer } from '../../../protocol/resp/reply-buffer.js';

/** Writes members as a set, or as an array. */
export function* writeMembers(
  out: ReplyBuffer,
  members: Iterable<string> & { readonly length: number },
  as: 'set' | 'array' = 'set',
): Work<void> {
  out[as](members.length);
  yield* eachOf(members, (member) => out.bulk(Buffer.from(member, 'latin1')));
}
