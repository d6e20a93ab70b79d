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
import { hasSameBytes, partOf } from '../bytes/short-bytes.js';
import { readU64 } from '../bytes/words.js';
import type { Placement } from '../placement/placement.js';
import { countReachable } from '../placement/target.js';
import type { Receipts, Ticket } from '../quorum/batches/receipts.js';
import type { NodeId } from '../ring/ring.js';
import type { Dot } from '../versioning/object.js';
import type { LinkNotices } from '../wire/link-notices.js';
import { writeDotReply } from './forward-message.js';

const CONFIRMED_AT = 20;
const ID_AT = CONFIRMED_AT + 8;
const REPLY_AT = ID_AT + 8;
const MEMORY = Buffer.allocUnsafeSlow(64);

export class PutReceipts {
  /** Consecutive receipts usually have the same origin. */
  #origin: NodeId;
  readonly #originBytes: Buffer;

  constructor(
    private readonly self: NodeId,
    private readonly receipts: Receipts,
    private readonly notices: LinkNotices,
  ) {
    this.#origin = self;
    this.#originBytes = Buffer.from(self, 'hex');
    notices.receive = (leader, body) => this.#receive(leader, body);
  }

  /** Call at the leader, before anything that depends on the write is sent. */
  issue(origin: NodeId, { id, confirmed }: Ticket, dot: Dot, { targets, written }: Placement): void {
    if (origin !== this.#origin) this.#originBytes.write(origin, 'hex');
    this.#origin = origin;
    const writer = new FieldWriter(MEMORY).raw(this.#originBytes).u64(confirmed).u64(id).u32(0);
    writeDotReply(writer, dot);
    writer.patchLength(REPLY_AT + 4);
    const body = writer.finish();
    this.#keep(this.self, origin, body);
    // Any other node can be a fallback.
    const count = countReachable(targets, 0, written) === written ? written : targets.length;
    for (let at = 0; at < count; at++) if (targets[at].peer !== undefined) this.notices.send(targets[at].id, body);
  }

  #receive(leader: NodeId, body: Buffer): string | undefined {
    if (body.length < REPLY_AT) return 'NOTICE is truncated';
    if (!hasSameBytes(this.#originBytes, body, 0, CONFIRMED_AT)) {
      body.copy(this.#originBytes, 0, 0, CONFIRMED_AT);
      this.#origin = this.#originBytes.toString('hex') as NodeId;
    }
    // The origin has been told that this node lacks the write, and has sent it again.
    if (this.receipts.hasFenced(this.#origin, readU64(body, ID_AT))) return 'a write arrived after it was fenced';
    this.#keep(leader, this.#origin, body);
    return undefined;
  }

  #keep(leader: NodeId, origin: NodeId, body: Buffer): void {
    const [confirmed, id] = [readU64(body, CONFIRMED_AT), readU64(body, ID_AT)];
    this.receipts.keep(
      leader,
      { origin, confirmed, firstId: id, lastId: id, bytes: partOf(body, ID_AT, body.length) },
      true,
    );
  }
}
