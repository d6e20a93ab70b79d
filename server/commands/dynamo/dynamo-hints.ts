import type { Member } from '../../../cluster/membership/membership.js';
import type { PendingHints } from '../../../cluster/repair/handoff/hinted-handoff.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { writeReply } from '../reply.js';
import { nodeFields } from './dynamo-replies.js';

/** One entry of `DYNAMO HINTS`: a node that has missed writes. */
export interface ShownHints extends PendingHints {
  /** Undefined if the target node has left the cluster. */
  readonly member: Member | undefined;
  readonly isReachable: boolean;
}

/** `{hints, bytes, loaded, targets: [{…}, …]}`. `isLoaded`: hints from before the last start are included. */
export function writeHints(out: ReplyBuffer, targets: readonly ShownHints[], isLoaded: boolean, nowMs: number): void {
  writeReply(out, {
    hints: targets.reduce((sum, { count }) => sum + count, 0),
    bytes: targets.reduce((sum, { bytes }) => sum + bytes, 0),
    loaded: isLoaded,
    targets: targets.map(({ target, member, isReachable, count, bytes, oldestMs, delivering }) => ({
      ...nodeFields(target, member),
      reachable: isReachable,
      hints: count,
      bytes,
      oldest: oldestMs === 0 ? undefined : new Date(oldestMs).toISOString(),
      'oldest-ms-ago': oldestMs === 0 ? 0 : Math.max(0, Math.round(nowMs - oldestMs)),
      delivering,
    })),
  });
}
