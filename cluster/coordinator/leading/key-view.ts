/**
 * HOT PATH. What a key holds, for those who have their turn on it, one after the other: each finds what those before it have made. What comes
 * of all of them is written once.
 */

import type { KeyHeld, OpenKey } from '../../ports/commands.js';
import { counterDatedBack, successorOf } from '../../quorum/successor.js';
import type { Address } from '../../ring/address.js';
import { readActor } from '../../version/actor.js';
import { clockIn, decodeObject, type ObjectBytes } from '../../version/codec.js';
import { elementCount, encodeSeen } from '../../version/collection.js';
import { epochOfFlush } from '../../version/counter.js';
import { includesClock, newestKind, type Written } from '../../version/encoded.js';
import { COLLECTION } from '../../version/kinds.js';
import type { Dot, VersionVector } from '../../version/object.js';
import { applyAgain, applyChange, type Change, heldIn } from '../changes/change.js';
import { keyHeld } from '../changes/command.js';
import type { Applying, ChangeOutcome } from '../changes/held.js';
import { incrementQuickly } from '../changes/increment.js';
import { SMALL_BYTES_MAX } from '../collections/limits.js';
import type { HeadHeld } from '../collections/open-collections.js';
import type { Coordination } from '../coordination.js';
import type { Asked } from './asked.js';

export class KeyView {
  /** What the key holds, with all that was made of it but for what is `written`. */
  object: ObjectBytes | null;
  /** What takes the place of that; of what `context` has seen of it, if that is given. */
  written: readonly Written[] | undefined;
  context: VersionVector | undefined;
  /** See `ChangeOutcome.datedBackUs`. */
  datedBackUs: number | undefined;
  /** Whether `object` has something that no replica has yet. */
  isMade = false;
  readonly #node: Coordination;
  readonly #address: Address;
  readonly #local: ObjectBytes | null;
  readonly #isBlind: boolean;
  #known: Applying | undefined;
  #held: KeyHeld | undefined;
  #open: OpenKey | undefined;

  /** `object`: what R replicas hold, `local`: what the own one does. `isBlind`: where that is nothing, others may hold something. */
  constructor(
    node: Coordination,
    address: Address,
    object: ObjectBytes | null,
    local: ObjectBytes | null,
    isBlind: boolean,
  ) {
    this.#node = node;
    this.#address = address;
    this.object = object;
    this.#local = local;
    this.#isBlind = isBlind;
  }

  /** Applies a change. `ranSince`: as for `AskedChange`. Undefined: it can't be known whether it was applied before. */
  apply(change: Change, ranSince: number | undefined): ChangeOutcome | undefined {
    const { object } = this;
    const outcome = this.#incremented(change, ranSince) ?? this.#applied(object, change, ranSince);
    if (outcome === undefined) return undefined;
    this.written = outcome.written;
    this.context = outcome.context;
    this.datedBackUs = outcome.datedBackUs;
    return outcome;
  }

  /** What commands find of the key. */
  get held(): KeyHeld {
    this.#held ??= keyHeld(heldIn(this.object, this.#applying), this.#applying);
    return this.#held;
  }

  /** The key as the server's commands find it. What they write counts from `close` on. */
  open(): OpenKey {
    const { openWith } = this.#node;
    if (openWith === undefined) throw new Error('this node runs no commands on keys');
    this.#open ??= openWith(this.held);
    return this.#open;
  }

  close(): void {
    const written = this.#open?.written();
    if (written !== undefined) this.written = [written];
    this.#open = undefined;
  }

  /**
   * What was written with the dot `own` is taken back, and nothing else takes its place. `written`: what does then, undefined: all that is there, as if
   * it was written now.
   */
  restore(written: Written | undefined, own: Dot): void {
    this.written = [written ?? asWritten(this.held)];
    if (written !== undefined) this.context = new Map([[own.actor, own.counter]]);
  }

