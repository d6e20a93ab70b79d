/**
 * Reads the keys that this node has locked as leader, and merges the replicas' versions into the state that jobs run
 * on.
 */

import { chunksOf } from '../bytes/chunks.js';
import { Absorber } from '../collections/absorber.js';
import { oneRowSibling } from '../collections/conversion.js';
import { Growth } from '../collections/growth.js';
import { hideByHeader, keyStateOf, mayHaveRows } from '../collections/key-state.js';
import type { LargeCollections } from '../collections/large-collections.js';
import { readFromAll } from '../collections/missed-rows.js';
import { KEEPS_CHANGING, loadRows, storeFailure } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import { firstReachable } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { ReadDone } from '../quorum/get.js';
import { GetOperation } from '../quorum/get.js';
import { placementOf } from '../quorum/key-placement.js';
import { MultiGet } from '../quorum/multi-get.js';
import { beforeWriting, isDiskFull } from '../quorum/outcome.js';
import { TOO_MANY_ACTORS } from '../quorum/put-refusals.js';
import { finalRow } from '../quorum/row-put.js';
import { backdatedCounter, successorOf } from '../quorum/successor.js';
import type { Address } from '../ring/address.js';
import { isRegular } from '../storage/counts/collection-counts.js';
import type { ObjectBytes } from '../versioning/codec.js';
import {
  hasHistory,
  highestCounter,
  joinBytes,
  siblingCount,
  someHistory,
  withoutTrailer,
} from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import { decodeHeader, encodeHeader } from '../versioning/large-collection.js';
import { refersToRows } from '../versioning/merging/history.js';
import { originAfterFlush } from '../versioning/object.js';
import { READ_BATCH_SIZE } from './limits.js';
import type { LockedKey, LockRequest } from './locked-key.js';

/** The result of a quorum read. Both fields are undefined if the key is missing or was not read. */
export interface QuorumRead {
  readonly failure: Failure | undefined;
  readonly object: ObjectBytes | undefined;
}

const NOT_READ: QuorumRead = { failure: undefined, object: undefined };

