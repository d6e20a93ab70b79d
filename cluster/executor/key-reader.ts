/** Reads keys that this node has locked as their leader, and turns what the replicas hold into the state on which jobs run. */

import { inParts } from '../bytes/in-parts.js';
import { copyOf } from '../bytes/short-bytes.js';
import { oneRowSibling } from '../collections/conversion.js';
import { Growth } from '../collections/growth.js';
import { hideUnder, keyHeld, mayHaveRows } from '../collections/key-held.js';
import { KEEPS_CHANGING, type LargeCollections } from '../collections/large-collections.js';
import { loadRows, storeFailure } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import { firstReachable } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { ReadDone } from '../quorum/get.js';
import { GetOperation } from '../quorum/get.js';
import { GetsTogether } from '../quorum/get-together.js';
import { placementOf } from '../quorum/key-placement.js';
import { beforeWriting } from '../quorum/outcome.js';
import { TOO_MANY_ACTORS } from '../quorum/put-refusals.js';
import { madeRow } from '../quorum/row-put.js';
import { counterDatedBack, successorOf } from '../quorum/successor.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { epochOfFlush } from '../versioning/counter.js';
import {
  highestCounter,
  joinBytes,
  newestKind,
  objectAlone,
  objectLength,
  siblingCount,
} from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import type { LargeHead } from '../versioning/large-collection.js';
import { decodeHead, encodeHead } from '../versioning/large-collection.js';
import { KEYS_READ_AT_ONCE } from './limits.js';
import type { LockedKey, LockRequest } from './locked-key.js';

/** Both are undefined if the key is missing, or was not read. */
export interface QuorumRead {
  readonly failure: Failure | undefined;
  readonly object: ObjectBytes | undefined;
}

const NOT_READ: QuorumRead = { failure: undefined, object: undefined };

