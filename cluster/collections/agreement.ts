/**
 * Compares the element rows of a collection with those of other replicas, and exchanges what differs. The quorum read of the header has
 * already decided whether enough replicas are reachable, so a comparison takes those that are, and possibly none.
 */

import { mergeRow, readHeld } from '../background/replica-calls.js';
import { inParts } from '../bytes/in-parts.js';
import { countReachable, type Target } from '../placement/target.js';
import { sleep } from '../ports/timers.js';
import type { QuorumDependencies, ReadDependencies } from '../quorum/dependencies.js';
import { placementOf } from '../quorum/key-placement.js';
import { encodeSameQuestion, type HeldVersion, isSame as isSameVersion } from '../quorum/same-versions.js';
import type { Address } from '../ring/address.js';
import type { Summary } from '../storage/counts/tally.js';
import { BUFFER } from '../storage/replica/replica.js';
import { versionFingerprint } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import { ask, getFrom, putTo } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { hiddenBy } from './element-rows.js';
import {
  AGREE_PAUSE_MS,
  AGREE_TRIES_MAX,
  AGREED_MAX,
  COMPARED_WITH_ALL_BELOW,
  EXCHANGE_FROM_TRY,
  EXCHANGED_AT_ONCE,
  NAMES_A_PAGE,
} from './limits.js';
import { loadRows, storeFailure } from './row-source.js';
import { MISSED, NAMES, queryCollection, SUMMARY } from './summary-message.js';

export class Agreement {
  readonly #node: QuorumDependencies;
  /** By address name: the `ledSinceUs` of the leadership in which it was compared. Within one, all writes go through this node. */
  readonly #comparedIn = new Map<string, number>();
  /** The address names of collections that were compared while acknowledged rows could be unreachable. */
  readonly #partial = new Set<string>();

  constructor(quorum: QuorumDependencies) {
    this.#node = quorum;
  }

