/**
 * HOT PATH. The receipts of forwarded plain writes, which the leader stores without a commit record. A receipt names
 * the write's dot. It precedes on each link whatever could show the write to another replica: the put, a read, a
 * repair or a later record. A node without the receipt therefore has not got the write from the leader.
 *
 * ```
 *   NOTICE   origin 20 | confirmed u64 | id u64 | reply bytes
 * ```
 */

import { FieldWriter } from '../bytes/byte-fields.js';
import { copyBytes, hasSameBytes } from '../bytes/short-bytes.js';
import { readU64 } from '../bytes/words.js';
import type { Placement } from '../placement/placement.js';
import { countReachable } from '../placement/target.js';
import { PUT_ENTRY_BYTES } from '../quorum/batches/put-log.js';
import type { Receipts, Ticket } from '../quorum/batches/receipts.js';
import type { NodeId } from '../ring/ring.js';
import type { Dot } from '../versioning/object.js';
import type { LinkNotices } from '../wire/link-notices.js';
import { writeDotReply } from './forward-message.js';

const CONFIRMED_AT = 20;
const ENTRY_AT = CONFIRMED_AT + 8;
const NOTICE_BYTES = ENTRY_AT + PUT_ENTRY_BYTES;

export class PutReceipts {
  /** The latest notice, or at least its origin. Consecutive receipts usually have the same. */
  readonly #notice = Buffer.alloc(NOTICE_BYTES);
  readonly #originBytes = this.#notice.subarray(0, CONFIRMED_AT);
  readonly #writer = new FieldWriter(this.#notice);
  #origin: NodeId;

  constructor(
    private readonly self: NodeId,
    private readonly receipts: Receipts,
    private readonly notices: LinkNotices,
  ) {
    this.#origin = self;
    this.#writer.hex(self, CONFIRMED_AT);
    notices.receive = (leader, bytes, start, end) => this.#receive(leader, bytes, start, end);
  }

  /** Call at the leader, before anything that depends on the write is sent. */
  issue(origin: NodeId, { id, confirmed }: Ticket, dot: Dot, { targets, written }: Placement): void {
    const writer = this.#writer;
    if (origin !== this.#origin) writer.truncate(0).hex(origin, CONFIRMED_AT);
    this.#origin = origin;
    const { length } = writer.truncate(CONFIRMED_AT).u64(confirmed).u64(id).u32(0);
    writeDotReply(writer, dot);
    writer.patchLength(length);
    this.receipts.putLogOf(origin, this.self).add(this.#notice, ENTRY_AT, confirmed);
    // Any other node can be a fallback.
    const count = countReachable(targets, 0, written) === written ? written : targets.length;
    for (let at = 0; at < count; at++)
      if (targets[at].peer !== undefined) this.notices.send(targets[at].id, this.#notice);
  }

  #receive(leader: NodeId, bytes: Buffer, start: number, end: number): string | undefined {
    if (end - start !== NOTICE_BYTES) return 'NOTICE has the wrong length';
    if (!hasSameBytes(this.#originBytes, bytes, start, start + CONFIRMED_AT)) {
      copyBytes(bytes, start, start + CONFIRMED_AT, this.#notice, 0);
      this.#origin = bytes.toString('hex', start, start + CONFIRMED_AT) as NodeId;
    }
    // The origin has been told that this node lacks the write, and has sent it again.
    if (this.receipts.hasFenced(this.#origin, readU64(bytes, start + ENTRY_AT)))
      return 'a write arrived after it was fenced';
    this.receipts.putLogOf(this.#origin, leader).add(bytes, start + ENTRY_AT, readU64(bytes, start + CONFIRMED_AT));
    return undefined;
  }
}
