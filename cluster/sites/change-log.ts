/**
 * HOT PATH (`written`). Passes the replica's changed rows to the senders if this node is responsible for them. Other
 * rows wait in a *standby log*, in case the responsible node fails or has missed them.
 */

import { type Placement, roleAt } from '../placement/placement.js';
import { placementOf } from '../quorum/key-placement.js';
import { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import type { KeyWritten } from '../storage/replica/record-writer.js';
import type { SiteId } from '../versioning/site-groups.js';
import { LOG_ENTRY_BYTES, STANDBY_BYTES_MAX, STANDBY_MARGIN_US } from './limits.js';
import type { Sender } from './sender.js';
import type { SiteNode } from './site-node.js';

interface Segment {
  /** The hybrid time at which the segment was closed. */
  endedAt: number;
  bytes: number;
  readonly rows: Address[];
}

export class ChangeLog {
  readonly senders = new Map<SiteId, Sender>();
  /** Nodes that may lack recent writes, or are down. */
  suspects: ReadonlySet<NodeId> = new Set();
  /** The writes that were acknowledged before this hybrid time have already been logged. */
  barrier = 0;
  #open = newSegment();
  #closed: Segment[] = [];
  /** Standby entries up to this hybrid time were dropped for lack of memory. */
  #lostUpTo = 0;

  constructor(private readonly node: SiteNode) {}

  readonly written: KeyWritten = ({ partition, db, key }, isSameVersion) => {
    if (isSameVersion || this.node.replica.isMergingFromLink) return;
    const address = new Address(partition, db, key);
    if (!this.node.site.isShared(address)) return;
    const placement = placementOf(this.node, address);
    // A receiver compares the whole partition once it holds it.
    if (roleAt(placement, placement.ownPosition) === 'receiver') return;
    if (this.#sends(placement)) for (const sender of this.senders.values()) sender.add(address, this.barrier);
    else {
      this.#open.rows.push(address);
      this.#open.bytes += LOG_ENTRY_BYTES + key.length;
    }
  };

  /** Drops the standby entries from before `sentUpTo`, and the oldest ones beyond the memory limit. */
  trim(sentUpTo: number): void {
    if (this.#open.rows.length > 0) {
      this.#open.endedAt = this.node.hybridClock.nowUs();
      this.#closed.push(this.#open);
      this.#open = newSegment();
    }
    this.#closed = this.#closed.filter(({ endedAt }) => endedAt + STANDBY_MARGIN_US >= sentUpTo);
    let excess = this.#closed.reduce(
      (sum, { bytes }) => sum + bytes,
      -Math.min(STANDBY_BYTES_MAX, this.node.options.logBytesMax),
    );
    while (excess > 0) {
      const [{ bytes, endedAt }] = this.#closed.splice(0, 1);
      excess -= bytes;
      this.#lostUpTo = endedAt;
    }
  }

  /** Sends the standby entries that may not have been sent. Duplicates merge harmlessly. */
  replay(): void {
    for (const sender of this.senders.values()) {
      const { sent } = sender.progress;
      if (this.#lostUpTo > 0 && this.#lostUpTo + STANDBY_MARGIN_US >= sent) {
        for (const partition of heldPartitions(this.node)) sender.markDirty(partition, sent);
      }
      for (const { endedAt, rows } of [...this.#closed, this.#open]) {
        if (endedAt + STANDBY_MARGIN_US >= sent) for (const address of rows) sender.add(address, sent);
      }
    }
    [this.#open, this.#closed, this.#lostUpTo] = [newSegment(), [], 0];
  }

  /** While a partition moves, nodes may disagree on its primaries, so all of them send. */
  #sends({ isMoving, n, ownPosition, targets }: Placement): boolean {
    if (isMoving) return true;
    for (let at = 0; at < ownPosition && at < n; at++) if (!this.suspects.has(targets[at].id)) return false;
    return true;
  }
}

/** The partitions of which this node has a replica, starting with those for which it is the first primary. */
export function heldPartitions({ keyspaces, routes }: Pick<SiteNode, 'keyspaces' | 'routes'>): Partition[] {
  const held = new Set(keyspaces.ns.flatMap((n) => routes.own(n)));
  return [...held].sort((a, b) => Number(routes.isFirst(b)) - Number(routes.isFirst(a)));
}

function newSegment(): Segment {
  return { endedAt: Number.POSITIVE_INFINITY, bytes: 0, rows: [] };
}