  /** HOT PATH. Whether the collection was compared since this node last became its leader, or since eligibility or claims changed. */
  isCurrent(address: Address): boolean {
    const { targets, ledSinceUs } = placementOf(this.#node, address);
    if (targets.length === 1) return true;
    if (this.#partial.size > 0 && this.#partial.has(address.name) && this.#reachesAllWrites(address)) return false;
    return this.#comparedIn.get(address.name) === ledSinceUs;
  }

  /** Whether unreachable nodes may hold acknowledged rows that this node lacks. The collection must then not be deleted as empty. */
  mayLackRows(address: Address): boolean {
    return this.#partial.has(address.name) || !this.#reachesAllWrites(address);
  }

  /** Whether fewer than W of the primaries and their fallbacks are unreachable, so that every acknowledged write is on a reachable node. */
  #reachesAllWrites(address: Address): boolean {
    const { targets, n, written } = placementOf(this.#node, address);
    const { w, sloppy } = this.#node.keyspaces.ofRow(address);
    const holders = Math.min(targets.length, sloppy ? written + n : written);
    return holders - countReachable(targets, 0, holders) < w;
  }

  /** The leader has compared the rows, or has just written all of them itself. */
  note(address: Address, ledSinceUs = placementOf(this.#node, address).ledSinceUs): void {
    if (this.#comparedIn.size >= AGREED_MAX) {
      this.#comparedIn.clear();
      this.#partial.clear();
    }
    this.#partial.delete(address.name);
    this.#comparedIn.set(address.name, ledSinceUs);
  }

  forget({ name }: Address): void {
    this.#comparedIn.delete(name);
    this.#partial.delete(name);
  }

  /** Whether the other replicas have the same rows already. Exchanges nothing, and so never takes long. */
  confirm(address: Address): Promise<boolean> {
    return this.withReplicas(address, false);
  }

  /**
   * At the leader. A long collection is compared with R - 1 primaries, so that a node that has been down does not hold it up. A short one
   * is compared with all that are caught up: its header may have arrived before its rows, and must not be taken for empty.
   *
   * False: a replica that the leader relied on has failed or kept changing. Rejects with `StoreError`.
   */
  async withReplicas(address: Address, mayExchange = true): Promise<boolean> {
    const { replica, leads } = this.#node;
    const { ledSinceUs } = placementOf(this.#node, address);
    const { peers, needed } = this.#peersOf(address);
    const reachedAllWrites = this.#reachesAllWrites(address);
    // The others may have to count their rows too, and start now.
    if (replica.elements.knownSummary(address) === undefined) {
      for (const peer of peers.slice(0, needed)) void summaryAt(this.#node, { peer }, address);
    }
    const { count } = await replica.elements.summary(address);
    const isShort = count < COMPARED_WITH_ALL_BELOW;
    if (mayExchange && (isShort || !leads.areAllWhole)) await this.#catchUp(address);
    let agreed = 0;
    for (const peer of peers) {
      if (agreed >= needed && count > 0 && !(isShort && leads.hasAll({ id: peer.id, peer }))) break;
      if (await this.#compare(peer, address, mayExchange, agreed < needed)) agreed++;
    }
    if (agreed < needed) return false;
    if (mayExchange && isShort) await this.#compareWithTransitional(address);
    this.note(address, ledSinceUs);
    if (!reachedAllWrites || !this.#reachesAllWrites(address)) this.#partial.add(address.name);
    return true;
  }

  /** While a partition moves, the header may have come from a replica that is no primary and keeps no hints for the rows. */
  async #compareWithTransitional(address: Address): Promise<void> {
    const { targets, n, written } = placementOf(this.#node, address);
    if (countReachable(targets, 0, n) === n) return;
    for (const { peer } of targets.slice(n, written))
      if (peer?.reachable() === true) await this.#compare(peer, address, true, false);
  }

  /** Whether one peer has the same rows, after exchanging what differs. Rejects with `StoreError`. */
  withPeer(address: Address, peer: Peer): Promise<boolean> {
    return this.#compare(peer, address, true, true);
  }

  /** As `withReplicas`, for these rows only. */
  async onRows(owner: Address, rows: readonly Address[]): Promise<boolean> {
    const { replica } = this.#node;
    const { peers, needed } = this.#peersOf(owner);
    let agreed = 0;
    for (const peer of peers) {
      if (agreed >= needed) break;
      if ((await loadRows(replica, rows)) !== undefined) return false;
      const held = rows.map((address): HeldVersion => {
        const object = replica.peek(address);
        return { address, fingerprint: object ? replica.fingerprint(address, object) : 0 };
      });
      const answer = await ask(peer, QUERY_KIND.sameVersions, encodeSameQuestion(held).subarray(1));
      if (typeof answer === 'string' || answer.length < rows.length) continue;
      const differing = rows.filter((_, index) => !isSameVersion(answer, index));
      if ((await Promise.all(differing.map((row) => this.#exchangeRow(peer, row)))).every(Boolean)) agreed++;
    }
    return agreed >= needed;
  }

  /** The reachable primaries, those that are caught up first, and how many of them a comparison uses. */
  #peersOf(address: Address): { peers: Peer[]; needed: number } {
    const { keyspaces, leads } = this.#node;
    const { targets, n } = placementOf(this.#node, address);
    const primaries = targets.slice(0, n).sort((a, b) => Number(leads.hasAll(b)) - Number(leads.hasAll(a)));
    const peers = primaries.flatMap(({ peer }) => (peer?.reachable() === true ? [peer] : []));
    return { peers, needed: Math.min(keyspaces.ofRow(address).r - 1, peers.length) };
  }

  /** `isNeeded`: a peer that is still counting its rows is waited for. */
  async #compare(peer: Peer, address: Address, mayExchange: boolean, isNeeded: boolean): Promise<boolean> {
    const { replica, world } = this.#node;
    for (let tries = 0; tries < AGREE_TRIES_MAX; tries++) {
      const theirs = await summaryAt(this.#node, { peer }, address);
      if (theirs === 'late' && isNeeded && peer.reachable()) continue;
      if (theirs === undefined || theirs === 'late') return false;
      if (isSameSummary(theirs, await replica.elements.summary(address))) return true;
      // If this node has just been down, the others have hints for what it has missed.
      if (mayExchange && tries === 0 && (await this.#catchUp(address))) continue;
      // Before that, the rows that differ may still be in flight.
      if (tries >= EXCHANGE_FROM_TRY) {
        if (!mayExchange || (!isNeeded && tries > EXCHANGE_FROM_TRY)) return false;
        await this.#exchange(peer, address);
        // A replica that had no row has not noted what the header hides.
        hideByOwnHead(this.#node, address);
      }
      await sleep(world.timers, AGREE_PAUSE_MS);
    }
    return false;
  }

  /** Takes the rows that other nodes have noted for this node, and gives them those noted for them. Returns whether there were any. */
  async #catchUp(address: Address): Promise<boolean> {
    const { targets, n } = placementOf(this.#node, address);
    let count = 0;
    // Others may have stood in for them.
    for (const { peer } of targets.slice(0, 2 * n)) {
      if (peer?.reachable() === true) count += await this.#catchUpWith(peer, address);
    }
    return count > 0;
  }

  async #catchUpWith(peer: Peer, address: Address): Promise<number> {
    const { hints, replica, routes } = this.#node;
    const missed = hints.missedElements(peer.id, address);
    for (const some of inParts(missed, EXCHANGED_AT_ONCE)) {
      await Promise.all(some.map((row) => this.#exchangeRow(peer, row)));
    }
    let count = missed.length;
    for (let from = 0; ; ) {
      const answer = await queryCollection(peer, routes, { kind: 'missed', owner: address, from }, MISSED);
      if (typeof answer === 'string') return count;
      const { next, rows } = answer;
      await Promise.all(rows.map(({ name, object }) => mergeRow(replica, address.element(name), object, BUFFER)));
      count += rows.length;
      if (next === 0) return count;
      from = next;
    }
  }

  /** Brings both replicas what only the other one has. */
  async #exchange(peer: Peer, address: Address): Promise<void> {
    const { replica, routes } = this.#node;
    // It says which elements count.
    await this.#exchangeRow(peer, address);
    let from = '';
    for (;;) {
      const theirs = await queryCollection(peer, routes, { kind: 'names', owner: address, from }, NAMES);
      if (typeof theirs === 'string') return;
      const isLast = theirs.length < NAMES_A_PAGE;
      const to = isLast ? undefined : `${theirs.at(-1)?.name}\0`;
      const range = { from, ...(to !== undefined && { to }), isShown: true, most: Number.POSITIVE_INFINITY };
      const ours = await replica.elements.read(address, range);
      const others = new Map(theirs.map(({ name, fingerprint }) => [name, fingerprint]));
      const differing: string[] = [];
      for (const { name, object } of ours) {
        if (others.get(name) !== versionFingerprint(object)) differing.push(name);
        others.delete(name);
      }
      differing.push(...others.keys());
      for (const some of inParts(differing, EXCHANGED_AT_ONCE)) {
        await Promise.all(some.map((name) => this.#exchangeRow(peer, address.element(name))));
      }
      if (to === undefined) return;
      from = to;
    }
  }

  /** Resolves to whether this node has what the peer has of the row. */
  async #exchangeRow(peer: Peer, row: Address): Promise<boolean> {
    const { replica } = this.#node;
    if (replica.peek(row) === undefined) await readHeld(replica, row);
    const held = replica.peek(row);
    const copy = await getFrom(peer, row, held ? versionFingerprint(held) : 0);
    if (copy === 'same') return true;
    if (copy !== 'nothing' && !Buffer.isBuffer(copy)) return false;
    if (copy !== 'nothing' && !(await mergeRow(replica, row, copy, BUFFER))) return false;
    const joined = replica.peek(row);
    if (joined === undefined || joined === null) return true;
    // Where this node lacked something, they have all of it already.
    const isTheirs = Buffer.isBuffer(copy) && versionFingerprint(joined) === versionFingerprint(copy);
    if (!isTheirs) await putTo(peer, row, joined, BUFFER);
    return true;
  }
}

/** What deleted collections have left under the key does not count. Its row has to be in memory. */
export function hideByOwnHead({ replica, world }: ReadDependencies, owner: Address): void {
  const hidden = hiddenBy(replica.peek(owner) ?? null, world.clock.nowMs());
  if (hidden !== undefined) replica.elements.hide(owner, hidden);
}

/**
 * What a replica has of the elements of a collection. Undefined: it gives no answer now. 'late': it may still count them. With a million rows that
 * takes longer than a request may.
 */
export async function summaryAt(
  { replica, routes }: ReadDependencies,
  { peer }: Pick<Target, 'peer'>,
  owner: Address,
): Promise<Summary | 'late' | undefined> {
  if (peer === undefined) {
    const summary = await replica.elements.summary(owner).catch(storeFailure);
    return 'code' in summary ? undefined : summary;
  }
  const answer = await queryCollection(peer, routes, { kind: 'summary', owner }, SUMMARY);
  if (answer === 'timeout') return 'late';
  return typeof answer === 'string' ? undefined : answer;
}

export function isSameSummary(a: Summary, b: Summary | 'late' | undefined): boolean {
  return typeof b === 'object' && a.count === b.count && a.sum === b.sum;
}
