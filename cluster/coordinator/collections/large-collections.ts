/**
 * Large collections that stay open at their lead, for the server's commands. A command works on the lead's own copy, once other replicas have
 * said that theirs is the same (`agreement.ts`).
 */
import assert from 'node:assert/strict';
import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import { inParts } from '../../in-parts.js';
import type { KeyHeld, Side } from '../../ports/commands.js';
import type { Address } from '../../ring/address.js';
import { decodeObject, encodeObject, type ObjectBytes } from '../../version/codec.js';
import { type Collection, encodeCollection } from '../../version/collection.js';
import { sameObject } from '../../version/encoded.js';
import { COLLECTION, LARGE } from '../../version/kinds.js';
import { decodeHead } from '../../version/large-collection.js';
import { joinClocks } from '../../version/object.js';
import type { Peer } from '../../wire/peer.js';
import type { Coordination } from '../coordination.js';
import { agreed, hide, soon } from './agreed.js';
import { Agreement, isSame } from './agreement.js';
import { OwnRows, type RowsToRead } from './collection-rows.js';
import { CollectionWriter } from './collection-writer.js';
import { byName } from './element-runs.js';
import { FewElements } from './few-elements.js';
import { follow } from './follow.js';
import { mergedInto } from './growth.js';
import { KeptOpen } from './kept-open.js';
import { LatelyGrown } from './lately-grown.js';
import {
  CHEAP_ELEMENTS_MAX,
  HUGE_SHARE,
  MORE_TIMES,
  OPENED_AT_ONCE,
  RUN_ELEMENT_BYTES,
  TAKEN_BYTES_MAX,
} from './limits.js';
import {
  type Changes,
  emptyCollection,
  type Found,
  type HeadHeld,
  type OpenCollection,
  OpenCollections,
  type RowsMade,
  UNLIKE_ANY,
} from './open-collections.js';
import { type Opening, TOO_MANY } from './opening.js';

interface Joined {
  readonly open: OpenCollection;
  readonly changes: Changes;
}

const NO_COMMANDS: Failure = { code: 'Refused', reason: 'this node runs no commands on keys' };
const TOO_LONG: Failure = {
  code: 'Refused',
  reason: `a collection is longer than ${TAKEN_BYTES_MAX} bytes, too long for a transaction`,
};

export class LargeCollections {
  readonly #node: Coordination;
  readonly #open: OpenCollections;
  readonly writer: CollectionWriter;
  /** Ends when the last huge one is open. Together they might not fit in memory, so they are opened one after the other. */
  #opening: Promise<unknown> = Promise.resolve();
  readonly #agreement: Agreement;
  readonly few: FewElements;
  readonly kept: KeptOpen;
  readonly grown: LatelyGrown;

