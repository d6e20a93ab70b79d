/**
 * What a batch assumes of keys that it has not locked: the leader holds what this node holds, or nothing if this node does not know. If
 * the leader then grants the same object and actor, the writes made on the assumption stand, and the job need not run again.
 */

import { mayHaveRows } from '../collections/key-held.js';
import type { Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { leaderOf } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { actorBytes, lifeOf, readActor } from '../versioning/actor.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { epochOfFlush } from '../versioning/counter.js';
import { highestCounter, newestDot, objectAlone, siblingCount } from '../versioning/encoded.js';
import type { LockedKey } from './locked-key.js';
import { Slot } from './slot.js';

export class Assumptions {
  /** By address name. */
  readonly #slots = new Map<string, Slot>();
  /** The actors that leaders have granted for missing keys. */
  readonly #actors = new Map<NodeId, Buffer>();

  constructor(private readonly quorum: QuorumDependencies) {}

  /** Undefined: nothing can be assumed. */
  assume(address: Address): Slot | undefined {
    const known = this.#slots.get(address.name);
    if (known !== undefined) return known;
    const { hybridClock, replica } = this.quorum;
    const held = replica.peek(address) ?? null;
    const leader = leaderOf(this.quorum, address);
    const actor = leader && this.#probableActor(leader, held);
    // Element rows must be compared with the leader's first.
    if (leader === undefined || actor === undefined || (held !== null && mayHaveRows(held))) return undefined;
    const object = held && Buffer.from(objectAlone(held));
    if (object !== null) hybridClock.observe(highestCounter(object));
    const absentEpoch = epochOfFlush(replica.flushedUpTo(address.db));
    const slot = new Slot(this.quorum, { address, object, actor, absentEpoch }, leader, true);
    slot.isAssumed = true;
    this.#slots.set(address.name, slot);
    return slot;
  }

  /** The assumed slot of a key that is locked now, if the assumption was right. */
  confirm({ address, object, actor, absentEpoch, readFailure }: LockedKey, leader: Target): Slot | undefined {
    const slot = this.#slots.get(address.name);
    if (slot === undefined || slot.leader.id !== leader.id || readFailure !== undefined) return undefined;
    const assumed = slot.key;
    const isSame =
      object === null || assumed.object === null ? object === assumed.object : object.equals(assumed.object);
    const isSameEpoch =
      absentEpoch?.actor === assumed.absentEpoch?.actor && absentEpoch?.counter === assumed.absentEpoch?.counter;
    return isSame && isSameEpoch && actor.equals(assumed.actor) ? slot : undefined;
  }

  noteActor({ id }: Target, actor: Buffer): void {
    this.#actors.set(id, actor);
  }

  forget(): void {
    this.#slots.clear();
  }

  #probableActor({ id, peer }: Target, held: ObjectBytes | null): Buffer | undefined {
    if (peer === undefined) return Buffer.from(this.quorum.replica.mintingActor(held));
    const greeted = peer.actor();
    const present = this.#actors.get(id) ?? (greeted && actorBytes(greeted));
    if (present === undefined || held === null || siblingCount(held) === 0) return present;
    // A leader keeps the actor with which it first wrote the key.
    const { actor } = newestDot(held);
    return lifeOf(actor) === lifeOf(readActor(present, 0)) ? actorBytes(actor) : present;
  }
}
