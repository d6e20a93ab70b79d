/**
 * Speculative state for keys that a batch has not locked yet. The leader is assumed to hold the same object as the
 * local replica, or none if the key is unknown locally. If the lock grant confirms the object and actor, the
 * speculative writes are valid and the job need not run again.
 */

import { mayHaveRows } from '../collections/key-state.js';
import type { Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { leaderOf } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { actorBytes, incarnationOf, readActor } from '../versioning/actor.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { highestCounter, newestDot, siblingCount, withoutTrailer } from '../versioning/encoded.js';
import { originAfterFlush } from '../versioning/object.js';
import type { LockedKey } from './locked-key.js';
import { Slot } from './slot.js';

export class Assumptions {
  /** Keyed by address name. */
  readonly #slots = new Map<string, Slot>();
  /** The actor that each leader last granted for a nonexistent key. */
  readonly #actors = new Map<NodeId, Buffer>();

  constructor(private readonly quorum: QuorumDependencies) {}

  /** Returns a speculative slot, or undefined if the key's state cannot be guessed. */
  assume(address: Address): Slot | undefined {
    const known = this.#slots.get(address.name);
    if (known !== undefined) return known;
    const { hybridClock, replica } = this.quorum;
    const held = replica.peek(address) ?? null;
    const leader = leaderOf(this.quorum, address);
    const actor = leader && this.#probableActor(leader, held);
    // Element rows must be compared with the leader's first.
    if (leader === undefined || actor === undefined || (held !== null && mayHaveRows(held))) return undefined;
    const object = held && Buffer.from(withoutTrailer(held));
    if (object !== null) hybridClock.observe(highestCounter(object));
    const absentOrigin = originAfterFlush(replica.flushedUpTo(address.db));
    const slot = new Slot(this.quorum, { address, object, actor, absentOrigin }, leader, true);
    slot.isAssumed = true;
    this.#slots.set(address.name, slot);
    return slot;
  }

  /** Returns the speculative slot of a newly locked key if it matches the lock grant. */
  confirm({ address, object, actor, absentOrigin, readFailure }: LockedKey, leader: Target): Slot | undefined {
    const slot = this.#slots.get(address.name);
    if (slot === undefined || slot.leader.id !== leader.id || readFailure !== undefined) return undefined;
    const assumed = slot.key;
    const isSame =
      object === null || assumed.object === null ? object === assumed.object : object.equals(assumed.object);
    const isSameEpoch =
      absentOrigin?.actor === assumed.absentOrigin?.actor && absentOrigin?.counter === assumed.absentOrigin?.counter;
    return isSame && isSameEpoch && actor.equals(assumed.actor) ? slot : undefined;
  }

  recordActor({ id }: Target, actor: Buffer): void {
    this.#actors.set(id, actor);
  }

  clear(): void {
    this.#slots.clear();
  }

  #probableActor({ id, peer }: Target, held: ObjectBytes | null): Buffer | undefined {
    if (peer === undefined) return Buffer.from(this.quorum.replica.mintingActor(held));
    const handshakeActor = peer.actor();
    const current = this.#actors.get(id) ?? (handshakeActor && actorBytes(handshakeActor));
    if (current === undefined || held === null || siblingCount(held) === 0) return current;
    // A leader keeps the actor with which it first wrote the key.
    const { actor } = newestDot(held);
    return incarnationOf(actor) === incarnationOf(readActor(current, 0)) ? actorBytes(actor) : current;
  }
}
