/**
 * Sends an orphan, an object that this node neither owns nor has a hint for, to the key's primaries, and removes it
 * once a write quorum has it.
 *
 * An orphan older than the tombstone grace period could resurrect a deleted key. It is dropped unsent if no primary's
 * version history reaches back to it, and a later tombstone may have been reaped. It is also dropped if a primary has a
 * tombstone for it, which might be reaped before the orphan arrives.
 */

import { readLocal } from '../../background/replica-calls.js';
import { keepsSecondMachine } from '../../placement/machines.js';
import type { Target } from '../../placement/target.js';
import { spanWriteZones } from '../../placement/zones.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { ScannedRow } from '../../storage/replica/partition-scan.js';
import { decodeObject } from '../../versioning/codec.js';
import { highestCounter, newestLiveSibling, versionFingerprint } from '../../versioning/encoded.js';
import { hasSeen } from '../../versioning/object.js';
import type { Peer } from '../../wire/peer.js';
import { getFrom, putTo } from '../../wire/peer-calls.js';
import type { FallbackCleanup } from './fallback-cleanup.js';
import { type HandoffNode, handoffDurability } from './handoff-node.js';
import { ReapHistory } from './reap-history.js';

export class OrphanHandoff {
  /** Address names of the orphans being handed off. */
  readonly #inFlight = new Set<string>();
  readonly #history: ReapHistory;

  /** `graceMs` is the tombstone grace period. */
  constructor(
    private readonly node: HandoffNode,
    private readonly cleanup: FallbackCleanup,
    private readonly graceMs: number,
  ) {
    this.#history = new ReapHistory(node, graceMs);
  }

  /** Whether a copy of the key may be on its way to the primaries. */
  isInFlight({ name }: Address): boolean {
    return this.#inFlight.has(name);
  }

  /**
   * With `isAwaited`, the orphan is sent even to fewer than W primaries.
   * Resolves to the nodes that may still need it. Never rejects.
   */
  async handOff(row: ScannedRow, isAwaited = false): Promise<NodeId[]> {
    const { name } = row.address;
    this.#inFlight.add(name);
    // The scanned row may be outdated. If the object has since been removed here, the key may have been deleted and
    // reaped everywhere.
    const served = (await this.#isHeld(row)) ? await this.#deliver(row, isAwaited) : [];
    this.#inFlight.delete(name);
    const { targets, n } = this.node.routes.placement(row.address.partition, this.node.keyspaces.ofRow(row.address).n);
    return targets.slice(0, n).flatMap(({ id }) => (served.some((peer) => peer.id === id) ? [] : id));
  }

  async #isHeld({ address, record }: ScannedRow): Promise<boolean> {
    const held = await readLocal(this.node.replica, address);
    return typeof held === 'object' && held !== null && versionFingerprint(held) === versionFingerprint(record);
  }

  /** Resolves to the primaries that have the orphan now, or must not get it. */
  async #deliver({ address, record }: ScannedRow, isAwaited: boolean): Promise<readonly Peer[]> {
    const { routes, keyspaces, counters } = this.node;
    const keyspace = keyspaces.ofRow(address);
    const placement = routes.placement(address.partition, keyspace.n);
    const { targets, n, written } = placement;
    const primaries = reachablePeers(targets.slice(0, n));
    const transitional = reachablePeers(targets.slice(n, written));
    // While the partition moves, require the same extra acknowledgements as a put.
    const needed = Math.min(keyspace.w, n) + transitional.length;
    if (primaries.length + transitional.length < (isAwaited ? 1 : needed)) return [];
    if (this.#isOld(record)) {
      const known = await this.#isKnown(address, record, primaries);
      if (known === 'perhaps') return [];
      if (known === 'no' && primaries.length < n) return primaries;
      if (known === 'no' || known === 'deleted') {
        counters.orphans_forgotten++;
        this.cleanup.remove(address, versionFingerprint(record));
        return primaries;
      }
    }
    const durability = handoffDurability(this.node, address);
    const stored = await Promise.all(
      [...primaries, ...transitional].map((peer) => putTo(peer, address, record, durability)),
    );
    const holders = primaries.filter((_, at) => stored[at]);
    if (stored.filter(Boolean).length < needed) return holders;
    if (!spanWriteZones(placement, keyspace, holders) || !keepsSecondMachine(placement, keyspace, holders))
      return holders;
    counters.orphans_handed_over++;
    this.cleanup.remove(address, versionFingerprint(record));
    return holders;
  }

  #isOld(record: Buffer): boolean {
    return this.node.hybridClock.ageMs(highestCounter(record)) > this.graceMs;
  }

  /**
   * Whether the primaries would know of any deletion since the orphan was written. Returns `deleted` if a primary has a
   * deletion that supersedes the orphan, and `perhaps` if a missing response leaves it open.
   */
  async #isKnown(
    address: Address,
    record: Buffer,
    peers: readonly Peer[],
  ): Promise<'yes' | 'no' | 'perhaps' | 'deleted'> {
    const fingerprint = versionFingerprint(record);
    const copies = await Promise.all(peers.map((peer) => getFrom(peer, address, fingerprint)));
    const nowMs = this.node.world.clock.nowMs();
    if (
      copies.some((copy) => typeof copy === 'object' && newestLiveSibling(copy, nowMs) < 0 && supersedes(copy, record))
    ) {
      return 'deleted';
    }
    if (copies.some((copy) => copy === 'same' || (typeof copy === 'object' && hasHeldSince(copy, record))))
      return 'yes';
    if (!copies.every((copy) => copy === 'nothing' || typeof copy === 'object')) return 'perhaps';
    const reapedUpTo = await this.#history.reapedUpTo(address.partition, peers);
    if (reapedUpTo === undefined) return 'perhaps';
    return highestCounter(record) > reapedUpTo ? 'yes' : 'no';
  }
}

/**
 * Whether a primary has held the key since `orphan` was written: its version supersedes the orphan, or has a clock
 * entry at least as old. A key that was reaped and recreated has only newer entries.
 */
function hasHeldSince(held: Buffer, orphan: Buffer): boolean {
  return supersedes(held, orphan) || Math.min(...decodeObject(held).clock.values()) <= highestCounter(orphan);
}

/** Whether the held version has seen everything in `orphan`. */
function supersedes(held: Buffer, orphan: Buffer): boolean {
  const { clock } = decodeObject(held);
  return decodeObject(orphan).siblings.every(({ dot }) => hasSeen(clock, dot));
}

function reachablePeers(targets: readonly Target[]): Peer[] {
  return targets.flatMap(({ peer }) => (peer?.reachable() === true ? [peer] : []));
}
