/**
 * Before a leader runs commands on a large collection, its rows must show what the key's siblings say: a small version
 * that was written elsewhere, a second conversion, or rows that a deletion has not seen.
 */

import type { Failure } from '../failure.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { TOO_MANY_ACTORS } from '../quorum/put-refusals.js';
import { finalRow } from '../quorum/row-put.js';
import { successorOf } from '../quorum/successor.js';
import type { Address } from '../ring/address.js';
import { readActor } from '../versioning/actor.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { clockIn } from '../versioning/codec.js';
import type { Element } from '../versioning/collection.js';
import { collectionTypeOf } from '../versioning/collection.js';
import { siblingCount, someHistory } from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import { BaseVersions } from '../versioning/merging/base.js';
import { MergedCollection } from '../versioning/merging/collection-parts.js';
import { writeHeader } from '../versioning/merging/header-write.js';
import { refersToRows } from '../versioning/merging/history.js';
import { NO_MARKS } from '../versioning/merging/idle-actors.js';
import { asPart } from '../versioning/merging/parts.js';
import type { Revision } from '../versioning/merging/revision.js';
import { hasSeen, joinClocks } from '../versioning/object.js';
import { isStagingActor } from '../versioning/staged-rows.js';
import type { KeyState } from './data-type.js';
import { elementsIn } from './element-rows.js';
import { Growth } from './growth.js';
import { joinedRows, withRemovedEntries } from './joined-rows.js';
import { awaitingIn, hideByHeader, keyStateOf, mayHaveRows } from './key-state.js';
import type { LargeCollections } from './large-collections.js';
import { SAMPLE_ROWS, SYNCED_MAX } from './limits.js';
import { withoutPendingRows } from './pending-rows.js';
import { isInFlight } from './row-removal.js';
import type { RowSource } from './row-source.js';

const NOT_MERGED: Failure = { code: 'Overloaded', reason: 'the two forms of a collection could not be merged' };

interface Locked {
  readonly address: Address;
  readonly object: ObjectBytes;
  readonly actor: Buffer;
}

