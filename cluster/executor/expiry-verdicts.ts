/**
 * Decides, at a key's leader, whether an expiry that the replica has noticed stands. While the key is locked, a job
 * that began before the deadline may still renew or delete it. The expiry then stands if the holder reports that it
 * saw the deadline as passed, or leaves the deadline in place.
 */

import { hiddenBy } from '../collections/element-rows.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { placementOf } from '../quorum/key-placement.js';
import { isLinearizable } from '../quorum/linearizable.js';
import type { Address } from '../ring/address.js';
import { hasKind } from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import { covers, type VersionVector } from '../versioning/object.js';
import type { Features } from '../wire/versions.js';
import type { LockTable } from './lock-table.js';
import type { StrictKeys } from './strict-keys.js';

/** The expiry of a key or a field. */
export interface Expiry {
  readonly expiryMs: number;
  /** Whether the replica still has this deadline. Called when the holder unlocks. */
  isStored(): boolean;
  /** Whether a write has replaced the deadline. Called when the holder has read the key. */
  isSuperseded(): boolean;
  announce(): void;
  /** Called in place of `announce` if this node may not act as the key's leader. */
  refer(): void;
}

interface LockedExpiries {
  /** The holder has seen the deadlines up to this time as passed. */
  passedMs: number;
  undecided: Expiry[];
  /** The header's `hidden` clock, if the key was a large collection when the holder reported that time. */
  hidden: VersionVector | undefined;
}

/** The end of a large collection. Its fields with deadlines after `passedMs` never expire. */
export interface CollectionEnd {
  readonly passedMs: number;
  /** Covers its rows, once another large collection has taken its place. */
  hidden: VersionVector | undefined;
}

export class ExpiryVerdicts {
  /** Called when a job has deleted or replaced a large collection. */
  onRemoved: (address: Address, removal: CollectionEnd) => void = () => undefined;
  /** Keyed by address name. An entry lasts as long as the key's current lock. */
  readonly #locked = new Map<string, LockedExpiries>();

  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly table: LockTable,
    private readonly strict: StrictKeys,
    private readonly features: Features,
  ) {}

  /** HOT PATH. Whether expiry events are enabled. */
  get areWanted(): boolean {
    const { onExpired, onFieldExpired } = this.quorum.replica.expiry;
    return (onExpired ?? onFieldExpired) !== undefined;
  }

  /** Whether the key's leader decides. Otherwise each replica's clock does. A strict key expires by a commit. */
  covers(address: Address): boolean {
    const { features, quorum, strict } = this;
    if (!features.has('leaderExpiry') || strict.covers(address)) return false;
    return isLinearizable(quorum.keyspaces.ofRow(address), placementOf(quorum, address));
  }

  /** Whether another node decides, or did until now. This replica may then lack a write that has replaced a deadline. */
  isDecidedElsewhere(address: Address): boolean {
    const { quorum } = this;
    return this.covers(address) && !quorum.leaders.canLead(placementOf(quorum, address), address);
  }

  /** Settles the expiry now if the key is not locked, and otherwise once it is known to stand. Reads no data. */
  decide(address: Address, expiry: Expiry): void {
    const locked = this.#ofLock(address);
    if (locked === undefined) this.#settle(address, expiry);
    else if (expiry.expiryMs <= locked.passedMs) expiry.announce();
    else locked.undecided.push(expiry);
  }

  /** A job locks its keys before its node may lead them. Until this call, a former leader could still renew them. */
  noteRead({ name }: Address): void {
    const locked = this.#locked.size === 0 ? undefined : this.#locked.get(name);
    // Reading the replica can add to the list.
    for (const expiry of locked?.undecided.splice(0) ?? []) if (!expiry.isSuperseded()) locked?.undecided.push(expiry);
  }

  /** Call before the holder of the key's lock replaces values that it has seen as expired, up to `passedMs`. */
  notePassed(address: Address, passedMs: number): void {
    const locked = this.#ofLock(address);
    if (locked === undefined || passedMs <= locked.passedMs) return;
    locked.hidden ??= this.#hiddenOf(address);
    const { undecided } = locked;
    locked.passedMs = passedMs;
    locked.undecided = undecided.filter(({ expiryMs }) => expiryMs > passedMs);
    for (const expiry of undecided) if (expiry.expiryMs <= passedMs) expiry.announce();
  }

  #ofLock(address: Address): LockedExpiries | undefined {
    const { name } = address;
    const known = this.#locked.get(name);
    if (known !== undefined || !this.table.isLocked(name) || !this.covers(address)) return known;
    const locked: LockedExpiries = { passedMs: 0, undecided: [], hidden: undefined };
    this.#locked.set(name, locked);
    this.table.beforeUnlock(name, () => {
      // Reading the replica can make it notice a further expiry, so the loop comes last.
      if (locked.hidden !== undefined) this.#reportRemoval(address, locked.hidden, locked.passedMs);
      for (const expiry of locked.undecided) if (expiry.isStored()) this.#settle(address, expiry);
      this.#locked.delete(name);
    });
    return locked;
  }

  /** Even the holder of the lock may have waited in vain to lead the key. */
  #settle(address: Address, expiry: Expiry): void {
    if (this.isDecidedElsewhere(address)) expiry.refer();
    else expiry.announce();
  }

  #reportRemoval(address: Address, hiddenBefore: VersionVector, passedMs: number): void {
    const hidden = this.#hiddenOf(address);
    if (hidden === undefined || !covers(hiddenBefore, hidden)) this.onRemoved(address, { passedMs, hidden });
  }

  /** Returns undefined unless the key is a large collection. */
  #hiddenOf(address: Address): VersionVector | undefined {
    const { replica, world } = this.quorum;
    const object = replica.peek(address);
    return object && hasKind(object, LARGE) ? hiddenBy(object, world.clock.nowMs()) : undefined;
  }
}
