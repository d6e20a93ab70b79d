/**
 * Brings a copy that is not at its place to the key's primaries; where as many have it as a write needs, it leaves.
 *
 * A copy that is older than tombstones are remembered may be of a key that was deleted meanwhile and forgotten: where no
 * primary remembers the time that it comes from, it leaves without being handed on. So it does where a primary still has the
 * deletion: by the time the copy arrives there, that may be forgotten.
 */

import { readHeld } from '../../background/replica-calls.js';
import type { Target } from '../../placement/target.js';
import type { Address } from '../../ring/address.js';
import type { ScannedRow } from '../../storage/replica/partition-scan.js';
import { decodeObject } from '../../versioning/codec.js';
import { highestCounter, newestLiveSibling, versionFingerprint } from '../../versioning/encoded.js';
import { hasSeen } from '../../versioning/object.js';
import type { Peer } from '../../wire/peer.js';
import { getFrom, putTo } from '../../wire/peer-calls.js';
import type { Departures } from './departures.js';
import { type HandoffNode, handoffDurability } from './handoff-node.js';

export class OrphanHandOver {
  /** Names of addresses. */
  readonly #underWay = new Set<string>();

  /** `graceMs`: how long tombstones are remembered. */
  constructor(
    private readonly node: HandoffNode,
    private readonly departures: Departures,
    private readonly graceMs: number,
  ) {}

  /** Whether a copy of the key may be on its way to the primaries. */
  isUnderWay({ name }: Address): boolean {
    return this.#underWay.has(name);
  }

  /** Never rejects. A copy that can't be handed over now stays for a later call. */
  async handOver(row: ScannedRow): Promise<void> {
    const { name } = row.address;
    this.#underWay.add(name);
    // The row was read a while ago. If the copy has left since, the key may have been deleted and forgotten everywhere.
    if (await this.#isHeld(row)) await this.#bring(row);
    this.#underWay.delete(name);
  }

  async #isHeld({ address, record }: ScannedRow): Promise<boolean> {
    const held = await readHeld(this.node.replica, address);
    return typeof held === 'object' && held !== null && versionFingerprint(held) === versionFingerprint(record);
  }

  async #bring({ address, record }: ScannedRow): Promise<void> {
    const { routes, keyspaces, counters } = this.node;
    const keyspace = keyspaces.ofRow(address);
    const { targets, n, written } = routes.placement(address.partition, keyspace.n);
    const primaries = reachablePeers(targets.slice(0, n));
    const beside = reachablePeers(targets.slice(n, written));
    // The same nodes as for a put while the partition moves.
    const needed = Math.min(keyspace.w, n) + beside.length;
    if (primaries.length + beside.length < needed) return;
    if (this.#isOld(record)) {
      const known = await this.#isKnown(address, record, primaries);
      if (known === 'perhaps' || (known === 'no' && primaries.length < n)) return;
      if (known === 'no' || known === 'deleted') {
        counters.orphans_forgotten++;
        this.departures.leave(address, versionFingerprint(record));
        return;
      }
    }
    const durability = handoffDurability(this.node, address);
    const stored = await Promise.all([...primaries, ...beside].map((peer) => putTo(peer, address, record, durability)));
    if (stored.filter((isStored) => isStored).length < needed) return;
    counters.orphans_handed_over++;
    this.departures.leave(address, versionFingerprint(record));
  }

  #isOld(record: Buffer): boolean {
    return this.node.hybridClock.ageMs(highestCounter(record)) > this.graceMs;
  }

  /**
   * Whether no primary can have forgotten the key since the orphan was written. `deleted`: and none holds a deletion
   * that has seen the orphan.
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
    if (copies.some((copy) => copy === 'same' || (typeof copy === 'object' && remembers(copy, record)))) return 'yes';
    return copies.every((copy) => copy === 'nothing' || typeof copy === 'object') ? 'no' : 'perhaps';
  }
}

/**
 * Whether a primary has held the key since `orphan` was written: its version has seen the orphan, or its clock goes
 * back as far. If the key was forgotten meanwhile, the clock begins later.
 */
function remembers(held: Buffer, orphan: Buffer): boolean {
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