export class KeyReader {
  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly large: LargeCollections,
    private readonly mayWriteFormat9: () => boolean,
  ) {}

  /** HOT PATH. The key at the local replica alone. Undefined: it must be loaded, or has siblings to resolve. */
  readNow(address: Address): LockedKey | undefined {
    const { replica } = this.quorum;
    const local = replica.serves(address.partition) ? replica.peek(address) : undefined;
    if (local === undefined || (local !== null && siblingCount(local) > 1)) return undefined;
    return this.#locked(address, local, NOT_READ);
  }

  async readQuorums(wanted: readonly LockRequest[]): Promise<QuorumRead[]> {
    const reads: QuorumRead[] = [];
    for (const some of inParts(wanted, KEYS_READ_AT_ONCE)) reads.push(...(await this.#readSome(some)));
    return reads;
  }

  #readSome(wanted: readonly LockRequest[]): Promise<QuorumRead[]> {
    const quorum = this.quorum;
    const reads = wanted.map(() => NOT_READ);
    return new Promise((resolve) => {
      let missing = 1;
      const done: ReadDone<number> = (at, failure, object) => {
        if (at >= 0) reads[at] = { failure, object: object && Buffer.from(objectAlone(object)) };
        if (--missing === 0) resolve(reads);
      };
      const together = wanted.length > 1 ? new GetsTogether(quorum, done) : undefined;
      for (const [at, { address, reads: isRead, isStrict }] of wanted.entries()) {
        // The leader of a strict key has read a majority already.
        if (!isRead || isStrict === true) continue;
        missing++;
        const keyspace = quorum.keyspaces.ofRow(address);
        if (together?.takes(address, keyspace, placementOf(quorum, address), at) === true) continue;
        new GetOperation(quorum, address, at, done, keyspace).start();
      }
      together?.start();
      done(-1, undefined, undefined);
    });
  }

  /** Joins the reads with the local replica. */
  async resolve(wanted: readonly LockRequest[], reads: readonly QuorumRead[]): Promise<LockedKey[] | Failure> {
    const { replica, leads } = this.quorum;
    const keys: LockedKey[] = [];
    for (const [at, request] of wanted.entries()) {
      const { address } = request;
      let local = replica.peek(address);
      if (local === undefined) {
        const next = wanted.slice(at, at + KEYS_READ_AT_ONCE).map((each) => each.address);
        const failure = await loadRows(replica, next);
        if (failure?.code === 'StoreFailed') leads.stepBack();
        if (failure !== undefined) return beforeWriting(failure);
        local = replica.peek(address);
      }
      if (local === undefined) return KEEPS_CHANGING;
      const key = this.#locked(address, local, reads[at]);
      const { object } = key;
      const mayBeLarge = request.reads && object !== null && (siblingCount(object) > 1 || newestKind(object) === LARGE);
      const resolved =
        mayBeLarge && (request.rows !== undefined || siblingCount(object) > 1)
          ? await this.#resolveRows(request, key, object)
          : key;
      if ('code' in resolved) return resolved;
      keys.push(resolved);
    }
    return keys;
  }

  /** A header that the upgrade allows. Nodes of protocol 11 reject the second clock. */
  encodeHeader(head: LargeHead): Buffer {
    return encodeHead(this.mayWriteFormat9() ? head : { ...head, grownFrom: new Map() });
  }

  #locked(address: Address, local: ObjectBytes | null, { failure, object: read }: QuorumRead): LockedKey {
    const { hybridClock, identity, replica } = this.quorum;
    // The database may have been flushed since the read.
    const survivors = read && replica.survivorsOf(address.db, read);
    const joined = local === null || survivors === undefined ? (local ?? survivors) : joinBytes(local, survivors);
    // The actor must also be valid for element rows, and only the current one is.
    const minting = replica.mintingActor(joined !== undefined && mayHaveRows(joined) ? null : local);
    // Later writes reuse the replica's memory.
    const actor = minting === identity.actorBytes ? minting : Buffer.from(minting);
    const object = joined === undefined ? null : copyOf(joined, 0, objectLength(joined));
    if (object !== null) hybridClock.observe(highestCounter(object));
    const isBlind = local === null && read === undefined && (failure !== undefined || this.#hasNoPrimary(address));
    const absentEpoch = isBlind ? undefined : epochOfFlush(replica.flushedUpTo(address.db));
    return { address, object, actor, absentEpoch, readFailure: failure };
  }

  #hasNoPrimary(address: Address): boolean {
    const { isPrimary, n, targets } = placementOf(this.quorum, address);
    return !isPrimary && firstReachable(targets, n) === undefined;
  }

  /** Absorbs a one-row sibling into a many-row collection, and adds what the request wants to know of the rows. */
  async #resolveRows(
    { address, isStrict, rows }: LockRequest,
    key: LockedKey,
    object: ObjectBytes,
  ): Promise<LockedKey | Failure> {
    const quorum = this.quorum;
    const held = keyHeld(quorum, address, object, quorum.world.clock.nowMs());
    const sibling = oneRowSibling(object, held);
    if (held.newest?.kind !== LARGE || (sibling === undefined && rows === undefined)) return key;
    const { elements } = quorum.replica;
    hideUnder(elements, address, held);
    // The sibling shows that the rows were written elsewhere.
    if (sibling !== undefined) this.large.invalidate(address);
    const own = isStrict === true ? await elements.summary(address).catch(storeFailure) : undefined;
    const summary =
      own ??
      (await this.large.verify({ address, held, remoteLeader: undefined, leaderRows: undefined, summary: undefined }));
    if ('code' in summary) return summary;
    const source = this.large.localRows(address);
    if (sibling === undefined) {
      const atLead = rows === 'asked' ? { clock: source.clock(), extent: source.extent(held.flushedUpTo) } : undefined;
      return { ...key, summary, atLead };
    }
    const head = await new Growth(quorum, source, source).absorb(address, decodeHead(held.newest.value), sibling);
    if ('code' in head) return head;
    const header = { tombstone: false, kind: LARGE, expiryMs: held.newest.expiryMs, value: this.encodeHeader(head) };
    // Absorbing is not a write of a client, so a concurrent one stays newer.
    const counter = counterDatedBack(quorum, address, object, Number.POSITIVE_INFINITY);
    const absorbed = successorOf(quorum, object, undefined, [header], key.actor, undefined, counter);
    if (absorbed === undefined) return TOO_MANY_ACTORS;
    const failure = await source.put([madeRow(address, absorbed)], undefined);
    if (failure !== undefined)
      return { code: 'Overloaded', reason: 'the two forms of a collection could not be merged' };
    return this.#resolveRows({ address, reads: true, rows }, { ...key, object: absorbed }, absorbed);
  }
}
