/**
 * Removes the rows of a replication group that this node no longer owns, one partition at a time. A row is dropped once
 * the primaries have the same or a later version. If they lack it, it is sent to them first.
 *
 * ```
 *   snapshot of the rows ──> compare Merkle trees with the primaries
 *      row in a leaf that is equal everywhere ──────────────────────────────────> dropped
 *      row in a leaf that differs ──> GET with its fingerprint ── they have it ──> dropped
 *                                                              ── they don't ────> handed off like an orphan, then dropped
 * ```
 *
 * Trees are compared after each snapshot (a long scan takes several). So a row that compared equal is either the
 * snapshot's version, or has changed since and is not dropped.
 */

import { Pause } from '../../background/pause.js';
import { readLocal } from '../../background/replica-calls.js';
import { keepsSecondMachine } from '../../placement/machines.js';
import { spanWriteZones } from '../../placement/zones.js';
import type { ScannedRow } from '../../storage/replica/partition-scan.js';
import { joinBytes, sameObject, versionFingerprint } from '../../versioning/encoded.js';
import type { Peer } from '../../wire/peer.js';
import { getFrom } from '../../wire/peer-calls.js';
import { compareTrees } from '../anti-entropy/comparison.js';
import { ExchangeError } from '../anti-entropy/exchange-error.js';
import type { LeafSet } from '../anti-entropy/leaf-page.js';
import { keyHash, leafOf } from '../anti-entropy/merkle-tree.js';
import { TreePeer } from '../anti-entropy/tree-peer.js';
import { FallbackCleanup } from '../handoff/fallback-cleanup.js';
import type { HintedHandoff } from '../handoff/hinted-handoff.js';
import { OrphanHandoff } from '../handoff/orphan-handoff.js';
import { DROP_ROWS } from './limits.js';
import type { RebalanceNode } from './rebalance-node.js';
import type { ReplicationGroup } from './roles.js';
import { groupIdOf } from './transfer-rows.js';

/** The differing leaves for each primary, or undefined if its tree is equal. */
type Differing = ReadonlyMap<Peer, LeafSet | undefined>;

export class Cleanup {
  readonly #node: RebalanceNode;
  readonly #fallbackCleanup: FallbackCleanup;
  readonly #handoff: OrphanHandoff;
  readonly #hints: Pick<HintedHandoff, 'isHinted'>;
  readonly #pause: Pause;
  /** By group id: the rows that its tree still counts, although they have become unreadable. */
  readonly #unreadable = new Map<number, number>();
  #stopped = false;

  constructor(node: RebalanceNode, hints: Pick<HintedHandoff, 'isHinted'>, graceMs: number) {
    this.#node = node;
    this.#hints = hints;
    this.#fallbackCleanup = new FallbackCleanup(node, (address) => hints.isHinted(address));
    this.#handoff = new OrphanHandoff(node, this.#fallbackCleanup, graceMs);
    this.#pause = new Pause(node.world.timers);
  }

  /** Stops after the current slice. */
  stop(): void {
    this.#stopped = true;
    this.#pause.stop();
    this.#fallbackCleanup.stop();
  }

  /** Whether the group has no readable row. Valid only while its tree is built. */
  isEmpty(group: ReplicationGroup): boolean {
    const { keys } = this.#node.forest.tree(group.n, group.partition);
    return (
      keys === 0 || (this.#node.replica.damage.has(group.partition) && keys === this.#unreadable.get(groupIdOf(group)))
    );
  }

  /** Drops the rows that can be dropped now. Returns whether none is left. Rejects with `StoreError`. */
  async clear({ partition, n }: ReplicationGroup): Promise<boolean> {
    const { forest, throttle, keyspaces, replica, routes } = this.#node;
    if (!forest.isBuilt(partition)) return false;
    if (this.isEmpty({ partition, n })) return true;
    const { keys } = forest.tree(n, partition);
    let hasRows = false;
    let differing: Differing | undefined;
    let compared = -1;
    await replica.scans.scanPartition(partition, async (rows, part) => {
      const ofGroup = rows.filter(({ address }) => keyspaces.ofRow(address).n === n);
      if (ofGroup.length === 0) return true;
      hasRows = true;
      if (part !== compared) differing = await this.#compare({ partition, n });
      compared = part;
      if (differing === undefined) return false;
      const mine = ofGroup.filter(({ address }) => !this.#hints.isHinted(address));
      for (let from = 0; from < mine.length; from += DROP_ROWS) {
        const batch = mine.slice(from, from + DROP_ROWS);
        if (!(await throttle.admit('transfer', batch.length)) || this.#stopped) return false;
        const { isOwn, isMoving } = routes.placement(partition, n);
        if (isOwn || isMoving) return false;
        const unequal = differing;
        await Promise.all(batch.map((row) => this.#release(row, unequal)));
      }
      return true;
    });
    if (!hasRows && replica.damage.has(partition)) this.#unreadable.set(groupIdOf({ partition, n }), keys);
    return this.isEmpty({ partition, n });
  }

  /** Returns undefined if the trees cannot be compared now. */
  async #compare(group: ReplicationGroup): Promise<Differing | undefined> {
    const { forest, routes } = this.#node;
    const { targets, n, isOwn, isMoving } = routes.placement(group.partition, group.n);
    if (isOwn || isMoving) return undefined;
    const reachable = targets.slice(0, n).flatMap(({ peer }) => (peer?.reachable() === true ? [peer] : []));
    try {
      // This node no longer receives writes for the group, so rechecking the differing leaves would be pointless.
      const compared = await Promise.all(
        reachable.map((peer) => compareTrees(forest, new TreePeer(this.#node, peer, this.#pause), [group])),
      );
      if (compared.some(({ trees }) => trees.length === 0)) return undefined;
      return new Map(reachable.map((peer, i) => [peer, compared[i]?.differing[0]?.leaves]));
    } catch (error) {
      if (!(error instanceof ExchangeError)) throw error;
      return undefined;
    }
  }

  async #release(orphan: ScannedRow, differing: Differing): Promise<void> {
    const { keyspaces, routes, replica, counters } = this.#node;
    const { address, record } = orphan;
    const keyspace = keyspaces.ofRow(address);
    const placement = routes.placement(address.partition, keyspace.n);
    const fingerprint = versionFingerprint(record);
    const leaf = leafOf(keyHash(address));
    const queried = [...differing].flatMap(([peer, leaves]) => (leaves?.has(leaf) === true ? [peer] : []));
    const have = await Promise.all(queried.map((peer) => has(peer, orphan, fingerprint)));
    if (differing.size < Math.min(keyspace.w, placement.n)) return;
    const holders = [...differing.keys()];
    if (!spanWriteZones(placement, keyspace, holders) || !keepsSecondMachine(placement, keyspace, holders)) return;
    if (!have.every((isHeld) => isHeld)) {
      await this.#handoff.handOff(orphan);
      return;
    }
    // A record must be loaded into memory before it can be dropped.
    if ((await readLocal(replica, address)) === null) return;
    counters.transfer_keys_dropped++;
    this.#fallbackCleanup.remove(address, fingerprint);
  }
}

/** Whether the peer has this version of the key, or a later one. */
async function has(peer: Peer, { address, record }: ScannedRow, fingerprint: number): Promise<boolean> {
  const held = await getFrom(peer, address, fingerprint);
  if (held === 'same') return true;
  return Buffer.isBuffer(held) && sameObject(joinBytes(held, record), held);
}
