/**
 * HOT PATH. The objects of one write: how they are built from its rows, stored and sent. `quorum-write.ts` decides
 * which nodes get them.
 */

import { bufferPool, POOLED_BYTES_MIN, type PooledBlock } from '../bytes/buffer-pool.js';
import type { Failure } from '../failure.js';
import type { NodeId } from '../ring/ring.js';
import { type Durability, STORED, type StoreResult, type WriteWaiter } from '../storage/replica/replica.js';
import { mergeTogether } from '../storage/replica/when-known.js';
import { type ObjectBytes, startTtl } from '../versioning/codec.js';
import { highestCounter, replacingBytes } from '../versioning/encoded.js';
import type { RowGroup } from '../versioning/row-group.js';
import { ZERO_COPY_BYTES_MIN } from '../wire/limits.js';
import type { Peer, PutHandler } from '../wire/peer.js';
import type { WriteDependencies } from './dependencies.js';
import { TOO_MANY_ACTORS } from './put-refusals.js';
import { addValueBytes, type Policy, type RowPut } from './row-put.js';
import { highestSeen, joinFinal, siblingsRefusal, successorOf } from './successor.js';

export const NOT_IN_MEMORY = 0;
/** The write's only row was already versioned, and a later flush has removed it. */
export const FLUSHED = 1;

/** Why there is nothing to write. */
type Obstacle = typeof NOT_IN_MEMORY | typeof FLUSHED | Failure;

export class WrittenObjects {
  /** The objects, in row order. */
  readonly all: Buffer[];
  /** Bytes of all written values. */
  readonly valueBytes: number;
  /** Undefined for a single-row write. */
  #group: RowGroup | undefined;
  /** The pooled buffer of a single-row write, returned to the pool by `release`. */
  #memory: PooledBlock | undefined;

  constructor(
    private readonly node: WriteDependencies,
    private readonly rows: readonly RowPut[],
    private readonly policy: Policy,
  ) {
    this.all = new Array(rows.length);
    this.valueBytes = rows.reduce(addValueBytes, 0);
  }

  /**
   * Builds all objects, or returns the reason why it cannot. If `unknown` is null, a key that is not in memory is
   * treated as missing.
   */
  build(unknown: null | undefined): Obstacle | undefined {
    const { replica, identity, hybridClock } = this.node;
    const rows = this.rows;
    for (let at = 0; at < rows.length; at++) {
      const row = rows[at];
      if (row.final !== undefined && this.policy.merges === true) {
        hybridClock.observe(highestCounter(row.final));
        this.all[at] = row.final;
        continue;
      }
      let local = replica.peek(row.address);
      if (local === undefined) local = unknown;
      if (local === undefined) return NOT_IN_MEMORY;
      const obstacle = this.#buildOne(at, row, local);
      if (obstacle !== undefined) return obstacle;
    }
    identity.noteCounter(hybridClock.last);
    return undefined;
  }

  /**
   * Writes the objects to the local replica. Must run in the tick that built them. Returns undefined, without writing,
   * if a key is no longer in memory.
   */
  writeLocally(durability: Durability, waiter: WriteWaiter): StoreResult | undefined {
    const { replica } = this.node;
    const rows = this.rows;
    const merges = this.policy.merges === true;
    const { isFromLink } = this.policy;
    if (rows.length === 1 && isFromLink !== true) {
      const { address } = rows[0];
      if (merges) return replica.merge(address, this.all[0], durability, waiter);
      return replica.store(address, this.all[0], durability, waiter);
    }
    const isAtomic = !merges && this.policy.isSeparable !== true && rows.some(({ final }) => final !== undefined);
    this.#group = { addresses: rows.map(({ address }) => address), objects: this.all, isAtomic, isFromLink };
    replica.prefetcher.rewind();
    if (merges) return mergeTogether(replica, this.#group, durability, waiter);
    return replica.writeTogether(this.#group, false, durability, waiter);
  }

  /** Sends the objects to a peer, for itself or as the fallback for `primary`. */
  send(peer: Peer, handler: PutHandler, durabilityByte: number, primary?: NodeId): void {
    const object = this.all[0];
    const { address } = this.rows[0];
    if (this.#group !== undefined) peer.putTogether(handler, primary, this.#group, durabilityByte);
    else if (primary !== undefined) peer.putHinted(handler, primary, address, durabilityByte, object, object.length);
    else if (object.length >= ZERO_COPY_BYTES_MIN) peer.putZeroCopy(handler, address, durabilityByte, object);
    else peer.put(handler, address, durabilityByte, object, object.length);
  }

  /** Stores hints for `target`, for which this node is a fallback. Returns how many times `waiter` will be called. */
  keepHints(target: NodeId, durability: Durability, waiter: WriteWaiter): number {
    const { hints } = this.node;
    return this.rows.filter(({ address }) => hints.keep(target, address, durability, waiter) !== STORED).length;
  }

  /** Keeps the buffer out of the pool, because a peer link may still be sending it after the write ends. */
  disableReuse(): void {
    this.#memory = undefined;
  }

  /** Call when the objects are no longer read or being sent. */
  release(): void {
    if (this.#memory === undefined) return;
    bufferPool.release(this.#memory);
    this.#memory = undefined;
  }

  #buildOne(at: number, row: RowPut, current: ObjectBytes | null): Obstacle | undefined {
    const node = this.node;
    const { replica, hybridClock } = node;
    const { address, context, written, final } = row;
    if (context !== undefined) hybridClock.observe(highestSeen(context));
    if (current !== null) hybridClock.observe(highestCounter(current));
    if (final !== undefined) {
      const joined = joinFinal(node, address, current, final);
      // A flushed row can stay in its group, because every replica filters it out.
      this.all[at] = joined ?? final;
      return joined === undefined && this.rows.length === 1 ? FLUSHED : undefined;
    }
    const actor = replica.mintingActor(current);
    if (this.valueBytes >= POOLED_BYTES_MIN && this.rows.length === 1 && this.policy.reusesMemory === true) {
      this.#memory = bufferPool.acquire(replacingBytes(current ?? undefined, actor, written[0]));
    }
    const values = written[0].ttlMs === undefined ? written : [startTtl(written[0], node.world.clock.nowMs())];
    const object = successorOf(node, current, context, values, actor, this.#memory);
    if (object === undefined) return TOO_MANY_ACTORS;
    this.all[at] = object;
    return siblingsRefusal(object, current, node.sizes.objectBytesMax);
  }
}
