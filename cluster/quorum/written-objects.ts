/** HOT PATH. The objects of one write: how they are built from its rows, stored and sent. `quorum-write.ts` decides which nodes get them. */

import { SPARE_BYTES_MIN, type SpareBlock, spareMemory } from '../bytes/spare-memory.js';
import type { Failure } from '../failure.js';
import type { NodeId } from '../ring/ring.js';
import { type Durability, STORED, type StoreAnswer, type WriteWaiter } from '../storage/replica/replica.js';
import { mergeTogether } from '../storage/replica/when-known.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { highestCounter, replacingBytes } from '../versioning/encoded.js';
import type { RowGroup } from '../versioning/row-group.js';
import { UNCOPIED_BYTES_MIN } from '../wire/limits.js';
import type { Peer, PutHandler } from '../wire/peer.js';
import type { WriteDependencies } from './dependencies.js';
import { TOO_MANY_ACTORS } from './put-refusals.js';
import { addValueBytes, type Policy, type RowPut } from './row-put.js';
import { highestSeen, joinMade, siblingsRefusal, successorOf } from './successor.js';

export const NOT_IN_MEMORY = 0;
/** The only row was final, and its database has been flushed since. */
export const FLUSHED = 1;

/** Why there is nothing to write. */
type Obstacle = typeof NOT_IN_MEMORY | typeof FLUSHED | Failure;

export class WrittenObjects {
  /** In the order of the rows. */
  readonly all: Buffer[];
  /** Bytes of all written values. */
  readonly valueBytes: number;
  /** Undefined for one row. */
  #group: RowGroup | undefined;
  /** The memory of the only object, if it will be used again after the write. */
  #memory: SpareBlock | undefined;

  constructor(
    private readonly node: WriteDependencies,
    private readonly rows: readonly RowPut[],
    private readonly policy: Policy,
  ) {
    this.all = new Array(rows.length);
    this.valueBytes = rows.reduce(addValueBytes, 0);
  }

  /** Makes all objects, or says why not. `unknown`: what a key that is not in memory counts as. */
  make(unknown: null | undefined): Obstacle | undefined {
    const { replica, identity, hybridClock } = this.node;
    const rows = this.rows;
    for (let at = 0; at < rows.length; at++) {
      const row = rows[at];
      if (row.made !== undefined && this.policy.merges === true) {
        hybridClock.observe(highestCounter(row.made));
        this.all[at] = row.made;
        continue;
      }
      let local = replica.peek(row.address);
      if (local === undefined) local = unknown;
      if (local === undefined) return NOT_IN_MEMORY;
      const obstacle = this.#makeOne(at, row, local);
      if (obstacle !== undefined) return obstacle;
    }
    identity.noteCounter(hybridClock.last);
    return undefined;
  }

  /** Gives the objects to the local replica, in the tick that built them. Undefined: a key has left memory, and nothing was written. */
  writeLocally(durability: Durability, waiter: WriteWaiter): StoreAnswer | undefined {
    const { replica } = this.node;
    const rows = this.rows;
    const merges = this.policy.merges === true;
    if (rows.length === 1) {
      const { address } = rows[0];
      if (merges) return replica.merge(address, this.all[0], durability, waiter);
      return replica.store(address, this.all[0], durability, waiter);
    }
    const isWhole = !merges && this.policy.isSeparable !== true && rows.some(({ made }) => made !== undefined);
    this.#group = { addresses: rows.map(({ address }) => address), objects: this.all, isWhole };
    replica.ahead.again();
    if (merges) return mergeTogether(replica, this.#group, durability, waiter);
    return replica.writeTogether(this.#group, false, durability, waiter);
  }

  /** Sends the objects to a peer, for itself or as the fallback for `primary`. */
  send(peer: Peer, handler: PutHandler, safety: number, primary?: NodeId): void {
    const object = this.all[0];
    const { address } = this.rows[0];
    if (this.#group !== undefined) peer.putTogether(handler, primary, this.#group, safety);
    else if (primary !== undefined) peer.putHinted(handler, primary, address, safety, object, object.length);
    else if (object.length >= UNCOPIED_BYTES_MIN) peer.putUncopied(handler, address, safety, object);
    else peer.put(handler, address, safety, object, object.length);
  }

  /** Keeps hints for a node for which this one is a fallback. Returns how many times `waiter` will be called. */
  keepHints(target: NodeId, durability: Durability, waiter: WriteWaiter): number {
    const { hints } = this.node;
    return this.rows.filter(({ address }) => hints.keep(target, address, durability, waiter) !== STORED).length;
  }

  /** A link may still have to send an object when the write is over. So its memory is not used again. */
  mayBeInFlight(): void {
    this.#memory = undefined;
  }

  /** Call when the objects are no longer read or being sent. */
  release(): void {
    if (this.#memory === undefined) return;
    spareMemory.give(this.#memory);
    this.#memory = undefined;
  }

  #makeOne(at: number, row: RowPut, current: ObjectBytes | null): Obstacle | undefined {
    const node = this.node;
    const { replica, hybridClock } = node;
    const { address, context, written, made } = row;
    if (context !== undefined) hybridClock.observe(highestSeen(context));
    if (current !== null) hybridClock.observe(highestCounter(current));
    if (made !== undefined) {
      const joined = joinMade(node, address, current, made);
      // No replica takes a row of a group that was flushed since.
      this.all[at] = joined ?? made;
      return joined === undefined && this.rows.length === 1 ? FLUSHED : undefined;
    }
    const actor = replica.mintingActor(current);
    if (this.valueBytes >= SPARE_BYTES_MIN && this.rows.length === 1 && this.policy.reusesMemory === true) {
      this.#memory = spareMemory.take(replacingBytes(current ?? undefined, actor, written[0]));
    }
    const object = successorOf(node, current, context, written, actor, this.#memory);
    if (object === undefined) return TOO_MANY_ACTORS;
    this.all[at] = object;
    return siblingsRefusal(object, current, node.objectBytesMax);
  }
}