  constructor(node: Coordination) {
    this.#node = node;
    this.#open = new OpenCollections(node, (open) => this.kept.consider(open));
    this.kept = new KeptOpen(node, this.#open);
    this.writer = new CollectionWriter(node, this.#open, (address) => this.close(address));
    this.grown = new LatelyGrown(node);
    this.#agreement = new Agreement(node);
    this.few = new FewElements(node, this.#open, this.#agreement);
  }

  /** The collection as R replicas have it. `mayLack`: it may have a gap. Only for whoever has the key's turn. */
  async current(address: Address, held: KeyHeld, mayLack = false): Promise<OpenCollection | Failure> {
    return agreed(this.#node, this.#agreement, address, held, async (own) => this.#openAs(address, held, own, mayLack));
  }

  /** What R replicas have, without opening it. Only for whoever has the key's turn. */
  async summary(address: Address, held: KeyHeld): Promise<Summary | Failure> {
    return agreed(this.#node, this.#agreement, address, held, async (own) => own);
  }

  /** Whether a peer has the same rows. What differs is exchanged. */
  async agree(address: Address, held: KeyHeld, peer: Peer): Promise<boolean> {
    hide(this.#node, address, held);
    const { elements } = this.#node.replica;
    return (await soon(async () => this.#agreement.with(peer, address, await elements.summary(address)))) === true;
  }

  /**
   * Takes the collection out, for a transaction of this node, with all that the lead had when it gave the key. `lead`: undefined if that is
   * this node. Unless it `isNeeded`, one that would have to be read first stays closed. It may have a gap, or go by names.
   */
  async lend(
    address: Address,
    held: KeyHeld,
    theirs: Summary,
    lead: Peer | undefined,
    isNeeded: boolean,
  ): Promise<OpenCollection | Failure | 'later'> {
    const { elements } = this.#node.replica;
    hide(this.#node, address, held);
    return soon(async () => {
      const loading = this.kept.whenLoaded(address);
      if (loading !== undefined) await loading;
      const own = elements.knownSummary(address) ?? (await elements.summary(address));
      const isThere = lead === undefined || isSame(own, theirs) || (await this.#agreement.with(lead, address, own));
      const isLong = theirs.count > this.#node.smallElementsMax;
      if (!isThere) return undefined;
      const closed = this.#open.has(address) || !isLong ? undefined : this.#unread(address, held, isNeeded);
      if (closed !== undefined) return closed;
      const open = await this.#openAs(
        address,
        held,
        elements.knownSummary(address) ?? (await elements.summary(address)),
        true,
      );
      if (open !== undefined) this.#open.remove(address);
      return open;
    });
  }

  /** A collection that is not open, without reading anything. Undefined: that can't be. */
  #unread(address: Address, held: KeyHeld, isNeeded: boolean): OpenCollection | 'later' | undefined {
    const { elements } = this.#node.replica;
    const own = elements.knownSummary(address);
    const open = own && emptyCollection(this.#node, address, held, own, new OwnRows(this.#node, address));
    if (own === undefined || open?.opening.readNone(own) !== true) return isNeeded ? undefined : 'later';
    elements.follow(address, open.changed);
    return { ...open, headAtMs: writtenMs(held) };
  }

  /** As `lend`, at a node that is no replica. Nobody gives it back. */
  async borrow(
    address: Address,
    held: KeyHeld,
    summary: Summary,
    rows: RowsToRead,
    isNeeded: boolean,
  ): Promise<OpenCollection | Failure | 'later'> {
    const open = emptyCollection(this.#node, address, held, summary, rows);
    if (open === undefined) return NO_COMMANDS;
    const { opening } = open;
    const goesByNames = opening.readNone(summary);
    if (!goesByNames && !isNeeded) return 'later';
    const failure = goesByNames ? undefined : await (opening.readEnds() ?? this.#readAll(opening, summary));
    const borrowed = { ...open, headAtMs: writtenMs(held) };
    this.#open.limit(borrowed);
    return failure ?? borrowed;
  }

  /** Takes back what was lent. Before anybody uses it, these rows are read again, unless they have become what was `made`. */
  giveBack(address: Address, open: OpenCollection, written: readonly string[], made: RowsMade): void {
    if (this.#open.has(address) || open.key.changes() === null || open.opening?.goesByNames === true) return;
    for (const row of written) open.changed.add(row);
    if (written.length > 0) open.summary = UNLIKE_ANY;
    // Elements of other types need the dots of their rows: what is added to a number counts from there.
    if (open.runs !== undefined) open.made = made;
    this.#open.add(open);
  }

  /**
   * What is open already, if others have agreed lately and the key's own row is still this one. For whoever has the key's turn, and knows that
   * R replicas have no other row.
   */
  ready(address: Address, object: ObjectBytes): (Found & { readonly open: OpenCollection }) | undefined {
    const open = this.#open.get(address);
    const { clock } = this.#node.world;
    if (open?.found === undefined || !this.#agreement.holds(address)) return undefined;
    const { found } = open;
    const nowMs = clock.nowMs();
    const { expiryMs = 0 } = found.held.newest ?? {};
    if (open.expiries.firstMs <= nowMs || (expiryMs !== 0 && expiryMs <= nowMs)) return undefined;
    const own = this.#node.replica.elements.knownSummary(address);
    if (own === undefined || !isSame(own, open.summary) || !sameObject(found.object, object)) return undefined;
    open.idleSinceMs = undefined;
    return { ...found, open };
  }

  /** The collection as the own replica has it. Undefined: that has changed since `own`. */
  async #openAs(
    address: Address,
    held: KeyHeld,
    own: Summary,
    mayLack: boolean,
  ): Promise<OpenCollection | Failure | undefined> {
    const ahead = this.#open.has(address) ? undefined : this.kept.whenOpen(address);
    if (ahead !== undefined) return ahead.then(() => undefined);
    const open = this.#open.get(address);
    const isEnough = mayLack || open?.opening?.unreadCount === 0;
    if (open !== undefined && isEnough && (isStill(open, own, held) || (await this.#follow(open, held)))) {
      this.#open.used(open);
      open.key.goOn(held);
      return open;
    }
    this.#open.remove(address);
    const { replica } = this.#node;
    const fresh = emptyCollection(this.#node, address, held, own, new OwnRows(this.#node, address));
    if (fresh === undefined) return NO_COMMANDS;
    const { opening, head } = fresh;
    if (!isSame(own, replica.elements.knownSummary(address))) return undefined;
    // What is written while the rows are read is taken over afterwards.
    replica.elements.follow(address, fresh.changed);
    const grown = held.newest === undefined ? [] : this.grown.take(address, head, own);
    if (grown !== undefined) opening.take(grown);
    const ends = grown === undefined && mayLack ? opening.readEnds() : undefined;
    const failure = grown === undefined ? await (ends ?? this.#readAll(opening, own)) : undefined;
    if (failure !== undefined) return failure;
    this.#open.add(fresh);
    if (fresh.changed.size === 0 && isSame(own, replica.elements.knownSummary(address))) return fresh;
    if (ends === undefined && (await this.#follow(fresh, held))) return fresh;
    this.#open.remove(address);
    return undefined;
  }

  async #readAll(opening: Opening, { count }: Summary): Promise<Failure | undefined> {
    const { openElementsMax } = this.#node;
    if (count > openElementsMax) return TOO_MANY;
    const read = (): Promise<Failure | undefined> => {
      this.#open.makeRoom(count);
      return opening.readAll();
    };
    if (count <= openElementsMax * HUGE_SHARE) return read();
    const reading = this.#opening.then(read);
    this.#opening = reading.catch(() => undefined);
    return reading;
  }

  /**
   * Reads more of a list or a stream for a command that has met its gap, the more the more `often` it has. What commands have changed need not be
   * written. Unless it resolves to undefined, the collection can't be used any more; 'changed': others have written rows that were not read.
   */
  async readMore(open: OpenCollection, side: Side, often: number): Promise<Failure | 'changed' | undefined> {
    const { address, changed, opening } = open;
    assert(opening !== undefined, 'a collection without rows has a gap');
    const { replica } = this.#node;
    const { isUnread, rows } = opening;
    const count = Math.max(1, rows.atEachEnd) * MORE_TIMES ** often;
    if (count >= CHEAP_ELEMENTS_MAX) this.#open.makeRoom(Math.min(count, opening.unreadCount));
    const failure = await opening.readMore(side, count);
    if (failure !== undefined || !rows.areOwn) return failure;
    if (!replica.elements.isFollowed(address, changed) || [...changed].some(isUnread)) return 'changed';
    if (this.#open.get(address) === open) this.#open.count(open);
    return undefined;
  }

  /** Reads the rest of a collection that goes by names. What others write meanwhile is taken over before its next use. */
  readRest({ opening, summary }: OpenCollection): Promise<Failure | undefined> {
    assert(opening !== undefined, 'a collection without rows goes by names');
    return this.#readAll(opening, summary);
  }

  /** As `follow`, for whoever has the key's turn. */
  async #follow(open: OpenCollection, held: KeyHeld): Promise<boolean> {
    if ((await follow(this.#node, open, held)) !== true) return false;
    if (this.#open.get(open.address) === open) this.#open.count(open);
    return true;
  }

  takeOpenBytes(): number {
    return this.#open.takeMostBytes();
  }

  tidy(): void {
    this.#open.tidy();
    this.kept.note();
  }

  /** What has been written comes from somewhere else, or was not written after all. */
  close(address: Address): void {
    this.#open.remove(address);
    this.#agreement.ends(address);
  }

  /**
   * The open collection with all that a small one has too, for one turn: it has to be closed then. `changes`: what that changes in its rows.
   */
  joined(open: OpenCollection, held: HeadHeld, small: Collection): Joined | undefined {
    const { openWith } = this.#node;
    if (openWith === undefined || held.newest === undefined) return undefined;
    const changes = mergedInto(open.key.each(), decodeHead(held.newest.value), small);
    const elements = [...changes.values()].filter((element) => element !== undefined).sort(byName);
    const key = openWith({ ...held, elements });
    for (const some of inParts(open.key.each(), OPENED_AT_ONCE)) {
      key.take(new Map(some.filter(({ name }) => !changes.has(name)).map((element) => [element.name, element])));
    }
    return { open: { ...open, key }, changes };
  }

  /** Adds what a small collection has that was written elsewhere meanwhile. Returns why that was not possible. */
  async absorb(address: Address, held: HeadHeld, small: Collection): Promise<Failure | undefined> {
    const open = await this.current(address, held);
    if ('code' in open) return open;
    if (held.newest === undefined) return undefined;
    const changes = mergedInto(open.key.each(), decodeHead(held.newest.value), small);
    // The key's own row is written in any case: it takes the place of both.
    open.headAtMs = 0;
    const failure = await new Promise<Failure | undefined>((resolve) => {
      // Another lead may begin anew, and must find each of them in the same row.
      void Promise.resolve(this.writer.write(address, open, held, changes, resolve, false)).then((isWritten) => {
        if (!isWritten) resolve(undefined);
      });
    });
    this.close(address);
    return failure;
  }

  /**
   * The object of a key with a large collection, as a transaction sees it: with all elements. Any other object stays as it is. Only for
   * whoever has the key's turn.
   */
  async whole(address: Address, object: ObjectBytes, held: KeyHeld): Promise<ObjectBytes | Failure> {
    const { newest } = held;
    if (newest?.kind !== LARGE) return object;
    const open = await this.current(address, held);
    if ('code' in open) return open;
    if (open.count * RUN_ELEMENT_BYTES > TAKEN_BYTES_MAX) return TOO_LONG;
    const { type, hidden } = decodeHead(newest.value);
    const { clock } = decodeObject(object);
    const seen = joinClocks(clock, this.writer.seen(address, hidden));
    const { key, runs } = open;
    const elements = runs === undefined ? key.elements() : key.elements().map((element) => runs.placed(element));
    const value = encodeCollection({ type, clock: seen, elements, hasRows: true });
    if (value.length > TAKEN_BYTES_MAX) return TOO_LONG;
    const { counter, tombstone, ...sibling } = { ...newest, counter: undefined };
    return encodeObject({ clock, siblings: [{ ...sibling, tombstone, kind: COLLECTION, value }] });
  }
}

/** When the head was written, as far as its dot tells. */
function writtenMs({ newest, nowMs }: KeyHeld): number {
  const ms = (newest?.dot.counter ?? 0) / 1000;
  return ms <= nowMs ? ms : 0;
}

/** Whether the elements that are open are those of the key. */
function isStill({ expiries, head, summary }: OpenCollection, own: Summary, { newest, nowMs }: KeyHeld): boolean {
  return newest?.value.equals(head) === true && isSame(summary, own) && expiries.firstMs > nowMs;
}