export class KeyReader {
  readonly #absorber: Absorber;

  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly large: LargeCollections,
  ) {
    this.#absorber = new Absorber(quorum, large);
  }

  /**
   * HOT PATH. Reads the key from the local replica only. Returns undefined if it is not in memory or has siblings to
   * resolve.
   */
  readNow(address: Address): LockedKey | undefined {
    const { replica } = this.quorum;
    const local = replica.serves(address.partition) ? replica.peek(address) : undefined;
    if (local === undefined) return undefined;
    if (local !== null && (siblingCount(local) > 1 || !this.#absorber.isAbsorbed(address, local))) return undefined;
    return this.#locked(address, local, NOT_READ);
  }

  async readQuorums(wanted: readonly LockRequest[]): Promise<QuorumRead[]> {
    const reads: QuorumRead[] = [];
    for (const chunk of chunksOf(wanted, READ_BATCH_SIZE)) {
      const ofChunk = await this.#readChunk(chunk);
      const isEnough = !this.quorum.replica.health.mayLackOwnWrites;
      reads.push(...(isEnough ? ofChunk : await Promise.all(chunk.map((each, at) => this.#widen(each, ofChunk[at])))));
    }
    return reads;
  }

  /** If the local replica is not up to date, R replicas are too few. */
  async #widen({ address, reads, isStrict }: LockRequest, read: QuorumRead): Promise<QuorumRead> {
    const more = reads && isStrict !== true ? await readFromAll(this.quorum, address) : undefined;
    return more === undefined ? read : { ...read, object: read.object ? joinBytes(read.object, more) : more };
  }

  #readChunk(wanted: readonly LockRequest[]): Promise<QuorumRead[]> {
    const quorum = this.quorum;
    const reads = wanted.map(() => NOT_READ);
    return new Promise((resolve) => {
      let missing = 1;
      const done: ReadDone<number> = (at, failure, object) => {
        if (at >= 0) reads[at] = { failure, object: object && Buffer.from(withoutTrailer(object)) };
        if (--missing === 0) resolve(reads);
      };
      const multiGet = wanted.length > 1 ? new MultiGet(quorum, done) : undefined;
      for (const [at, { address, reads: isRead, isStrict }] of wanted.entries()) {
        // The leader of a strict key has read a majority already.
        if (!isRead || isStrict === true) continue;
        missing++;
        const keyspace = quorum.keyspaces.ofRow(address);
        if (multiGet?.tryAdd(address, keyspace, placementOf(quorum, address), at) === true) continue;
        new GetOperation(quorum, address, at, done, keyspace).start();
      }
      multiGet?.start();
      done(-1, undefined, undefined);
    });
  }

  /** Merges the quorum reads with the local replica's objects. */
  async resolve(wanted: readonly LockRequest[], reads: readonly QuorumRead[]): Promise<LockedKey[] | Failure> {
    const { replica, leaders } = this.quorum;
    const keys: LockedKey[] = [];
    for (const [at, request] of wanted.entries()) {
      const { address } = request;
      let local = replica.peek(address);
      if (local === undefined) {
        const next = wanted.slice(at, at + READ_BATCH_SIZE).map((each) => each.address);
        const failure = await loadRows(replica, next);
        if (failure?.code === 'StoreFailed') leaders.stepDown();
        if (failure !== undefined) return beforeWriting(failure);
        local = replica.peek(address);
      }
      if (local === undefined) return KEEPS_CHANGING;
      let key = this.#locked(address, local, reads[at]);
      if (
        request.reads &&
        key.object !== null &&
        hasHistory(key.object) &&
        !this.#absorber.isAbsorbed(address, key.object)
      ) {
        const absorbed = await this.#absorber.absorb({ address, object: key.object, actor: key.actor });
        if (!('code' in absorbed)) key = { ...key, object: absorbed };
        // A deletion needs no merged rows, and is what frees space.
        else if (isDiskFull(absorbed) && request.rows === undefined) key = { ...key, readFailure: absorbed };
        else return beforeWriting(absorbed);
      }
      const { object } = key;
      const mayBeLarge = request.reads && object !== null && mayHaveRows(object);
      const resolved =
        mayBeLarge && (request.rows !== undefined || siblingCount(object) > 1)
          ? await this.#resolveRows(request, key, object)
          : key;
      if ('code' in resolved) return resolved;
      keys.push(resolved);
    }
    return keys;
  }

  /** See `Absorber.isAbsorbed`. Any job on the key absorbs its versions. */
  isAbsorbed(address: Address, object: ObjectBytes): boolean {
    return this.#absorber.isAbsorbed(address, object);
  }

  /** See `Absorber.consolidate`. The key must be locked. */
  async consolidate(address: Address): Promise<boolean> {
    const failure = await loadRows(this.quorum.replica, [address]);
    const local = this.quorum.replica.peek(address);
    if (failure !== undefined || local === undefined) return false;
    if (local === null || siblingCount(local) === 1 || !hasHistory(local)) return true;
    const { actor, object } = this.#locked(address, local, NOT_READ);
    const absorbed = object && (await this.#absorber.absorb({ address, object, actor }));
    return (
      absorbed !== null && !('code' in absorbed) && this.#absorber.consolidate({ address, object: absorbed, actor })
    );
  }

  #locked(address: Address, local: ObjectBytes | null, { failure, object: read }: QuorumRead): LockedKey {
    const { hybridClock, identity, replica } = this.quorum;
    // The database may have been flushed since the read.
    const survivors = read && replica.survivorsOf(address.db, read);
    const joined = local === null || survivors === undefined ? (local ?? survivors) : joinBytes(local, survivors);
    // A collection with element rows must use this node's current actor, the only one that is also valid for those
    // rows.
    const hasRows = joined !== undefined && (mayHaveRows(joined) || someHistory(joined, refersToRows));
    const minting = replica.mintingActor(hasRows ? null : local);
    // Copy the bytes, because later writes reuse the replica's memory.
    const actor = minting === identity.actorBytes ? minting : Buffer.from(minting);
    const object = joined === undefined ? null : replica.retain(address, joined);
    if (object !== null) hybridClock.observe(highestCounter(object));
    const isBlind = local === null && read === undefined && (failure !== undefined || this.#hasNoPrimary(address));
    const absentOrigin = isBlind ? undefined : originAfterFlush(replica.flushedUpTo(address.db));
    return { address, object, actor, absentOrigin, readFailure: failure };
  }

  #hasNoPrimary(address: Address): boolean {
    const { isPrimary, n, targets } = placementOf(this.quorum, address);
    return !isPrimary && firstReachable(targets, n) === undefined;
  }

  /**
   * Merges a one-row sibling of format 10 into a many-row collection, and adds the row metadata that the lock request
   * asks for.
   */
  async #resolveRows(
    { address, isStrict, rows }: LockRequest,
    key: LockedKey,
    object: ObjectBytes,
  ): Promise<LockedKey | Failure> {
    const quorum = this.quorum;
    const held = keyStateOf(quorum, address, object, quorum.world.clock.nowMs());
    const sibling = hasHistory(object) ? undefined : oneRowSibling(object, held);
    if (held.newest?.kind !== LARGE || (sibling === undefined && rows === undefined)) return key;
    const { elements } = quorum.replica;
    hideByHeader(elements, address, held);
    // A one-row sibling means that another node wrote the collection, so the cached state is stale.
    if (sibling !== undefined) this.large.invalidate(address);
    // A node with another N may have chosen another leader.
    else if (quorum.quorumChanges.affect(address)) this.large.sync.invalidate(address);
    const own = isStrict === true ? await elements.summary(address).catch(storeFailure) : undefined;
    const summary =
      own ??
      (await this.large.verify({ address, held, remoteLeader: undefined, leaderRows: undefined, summary: undefined }));
    if ('code' in summary) return summary;
    const source = this.large.localRows(address);
    if (sibling === undefined) {
      if (this.large.sync.awaitsFirstDial(address)) await this.large.sync.afterFirstDials(address);
      const extent = rows === 'asked' ? source.extent(held.flushedUpTo) : undefined;
      const atLeader =
        rows === 'asked' ? { clock: source.clock(), extent: isRegular(extent) ? extent : undefined } : undefined;
      return { ...key, summary, atLeader, ...(this.large.sync.mayLackRows(address) && { mayLackRows: true }) };
    }
    const header = await new Growth(quorum, source, source).absorb(address, decodeHeader(held.newest.value), sibling);
    if ('code' in header) return header;
    const headerWrite = {
      tombstone: false,
      kind: LARGE,
      expiryMs: held.newest.expiryMs,
      value: encodeHeader(header),
    };
    // Backdate the merge: it is not a client write, so a concurrent client write must remain newer.
    const counter = backdatedCounter(quorum, address, object, Number.POSITIVE_INFINITY);
    const absorbed = successorOf(quorum, object, undefined, [headerWrite], key.actor, undefined, counter);
    if (absorbed === undefined) return TOO_MANY_ACTORS;
    const failure = await source.put([finalRow(address, absorbed)], undefined);
    if (failure !== undefined)
      return { code: 'Overloaded', reason: 'the two forms of a collection could not be merged' };
    return this.#resolveRows({ address, reads: true, rows }, { ...key, object: absorbed }, absorbed);
  }
}