export class Absorber {
  /** The signature of the versions that each collection's rows have absorbed, by address name. */
  readonly #absorbed = new Map<string, string>();

  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly large: LargeCollections,
  ) {}

  /** HOT PATH. Whether `absorb` certainly has nothing to do. */
  isAbsorbed(address: Address, object: ObjectBytes): boolean {
    if (!someHistory(object, refersToRows) && (siblingCount(object) === 1 || !mayHaveRows(object))) return true;
    const held = this.#stateOf(address, object);
    const merged = largeIn(held);
    return merged === undefined ? awaitingIn(held) === undefined : this.#isKnown(address, new BaseVersions(merged));
  }

  /** Resolves to the key's object, which changes only if late rows need a header. Never rejects. */
  async absorb(key: Locked): Promise<ObjectBytes | Failure> {
    const { address, object } = key;
    const held = this.#stateOf(address, object);
    const merged = largeIn(held);
    if (merged !== undefined) return (await this.#absorbVersions(key, held, merged)) ?? object;
    const awaiting = awaitingIn(held);
    if (awaiting === undefined) return object;
    const source = this.large.localRows(address);
    let hasRows = await this.#hasLateRows(key, awaiting, source);
    if (hasRows === true) {
      const failure = await this.#absorbVersions(key, { ...held, newest: awaiting.fold() }, awaiting);
      // The other replicas may have had tombstones for those rows.
      hasRows = failure ?? (await this.#hasLateRows(key, awaiting, source));
    }
    if (hasRows !== true) return hasRows === false ? object : hasRows;
    return this.#writeHeader(key, awaiting, this.#revision(key));
  }

  /**
   * Replaces the absorbed versions of a key with one header, once they are settled. Resolves to whether the rows are
   * now the only version.
   */
  async consolidate(key: Locked): Promise<boolean> {
    const merged = largeIn(this.#stateOf(key.address, key.object));
    const versions = merged && new BaseVersions(merged);
    if (merged === undefined || !versions?.areConcurrent) return true;
    const revision = this.#revision(key);
    if (Math.max(versions.at, merged.lifetime.cutoff) >= revision.settled) return false;
    return !('code' in (await this.#writeHeader(key, merged, revision)));
  }

  async #writeHeader(
    { address, object, actor }: Locked,
    merged: MergedCollection,
    revision: Revision,
  ): Promise<ObjectBytes | Failure> {
    const written = writeHeader(merged, revision, merged.dot);
    const next = successorOf(this.quorum, object, undefined, [written], actor, undefined, revision.dot.counter);
    if (next === undefined) return TOO_MANY_ACTORS;
    const failure = await this.large.localRows(address).put([finalRow(address, next)], undefined);
    return failure === undefined ? next : NOT_MERGED;
  }

  #stateOf(address: Address, object: ObjectBytes): KeyState {
    return keyStateOf(this.quorum, address, object, this.quorum.world.clock.nowMs());
  }

  /**
   * A header can cross a link before the rows of its base. They are then taken from the base, unless that is so old
   * that a missing row may be a reaped tombstone: a new link sets the horizon back.
   */
  #mayLackRows(address: Address, { at }: BaseVersions): boolean {
    const { hybridClock, site } = this.quorum;
    return at > 0 && at >= site.horizonOf(address) && hybridClock.ageMs(at) < site.tombstoneGraceMs;
  }

  #isKnown(address: Address, versions: BaseVersions): boolean {
    const isNeeded = versions.mayRemove || this.#mayLackRows(address, versions);
    return !isNeeded || this.#absorbed.get(address.name) === this.#signatureOf(address, versions);
  }

  /**
   * Another leader's rows may have absorbed an older small version, with entries that the current one has removed. A
   * small sibling is therefore absorbed again when the rows change. A base outlasts writes, so it is absorbed again
   * only when it is settled, by which time those rows have arrived.
   */
  #signatureOf(address: Address, { at, hasSmall, mayRemove, signature }: BaseVersions): string {
    if (!mayRemove) return signature;
    const { horizon, hybridClock, replica } = this.quorum;
    const rows = hasSmall ? replica.elements.knownSummary(address) : undefined;
    return `${signature} ${at < horizon.settling(address, hybridClock.nowUs()).settled} ${rows?.count} ${rows?.sum}`;
  }

  async #absorbVersions(key: Locked, held: KeyState, merged: MergedCollection): Promise<Failure | undefined> {
    const { large, quorum } = this;
    const { address } = key;
    const versions = new BaseVersions(merged);
    if (this.#isKnown(address, versions)) return undefined;
    // Another node has written the collection, so the cached state is stale.
    if (versions.mayRemove) large.invalidate(address);
    hideByHeader(quorum.replica.elements, address, held);
    const summary = await large.verify({
      address,
      held,
      remoteLeader: undefined,
      leaderRows: undefined,
      summary: undefined,
    });
    if ('code' in summary) return summary;
    const signature = this.#signatureOf(address, versions);
    const source = large.localRows(address);
    const growth = new Growth(quorum, source, source);
    const mayLackRows = this.#mayLackRows(address, versions);
    const base = versions.elements(mayLackRows, held.flushedUpTo);
    const elements = versions.mayRemove ? await withRemovedEntries(source, merged.type, base) : base.elements;
    if ('code' in elements) return elements;
    const header = merged.header();
    // An element of a base has a row. If that row is missing, its tombstone has been reaped.
    const converted = mayLackRows ? (versions.converted ?? NO_MARKS) : header.grownFrom;
    const join = {
      owner: address,
      type: merged.type,
      clock: base.clock,
      hidden: header.hidden,
      converted,
      revision: this.#revision(key),
    };
    const rows = await joinedRows(quorum, source, join, elements);
    const failure = 'code' in rows ? rows : await growth.putRows(rows);
    if (failure !== undefined) return failure;
    if (this.#absorbed.size >= SYNCED_MAX) this.#absorbed.clear();
    this.#absorbed.set(address.name, signature);
    return undefined;
  }

  /** Whether there are elements that the deletion has not seen, although it has replaced their header. */
  async #hasLateRows(
    { address, object }: Locked,
    merged: MergedCollection,
    source: RowSource,
  ): Promise<boolean | Failure> {
    const { replica, site } = this.quorum;
    const { elements } = replica;
    const header = merged.header();
    const horizon = site.horizonOf(address);
    if (merged.parts.some(({ history }) => history.replaced && isInFlight(site, address, history.replaced)))
      return false;
    // The header of a newer row is on its way, with its TTL.
    const keyClock = clockIn(object);
    const isLate = ({ dot }: Element): boolean =>
      dot.counter < horizon || hasSeen(keyClock, dot) || isStagingActor(dot.actor);
    elements.hide(address, header.hidden);
    for (let from = ''; elements.knownSummary(address)?.count !== 0;) {
      const rows = await source.read({ from, limit: SAMPLE_ROWS, visibleOnly: true });
      if ('code' in rows) return rows;
      if (rows.some(({ name, object }) => elementsIn(name, object, header, merged.nowMs).elements.some(isLate)))
        return true;
      if (rows.length < SAMPLE_ROWS) break;
      from = `${rows[rows.length - 1].name}\0`;
    }
    return false;
  }

  #revision({ address, object, actor }: Locked): Revision {
    const { horizon, hybridClock, replica, world } = this.quorum;
    const dot = { actor: readActor(actor, 0), counter: hybridClock.next() };
    const rows = withoutPendingRows(replica.elements.clock(address), object, dot.actor, world.clock.nowMs());
    const hiddenRows = { clock: joinClocks(clockIn(object), rows), isAwaiting: false };
    const key = { absentOrigin: undefined, reapedBefore: undefined, hiddenRows, isManyRows: true };
    return { ...horizon.settling(address, dot.counter), dot, nowMs: world.clock.nowMs(), key };
  }
}

function largeIn({ newest, stored, nowMs }: KeyState): MergedCollection | undefined {
  return newest?.kind === LARGE
    ? new MergedCollection(collectionTypeOf(newest.value), stored.map(asPart), nowMs)
    : undefined;
}
