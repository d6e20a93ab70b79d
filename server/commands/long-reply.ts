/** Replies that take long to write. They are written aside, in steps, and then moved to their place at once. */
import type { Work } from '../../cluster/collections/key-command.js';
import { workNow } from '../../cluster/collections/key-command.js';
import type { ReplySlot } from '../net/reply-line.js';
import { ReplyBuffer } from '../resp/reply-buffer.js';
import { BufferPool } from '../resp/reply-memory.js';
import { type Steps, workStep } from './steps.js';

/** So many items are written at once. */
const ITEMS_AT_ONCE_MAX = 1_000;

/** Prepares a reply of `count` items. Returns what gives it to the slot, once the command is known to have succeeded. */
export function* replyStep(slot: ReplySlot, count: number, write: (out: ReplyBuffer) => Work<void>): Steps<() => void> {
  if (count <= ITEMS_AT_ONCE_MAX) return () => workNow(write(slot.out));
  const aside = new ReplyBuffer(new BufferPool());
  aside.resp = slot.out.resp;
  yield* workStep(write(aside));
  return () => slot.out.append(aside);
}
