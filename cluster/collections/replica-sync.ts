/**
 * Compares a collection's element rows with other replicas, and exchanges the rows that differ. It needs no quorum,
 * because the quorum read of the header has already checked that. It uses whichever replicas are reachable, possibly
 * none.
 */

import { mergeRow, readLocal } from '../background/replica-calls.js';
import { chunksOf } from '../bytes/chunks.js';
import { countReachable, isReachable, type Target } from '../placement/target.js';
import { sleep } from '../ports/timers.js';
import { otherPrimaries } from '../quorum/changed-quorums.js';
import type { QuorumDependencies, ReadDependencies } from '../quorum/dependencies.js';
import { placementOf } from '../quorum/key-placement.js';
import { encodeSameVersions, type HeldVersion, isSame as isSameVersion } from '../quorum/same-versions.js';
import { canAcknowledge } from '../quorum/write-rule.js';
import type { Address } from '../ring/address.js';
import type { Summary } from '../storage/counts/tally.js';
import { BUFFER } from '../storage/replica/replica.js';
import { versionFingerprint } from '../versioning/encoded.js';
import { joinClocks, type VersionVector } from '../versioning/object.js';
import type { Peer } from '../wire/peer.js';
import { getFrom, putTo, queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { hiddenBy } from './element-rows.js';
import { awaitingIn, keyStateOf, mayHaveRows } from './key-state.js';
import {
  EXCHANGE_CONCURRENCY,
  EXCHANGE_FROM_TRY,
  FIRST_DIAL_WAIT_MS,
  FUTILE_EXCHANGES_MAX,
  NAMES_PER_PAGE,
  SYNC_RETRY_MS,
  SYNC_TRIES_MAX,
  SYNCED_MAX,
} from './limits.js';
import {
  canReadMissWrites,
  fetchFallbackRows,
  fetchFromAll,
  fetchHintedRows,
  type HintedRows,
  mayBeAnywhere,
  mayBeOnlyOnFallbacks,
  possibleHolders,
} from './missed-rows.js';
import { loadRows, storeFailure } from './row-source.js';
import { JOINED_CLOCK, NAMES, queryCollection, SUMMARY } from './summary-message.js';

/**
 * The result of exchanging rows with a peer. `ahead`: this node has the peer's rows, but the peer did not store some.
 */
type Exchange = 'exchanged' | 'ahead' | 'failed';

export class ReplicaSync {
  readonly #node: QuorumDependencies;
  /**
   * For each address name, the leadership period (`ledSinceUs`) in which the collection was compared. Within a period,
   * all writes go through this node.
   */
  readonly #comparedIn = new Map<string, number>();
  /** Likewise, the period in which the rows of its fallbacks were fetched. */
  readonly #fetchedIn = new Map<string, number>();
  /** Address names of the collections that were synced without some nodes that may hold acknowledged rows. */
  readonly #partial = new Set<string>();
  /**
   * Address names of the collections whose latest rows may be on none of the R - 1 primaries that are compared first.
   */
  readonly #missed = new Set<string>();

  constructor(quorum: QuorumDependencies) {
    this.#node = quorum;
  }

  /**
   * HOT PATH. Whether the collection has been synced with its replicas since this node became its leader, and since
   * a node that may hold other rows last returned.
   */
  isCurrent(address: Address): boolean {
    const { targets, ledSinceUs } = placementOf(this.#node, address);
    if (targets.length === 1) return true;
    if (this.#partial.size > 0 && this.#partial.has(address.name) && this.#reachesAllWrites(address)) return false;
    return this.#comparedIn.get(address.name) === ledSinceUs;
  }

  /**
   * Whether unreachable nodes may hold acknowledged rows that this node lacks. The collection must then not be deleted
   * as empty.
   */
  mayLackRows(address: Address): boolean {
    return this.#partial.has(address.name) || !this.#reachesAllWrites(address);
  }

  /** Whether `mayLackRows` counts nodes whose first dial has just begun, as after a join. They are probably up. */
  awaitsFirstDial(address: Address): boolean {
    if (this.#reachesAllWrites(address)) return false;
    const views = placementOf(this.#node, address).targets.map(({ peer }) => peer?.view());
    return views.some((view) => view?.changes === 0 && view.forMs < FIRST_DIAL_WAIT_MS);
  }

  async afterFirstDials(address: Address): Promise<void> {
    while (this.awaitsFirstDial(address)) await sleep(this.#node.world.timers, SYNC_RETRY_MS);
  }

  /**
   * Whether fewer than W of the primaries and their fallbacks are unreachable, so that every acknowledged write is on a
   * reachable node.
   */
  #reachesAllWrites(address: Address): boolean {
    const { targets, n, written } = placementOf(this.#node, address);
    const { w, sloppy } = this.#node.keyspaces.ofRow(address);
    const nearest = Math.min(targets.length, sloppy ? written + n : written);
    const holders = mayBeAnywhere(this.#node, address) ? targets.length : nearest;
    const absent = targets.slice(0, holders).filter((target) => !isReachable(target));
    return !canAcknowledge(absent, { w: this.#node.replica.health.mayLackOwnWrites ? 1 : w });
  }

  /** Records that the leader has compared the rows, or has just written all of them itself. */
  markSynced(address: Address, ledSinceUs = placementOf(this.#node, address).ledSinceUs): void {
    if (this.#comparedIn.size >= SYNCED_MAX) {
      this.#comparedIn.clear();
      this.#partial.clear();
    }
    this.#partial.delete(address.name);
    this.#comparedIn.set(address.name, ledSinceUs);
  }

  invalidate({ name }: Address): void {
    this.#comparedIn.delete(name);
    this.#partial.delete(name);
    // A fallback may have stored a write in place of this node.
    if (this.#node.replica.health.isDiskShort && this.#missed.size < SYNCED_MAX) this.#missed.add(name);
  }

  /** Called on the leader, if these keys may have been written without it. Elements are fetched by the next sync. */
  async recoverMissedWrites(keys: readonly Address[]): Promise<void> {
    const missable = keys.filter((address) => canReadMissWrites(this.#node, address));
    await fetchFromAll(this.#node, missable);
    if (this.#missed.size >= SYNCED_MAX) this.#missed.clear();
    for (const address of missable) {
      const object = this.#node.replica.peek(address);
      if (object === undefined || (object !== null && mayHaveRows(object))) this.#missed.add(address.name);
    }
  }

  /** Checks whether the other replicas already have the same rows. This is fast, because no rows are exchanged. */
  async confirm(address: Address): Promise<boolean> {
    return !this.#missed.has(address.name) && this.syncWithReplicas(address, false);
  }

  /**
   * Called on the leader. A large collection is compared with only R - 1 primaries, so that a recovering node does not
   * delay it. A small one is compared with all caught-up primaries: its header may have arrived before its rows, and it
   * must not be mistaken for empty.
   *
   * Resolves to false if a required replica failed or kept changing. Rejects with `StoreError`.
   */
  async syncWithReplicas(address: Address, mayExchange = true): Promise<boolean> {
    if (this.awaitsFirstDial(address)) await this.afterFirstDials(address);
    const { keyspaces, replica, leaders } = this.#node;
    const { ledSinceUs } = placementOf(this.#node, address);
    const { peers, needed } = this.#peersOf(address);
    const reachedAllWrites = this.#reachesAllWrites(address);
    if (mayBeOnlyOnFallbacks(this.#node, address) && !(await this.#fetchOrphans(address))) return false;
    // The peers may have to count their rows too, so let them start in parallel.
    if (replica.elements.knownSummary(address) === undefined) {
      for (const peer of peers.slice(0, needed)) void summaryAt(this.#node, { peer }, address);
    }
    const { count } = await replica.elements.summary(address);
    const asksAll = count < this.#node.thresholds.comparedWithAllBelow || this.#missed.has(address.name);
    const fetchesHints = mayExchange && (asksAll || !leaders.areAllCaughtUp);
    if (fetchesHints && (await this.#catchUp(address)).areRefused) return false;
    // Any W primaries may be the only ones with a row. That matters if R + W <= N, or if this node is not a primary.
    const wanted = Math.max(needed, peers.length + 1 - keyspaces.ofRow(address).w);
    let agreed = 0;
    for (const peer of peers) {
      if (agreed >= wanted && count > 0 && !(asksAll && leaders.isNodeCaughtUp({ id: peer.id, peer }))) break;
      if (await this.#compare(peer, address, mayExchange, agreed < needed)) agreed++;
    }
    if (agreed < (mayExchange ? needed : wanted)) return false;
    if (mayExchange && asksAll) await this.#compareWithTransitional(address);
    if (this.awaitsFirstDial(address)) await this.afterFirstDials(address);
    this.#missed.delete(address.name);
    this.markSynced(address, ledSinceUs);
    const isComplete = agreed >= wanted && reachedAllWrites && this.#reachesAllWrites(address);
    if (!isComplete) this.#partial.add(address.name);
    return true;
  }

  /**
   * Joins the clocks of the rows on the other replicas and the fallbacks, without storing anything. Resolves to
   * undefined if fewer primaries respond than a comparison would need.
   */
  async clockAtPeers(address: Address): Promise<VersionVector | undefined> {
    const { peers, needed } = this.#peersOf(address);
    const fallbacks = possibleHolders(this.#node, address).filter((peer) => !peers.includes(peer));
    const clocks = await Promise.all(
      [...peers, ...fallbacks].map((peer) =>
        queryCollection(peer, this.#node, { kind: 'clock', owner: address }, JOINED_CLOCK),
      ),
    );
    if (clocks.slice(0, peers.length).filter((clock) => typeof clock !== 'string').length < needed) return undefined;
    return clocks.reduce<VersionVector>(
      (all, one) => (typeof one === 'string' ? all : joinClocks(all, one)),
      new Map(),
    );
  }

  /** During rebalancing, the header may have come from a non-primary replica that keeps no hints for the rows. */
  async #compareWithTransitional(address: Address): Promise<void> {
    const { targets, n, written } = placementOf(this.#node, address);
    if (countReachable(targets, 0, n) === n) return;
    for (const { peer } of targets.slice(n, written))
      if (peer?.reachable() === true) await this.#compare(peer, address, true, false);
  }

  /**
   * Exchanges differing rows with one peer, and resolves to whether this node now has all of the peer's. Rejects with
   * `StoreError`.
   */
  syncWithPeer(address: Address, peer: Peer): Promise<boolean> {
    return this.#compare(peer, address, true, true);
  }

  /** Like `syncWithReplicas`, but only for the given rows. */
  async syncRows(owner: Address, rows: readonly Address[]): Promise<boolean> {
    const { replica } = this.#node;
    const { peers, needed } = this.#peersOf(owner);
    const hasOrphans = this.#fetchedIn.get(owner.name) === placementOf(this.#node, owner).ledSinceUs;
    if (!hasOrphans && mayBeOnlyOnFallbacks(this.#node, owner) && !(await this.#fetchOrphans(owner))) return false;
    if (this.#missed.has(owner.name)) await fetchFromAll(this.#node, rows);
    let agreed = 0;
    for (const peer of peers) {
      if (agreed >= needed) break;
      if ((await loadRows(replica, rows)) !== undefined) return false;
      const held = rows.map((address): HeldVersion => {
        const object = replica.peek(address);
        return { address, fingerprint: object ? replica.fingerprint(address, object) : 0 };
      });
      const response = await queryPeer(peer, QUERY_KIND.sameVersions, encodeSameVersions(held).subarray(1));
      if (typeof response === 'string' || response.length < rows.length) continue;
      const differing = rows.filter((_, index) => !isSameVersion(response, index));
      if (!(await Promise.all(differing.map((row) => this.#exchangeRow(peer, row)))).includes('failed')) agreed++;
    }
    return agreed >= needed;
  }

  async #fetchOrphans(owner: Address): Promise<boolean> {
    const { ledSinceUs } = placementOf(this.#node, owner);
    if (!(await fetchFallbackRows(this.#node, owner))) return false;
    if (this.#fetchedIn.size >= SYNCED_MAX) this.#fetchedIn.clear();
    this.#fetchedIn.set(owner.name, ledSinceUs);
    return true;
  }

  /** Returns the reachable primaries, caught-up ones first, and how many of them must match. */
  #peersOf(address: Address): { peers: Peer[]; needed: number } {
    const { keyspaces, leaders, quorumChanges, replica } = this.#node;
    const placement = placementOf(this.#node, address);
    const { targets, n } = placement;
    const others = quorumChanges.ofRow(address).flatMap((change) => otherPrimaries(this.#node, placement, change));
    const primaries = targets
      .filter((target, position) => position < n || others.includes(target))
      .sort((a, b) => Number(leaders.isNodeCaughtUp(b)) - Number(leaders.isNodeCaughtUp(a)));
    const peers = primaries.flatMap(({ peer }) => (peer?.reachable() === true ? [peer] : []));
    if (others.length > 0) return { peers, needed: peers.length };
    const r = replica.health.mayLackOwnWrites ? n : keyspaces.ofRow(address).r;
    return { peers, needed: Math.min(r - 1, peers.length) };
  }

  /** With `isNeeded`, waits for a peer that is still counting its rows. */
  async #compare(peer: Peer, address: Address, mayExchange: boolean, isNeeded: boolean): Promise<boolean> {
    const { leaders, replica, world } = this.#node;
    let exchanged: { readonly summaries: string; readonly times: number } | undefined;
    for (let tries = 0; tries < SYNC_TRIES_MAX; tries++) {
      const theirs = await summaryAt(this.#node, { peer }, address);
      if (theirs === 'late' && isNeeded && (peer.reachable() || leaders.via(peer.id) !== undefined)) continue;
      if (theirs === undefined || theirs === 'late') return false;
      const ours = await replica.elements.summary(address);
      if (isSameSummary(theirs, ours)) return true;
      // If this node was down recently, its peers hold hints for the rows that it missed.
      if (mayExchange && tries === 0 && (await this.#catchUp(address)).count > 0) continue;
      // The first attempts only wait, because the differing rows may still be in flight.
      if (tries >= EXCHANGE_FROM_TRY) {
        if (!mayExchange || (!isNeeded && tries > EXCHANGE_FROM_TRY)) return false;
        const summaries = [ours.count, ours.sum, theirs.count, theirs.sum].join();
        const times = exchanged?.summaries === summaries ? exchanged.times : 0;
        if (times >= FUTILE_EXCHANGES_MAX) return false;
        const exchange = await this.#exchange(peer, address);
        if (exchange === 'exchanged') exchanged = { summaries, times: times + 1 };
        // A replica that had no rows before the exchange has not yet recorded which rows the header hides.
        hideByLocalHeader(this.#node, address);
        // A peer with a full disk would never match.
        if (exchange === 'ahead') return true;
        if (exchange === 'failed' && replica.health.isDiskShort) return false;
      }
      await sleep(world.timers, SYNC_RETRY_MS);
    }
    return false;
  }

  /** Fetches the rows that peers have hinted for this node, and sends them the rows hinted for them. */
  async #catchUp(address: Address): Promise<HintedRows> {
    const found = { count: 0, areRefused: false };
    for (const peer of possibleHolders(this.#node, address)) {
      const missed = this.#node.hints.missedElements(peer.id, address);
      for (const chunk of chunksOf(missed, EXCHANGE_CONCURRENCY)) {
        await Promise.all(chunk.map((row) => this.#exchangeRow(peer, row)));
      }
      found.count += missed.length;
      await fetchHintedRows(this.#node, peer, address, found);
    }
    return found;
  }

  /** Syncs differing rows in both directions. */
  async #exchange(peer: Peer, address: Address): Promise<Exchange> {
    const { replica } = this.#node;
    // Sync the header first, because it determines which elements are visible.
    const results = new Set([await this.#exchangeRow(peer, address)]);
    let from = '';
    for (;;) {
      const theirs = await queryCollection(peer, this.#node, { kind: 'names', owner: address, from }, NAMES);
      if (typeof theirs === 'string') return 'failed';
      const isLast = theirs.length < NAMES_PER_PAGE;
      const to = isLast ? undefined : `${theirs.at(-1)?.name}\0`;
      const range = { from, ...(to !== undefined && { to }), visibleOnly: true, limit: Number.POSITIVE_INFINITY };
      const ours = await replica.elements.fingerprints(address, range);
      const others = new Map(theirs.map(({ name, fingerprint }) => [name, fingerprint]));
      const differing: string[] = [];
      for (const { name, fingerprint } of ours) {
        if (others.get(name) !== fingerprint) differing.push(name);
        others.delete(name);
      }
      differing.push(...others.keys());
      for (const chunk of chunksOf(differing, EXCHANGE_CONCURRENCY)) {
        const exchanges = chunk.map((name) => this.#exchangeRow(peer, address.element(name)));
        for (const result of await Promise.all(exchanges)) results.add(result);
      }
      if (to === undefined) return results.has('failed') ? 'failed' : results.has('ahead') ? 'ahead' : 'exchanged';
      from = to;
    }
  }

  async #exchangeRow(peer: Peer, row: Address): Promise<Exchange> {
    const { replica } = this.#node;
    if (replica.peek(row) === undefined) await readLocal(replica, row);
    const held = replica.peek(row);
    const copy = await getFrom(peer, row, held ? versionFingerprint(held) : 0);
    if (copy === 'same') return 'exchanged';
    if (copy !== 'nothing' && !Buffer.isBuffer(copy)) return 'failed';
    if (copy !== 'nothing' && !(await mergeRow(replica, row, copy, BUFFER))) return 'failed';
    const joined = replica.peek(row);
    if (joined === undefined || joined === null) return 'exchanged';
    // If only this node was behind, the peer already has the merged row.
    const isTheirs = Buffer.isBuffer(copy) && versionFingerprint(joined) === versionFingerprint(copy);
    return isTheirs || (await putTo(peer, row, joined, BUFFER)) ? 'exchanged' : 'ahead';
  }
}

/** Hides the rows left by deleted collections under this key. The key's header row must be in memory. */
export function hideByLocalHeader(node: ReadDependencies, owner: Address): void {
  const { replica, world } = node;
  const [object, nowMs] = [replica.peek(owner) ?? null, world.clock.nowMs()];
  // The leader reveals rows that arrive after a deletion (`absorber.ts`), and the replicas must count the same rows.
  const hidden = hiddenBy(object, nowMs) ?? awaitingIn(keyStateOf(node, owner, object, nowMs))?.header().hidden;
  if (hidden !== undefined) replica.elements.hide(owner, hidden);
}

/**
 * Fetches a replica's count and checksum of a collection's rows. Returns undefined if the replica is unavailable, or
 * 'late' if it may still be counting: a large collection can take longer than the request timeout.
 */
export async function summaryAt(
  node: ReadDependencies,
  { peer }: Pick<Target, 'peer'>,
  owner: Address,
): Promise<Summary | 'late' | undefined> {
  if (peer === undefined) {
    const summary = await node.replica.elements.summary(owner).catch(storeFailure);
    return 'code' in summary ? undefined : summary;
  }
  const response = await queryCollection(peer, node, { kind: 'summary', owner }, SUMMARY);
  if (response === 'timeout') return 'late';
  return typeof response === 'string' ? undefined : response;
}

export function isSameSummary(a: Summary, b: Summary | 'late' | undefined): boolean {
  return typeof b === 'object' && a.count === b.count && a.sum === b.sum;
}
