/**
 * HOT PATH (`written`). Passes the replica's changed rows to the senders if this node is responsible for them. Other
 * rows wait in a *standby log*, in case the responsible node fails or has missed them.
 */

import { FieldReader, FieldWriter } from '../bytes/byte-fields.js';
import { type Placement, roleAt } from '../placement/placement.js';
import { placementOf } from '../quorum/key-placement.js';
import { keyHash } from '../repair/anti-entropy/merkle-tree.js';
import { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { KeyWritten } from '../storage/replica/record-writer.js';
import type { SiteId } from '../versioning/actor.js';
import { STANDBY_BYTES_MAX, STANDBY_MARGIN_US } from './limits.js';
import type { Sender } from './sender.js';
import type { SiteNode } from './site-node.js';

interface Segment {
  /** The hybrid time at which the segment was closed. */
  readonly endedAt: number;
  /** Encoded addresses, which the garbage collector need not trace. */
  readonly bytes: Buffer;
}

export class ChangeLog {
  readonly senders = new Map<SiteId, Sender>();
  /** Nodes that may lack recent writes, or are down. */
  suspects: ReadonlySet<NodeId> = new Set();
  /** The writes that were acknowledged before this hybrid time have already been logged. */
  barrier = 0;
  readonly #open = new FieldWriter();
  #closed: Segment[] = [];
  /** Standby entries up to this hybrid time were dropped for lack of memory. */
  #lostUpTo = 0;

  constructor(private readonly node: SiteNode) {}

  readonly written: KeyWritten = (row, isSameVersion, record, isFromLink) => {
    const { site } = this.node;
    if (isSameVersion || isFromLink) return;
    const { address } = row;
    if (!site.isShared(address)) return;
    const placement = placementOf(this.node, address);
    // A receiver compares the whole partition once it holds it.
    if (roleAt(placement, placement.ownPosition) === 'receiver') return;
    if (this.#sends(placement))
      for (const sender of this.senders.values())
        sender.written(address, row.keyHash || keyHash(address), record, this.barrier);
    else this.#open.u16(address.partition).u8(address.db).text(address.key);
  };

  /** Drops the standby entries from before `sentUpTo`, and the oldest ones beyond the memory limit. */
  trim(sentUpTo: number): void {
    this.#closeSegment();
    this.#closed = this.#closed.filter(({ endedAt }) => endedAt + STANDBY_MARGIN_US >= sentUpTo);
    let excess = this.#closed.reduce(
      (sum, { bytes }) => sum + bytes.length,
      -Math.min(STANDBY_BYTES_MAX, this.node.options.logBytesMax),
    );
    while (excess > 0) {
      const [{ bytes, endedAt }] = this.#closed.splice(0, 1);
      excess -= bytes.length;
      this.#lostUpTo = endedAt;
    }
  }

  /** Sends the standby entries that may not have been sent. Duplicates merge harmlessly. */
  replay(): void {
    this.#closeSegment();
    for (const sender of this.senders.values()) {
      const { sent } = sender.progress;
      if (this.#lostUpTo > 0 && this.#lostUpTo + STANDBY_MARGIN_US >= sent) {
        for (const partition of heldPartitions(this.node)) sender.markDirty(partition, sent);
      }
      for (const segment of this.#closed) {
        if (segment.endedAt + STANDBY_MARGIN_US >= sent)
          for (const address of addressesIn(segment)) sender.add(address, sent);
      }
    }
    [this.#closed, this.#lostUpTo] = [[], 0];
  }

  #closeSegment(): void {
    if (this.#open.length === 0) return;
    this.#closed.push({ endedAt: this.node.hybridClock.nowUs(), bytes: Buffer.from(this.#open.finish()) });
    this.#open.truncate(0);
  }

  /** While a partition moves, nodes may disagree on its primaries, so all of them send. */
  #sends({ isMoving, n, ownPosition, targets }: Placement): boolean {
    if (isMoving) return true;
    if (this.suspects.size === 0) return ownPosition === 0;
    for (let at = 0; at < ownPosition && at < n; at++) if (!this.suspects.has(targets[at].id)) return false;
    return true;
  }
}

/** The partitions of which this node has a replica. */
export function heldPartitions({ keyspaces, routes }: Pick<SiteNode, 'keyspaces' | 'routes'>): Partition[] {
  return [...new Set(keyspaces.ns.flatMap((n) => routes.own(n)))];
}

function* addressesIn({ bytes }: Segment): Generator<Address, void> {
  const reader = new FieldReader(bytes);
  while (!reader.isAtEnd()) yield new Address(reader.u16() as Partition, reader.u8(), reader.text());
}
