/**
 * Removes the rows of a place that no longer belongs to this node, a partition at a time. A row is removed when the
 * nodes that should have it have its version, or a later one. If they lack it, they are brought it first.
 *
 * ```
 *   snapshot of the rows ──> the trees are compared with those of the primaries
 *      row in a leaf that is equal everywhere ─────────────────────────────────> dropped
 *      row in a leaf that differs ──> GET with its fingerprint ── they have it ──> dropped
 *                                                               ── they don't ──> handed over as an orphan is, then dropped
 * ```
 *
 * The comparison comes after the snapshot, of which a long scan takes several. So a row that was equal then is either that of the
 * snapshot, or has changed since and is not dropped.
 */

import { Pause } from '../../background/pause.js';
import { readHeld } from '../../background/replica-calls.js';
import type { ScannedRow } from '../../storage/replica/partition-scan.js';
import { joinBytes, sameObject, versionFingerprint } from '../../versioning/encoded.js';
import type { Peer } from '../../wire/peer.js';
import { getFrom } from '../../wire/peer-calls.js';
import { compareTrees } from '../anti-entropy/comparison.js';
import { ExchangeFault } from '../anti-entropy/exchange-fault.js';
import type { LeafSet } from '../anti-entropy/leaf-page.js';
import { keyHash, leafOf } from '../anti-entropy/merkle-tree.js';
import { TreePeer } from '../anti-entropy/tree-peer.js';
import { Departures } from '../handoff/departures.js';
import type { Hints } from '../handoff/hints.js';
import { OrphanHandOver } from '../handoff/orphan-hand-over.js';
import { DROP_ROWS } from './limits.js';
import type { Place } from './roles.js';
import type { TransferNode } from './transfer-node.js';

/** For each primary the leaves that differ. Undefined: none. */
type Differing = ReadonlyMap<Peer, LeafSet | undefined>;

export class Clearing {
  readonly #node: TransferNode;
  readonly #departures: Departures;
  readonly #handOver: OrphanHandOver;
  readonly #hints: Pick<Hints, 'isHinted'>;
  readonly #pause: Pause;
  #stopped = false;

  constructor(node: TransferNode, hints: Pick<Hints, 'isHinted'>, graceMs: number) {
    this.#node = node;
    this.#hints = hints;
    this.#departures = new Departures(node, (address) => hints.isHinted(address));
    this.#handOver = new OrphanHandOver(node, this.#departures, graceMs);
    this.#pause = new Pause(node.world.timers);
  }

  /** Stops after the present slice. */
  stop(): void {
    this.#stopped = true;
    this.#pause.stop();
    this.#departures.stop();
  }

  /** Drops the rows that can be dropped now. Returns whether none is left. Rejects with `StoreError`. */
  async clear({ partition, n }: Place): Promise<boolean> {
    const { forest, governor, keyspaces, replica, routes } = this.#node;
    if (!forest.isBuilt(partition)) return false;
    if (forest.tree(n, partition).keys === 0) return true;
    let differing: Differing | undefined;
    let compared = -1;
    await replica.scans.scanPartition(partition, async (rows, part) => {
      if (part !== compared) differing = await this.#compare({ partition, n });
      compared = part;
      if (differing === undefined) return false;
      const mine = rows.filter(({ address }) => keyspaces.ofRow(address).n === n && !this.#hints.isHinted(address));
      for (let from = 0; from < mine.length; from += DROP_ROWS) {
        const some = mine.slice(from, from + DROP_ROWS);
        if (!(await governor.admit('transfer', some.length)) || this.#stopped) return false;
        const { isOwn, inMotion } = routes.placement(partition, n);
        if (isOwn || inMotion) return false;
        const unequal = differing;
        await Promise.all(some.map((row) => this.#release(row, unequal)));
      }
      return true;
    });
    return forest.tree(n, partition).keys === 0;
  }

  /** Undefined: the comparison is not possible now. */
  async #compare(place: Place): Promise<Differing | undefined> {
    const { forest, routes } = this.#node;
    const { targets, n, isOwn, inMotion } = routes.placement(place.partition, place.n);
    if (isOwn || inMotion) return undefined;
    const reachable = targets.slice(0, n).flatMap(({ peer }) => (peer?.reachable() === true ? [peer] : []));
    try {
      // Writes come here no more, so a leaf that differs would still differ at a second look.
      const compared = await Promise.all(
        reachable.map((peer) => compareTrees(forest, new TreePeer(this.#node, peer, this.#pause), [place])),
      );
      if (compared.some(({ trees }) => trees.length === 0)) return undefined;
      return new Map(reachable.map((peer, i) => [peer, compared[i]?.differing[0]?.leaves]));
    } catch (error) {
      if (!(error instanceof ExchangeFault)) throw error;
      return undefined;
    }
  }

  async #release(orphan: ScannedRow, differing: Differing): Promise<void> {
    const { keyspaces, routes, replica, counters } = this.#node;
    const { address, record } = orphan;
    const keyspace = keyspaces.ofRow(address);
    const { n } = routes.placement(address.partition, keyspace.n);
    const fingerprint = versionFingerprint(record);
    const leaf = leafOf(keyHash(address));
    const asked = [...differing].flatMap(([peer, leaves]) => (leaves?.has(leaf) === true ? [peer] : []));
    const have = await Promise.all(asked.map((peer) => has(peer, orphan, fingerprint)));
    if (differing.size < Math.min(keyspace.w, n)) return;
    if (!have.every((isHeld) => isHeld)) {
      await this.#handOver.handOver(orphan);
      return;
    }
    // A record can only be dropped from memory.
    if ((await readHeld(replica, address)) === null) return;
    counters.transfer_keys_dropped++;
    this.#departures.leave(address, fingerprint);
  }
}

/** Whether the peer has this version of the key, or a later one. */
async function has(peer: Peer, { address, record }: ScannedRow, fingerprint: number): Promise<boolean> {
  const held = await getFrom(peer, address, fingerprint);
  if (held === 'same') return true;
  return Buffer.isBuffer(held) && sameObject(joinBytes(held, record), held);
}
