/**
 * HOT PATH. A notice is a frame without a reply that precedes everything that this node sends to a peer afterwards, on
 * both of their links. It causes no write of its own, so a peer that gets nothing else may never get it.
 */
import type { NodeId } from '../ring/ring.js';
import type { BatchedWriter } from './batched-writer.js';
import type { PeerIdentity } from './handshake.js';
import { NOTICE_BYTES_HELD_MAX } from './limits.js';
import { appendFrame, NOTICE } from './messages.js';
import { FEATURE_VERSIONS } from './versions.js';

/** Returns a reason to close the link, whose later frames are then ignored. The body is valid only during the call. */
export type NoticeHandler = (from: NodeId, bytes: Buffer, start: number, end: number) => string | undefined;

export class LinkNotices {
  receive: NoticeHandler = () => undefined;
  readonly #writers = new Map<NodeId, readonly BatchedWriter[]>();

  /** Call when a link's handshake is done. */
  addLink({ nodeId, version }: PeerIdentity, writer: BatchedWriter): void {
    if (version >= FEATURE_VERSIONS.putReceipts) this.#writers.set(nodeId, [...this.#writersOf(nodeId), writer]);
  }

  removeLink({ nodeId }: PeerIdentity, writer: BatchedWriter): void {
    const others = this.#writersOf(nodeId).filter((each) => each !== writer);
    if (others.length > 0) this.#writers.set(nodeId, others);
    else this.#writers.delete(nodeId);
  }

  /** `body` is copied. */
  send(to: NodeId, body: Buffer): void {
    for (const writer of this.#writersOf(to)) {
      appendFrame(writer.out, NOTICE, 0, body);
      if (!writer.pending && writer.out.length >= NOTICE_BYTES_HELD_MAX) writer.flush();
    }
  }

  #writersOf(id: NodeId): readonly BatchedWriter[] {
    return this.#writers.get(id) ?? [];
  }
}