  /** Makes what is written part of `object`. False: the key has too many actors for that, and stays as it was. */
  settle(): boolean {
    const { context, datedBackUs, object, written } = this;
    if (written === undefined) return true;
    const { keyspaces, routes } = this.#node;
    const { isPrimary } = routes.placement(this.#address.partition, keyspaces.ofRow(this.#address).n);
    const counter = datedBackUs && isPrimary && counterDatedBack(this.#node, this.#address, object, datedBackUs);
    const actor = this.#node.replica.mintingActor(this.#local);
    const record = successorOf(this.#node, object, context, written, actor, undefined, counter || undefined);
    this.written = undefined;
    this.context = undefined;
    this.datedBackUs = undefined;
    if (record === undefined) return false;
    this.object = record;
    this.isMade = true;
    return true;
  }

  get #applying(): Applying {
    if (this.#known === undefined) {
      const applying = applyingAt(this.#node, this.#address, this.#local);
      this.#known = this.#isBlind ? { ...applying, absentEpoch: undefined } : applying;
    }
    return this.#known;
  }

  #applied(object: ObjectBytes | null, change: Change, ranSince: number | undefined): ChangeOutcome | undefined {
    const outcome =
      ranSince === undefined
        ? applyChange(object, change, this.#applying)
        : applyAgain(object, change, this.#applying, ranSince);
    // A copy, because the next write may reuse the memory of the record.
    return outcome?.previous === undefined ? outcome : { ...outcome, previous: Buffer.from(outcome.previous) };
  }

  /** The increment of a counter without decoding it. Undefined: it is not that simple. */
  #incremented(change: Change, ranSince: number | undefined): ChangeOutcome | undefined {
    if (change.kind !== 'increment' || ranSince !== undefined) return undefined;
    const { replica, world } = this.#node;
    return incrementQuickly(this.object, change, replica.mintingActor(this.#local), world.clock.nowMs());
  }
}

/** The value that a key has, to be written once more. */
function asWritten({ newest, seen }: KeyHeld): Written {
  if (newest === undefined) return { tombstone: true, expiryMs: 0, value: encodeSeen(seen) };
  const { tombstone, kind, expiryMs, value } = newest;
  return { tombstone, ...(kind !== undefined && { kind }), expiryMs, value };
}

/** What the object of a key says, without what this node's own replica has of it. */
export function headIn(node: Coordination, address: Address, object: ObjectBytes): HeadHeld {
  const applying = applyingAt(node, address, null);
  return headHeld(object, keyHeld(heldIn(object, applying), applying));
}

/** Copies what outlives the turn of the event loop. */
export function headHeld(object: ObjectBytes, held: KeyHeld): HeadHeld {
  const { newest } = held;
  const clock = clockIn(object);
  return { ...held, ...(newest && { newest: { ...newest, value: Buffer.from(newest.value) } }), clock };
}

/** `local`: what the own replica holds of the key. */
function applyingAt(node: Coordination, address: Address, local: ObjectBytes | null): Applying {
  const { world, keyspaces, replica, hybridClock, routes } = node;
  return {
    nowMs: world.clock.nowMs(),
    newestDecides: keyspaces.ofRow(address).reconcile === 'newest',
    actor: readActor(replica.mintingActor(local), 0),
    absentEpoch: epochOfFlush(replica.flushedUpTo(address.db)),
    mint: () => hybridClock.next(),
    elementsSeen: () => replica.elements.clock(address),
    place: Math.max(0, routes.placement(address.partition, keyspaces.ofRow(address).n).ownPlace),
  };
}

/** Whether an object is a collection, and nothing else, that is too large for one value. */
export function hasTooMany(node: Coordination, object: ObjectBytes): boolean {
  if (newestKind(object) !== COLLECTION) return false;
  const [newest, ...others] = decodeObject(object).siblings;
  return newest !== undefined && others.length === 0 && isLarge(node, newest);
}

export function isLarge({ smallElementsMax }: Coordination, { kind, value }: Written): boolean {
  if (kind !== COLLECTION) return false;
  return value.length > SMALL_BYTES_MAX || elementCount(value) > smallElementsMax;
}

/** Whether `local` is all that R replicas hold: R is 1, or it is 2, and `local` has all that those who ask have just seen. */
export function isReadByAsking(
  node: Coordination,
  address: Address,
  local: ObjectBytes | null,
  asked: readonly Asked[],
): boolean {
  const { keyLines, keyspaces, leads, replica, routes, world } = node;
  const { n, r, w } = keyspaces.ofRow(address);
  const placement = routes.placement(address.partition, n);
  const needed = Math.min(r, placement.n);
  if (!placement.isPrimary || needed > 2 || !replica.serves(address.partition)) return false;
  if (needed < 2) return leads.isFresh(placement, w);
  for (const { seen } of asked) {
    if (seen === undefined || !includesClock(local, seen.clock) || !leads.countsSeen(placement, seen.askedUs))
      return false;
  }
  return keyLines.countsSeen(world.clock);
}
