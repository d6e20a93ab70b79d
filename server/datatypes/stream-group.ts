/**
 * A group of consumers: what it has had of a stream, and what its consumers have not acknowledged. Each element of it merges by itself
 * (`stream-parts.ts`), and each node notes what the group has had as far as it knows:
 *
 * ```
 *   value:  last id 16 bytes | entries read, and 1; 0: unknown, u64 | what it has had (`passed-entries.ts`)
 * ```
 *
 * So an entry that comes late, below the last id, is known as one that the group never had.
 */

import { FieldReader, FieldWriter } from '../../cluster/bytes/byte-fields.js';
import { inParts } from '../../cluster/bytes/in-parts.js';
import type { ElementChanges } from '../../cluster/collections/element-log.js';
import { byName } from '../../cluster/collections/element-runs.js';
import type { Work } from '../../cluster/collections/key-command.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { DeliveryOrder } from './delivery-order.js';
import { NEW_CONSUMER } from './key-facts.js';
import { PassedEntries } from './passed-entries.js';
import { type Consumer, decodePending, encodePending, type Pending } from './pending-entry.js';
import { Ranked } from './ranked.js';
import { LOWEST_ID } from './stream-id.js';
import {
  entryId,
  entryNumber,
  entryWriter,
  groupPart,
  isOfSameWriter,
  PART,
  type StreamParts,
} from './stream-parts.js';
import { ITEMS_A_STEP } from './work.js';

const ID_BYTES = 16;
const CONSUMER_BYTES = 16;

export class Group {
  lastId = LOWEST_ID;
  /** Undefined: it can't be told. */
  entriesRead: number | undefined;
  readonly pending = new Ranked<Pending>();
  readonly #consumers = new Map<string, Consumer>();
  #passed = new PassedEntries();
  /** The names of the elements that say what it has had. Without one, the group does not exist. */
  readonly #notes = new Set<string>();
  /** Entries up to the last id that it never had, in order. Made when they are first needed. */
  #late: Ranked<Element> | undefined;
  /** Made when it is first needed. */
  #delivered: DeliveryOrder | undefined;

  constructor(
    readonly name: string,
    private readonly parts: StreamParts,
  ) {}

  get exists(): boolean {
    return this.#notes.size > 0;
  }

  /**
   * What it has had is told anew. Returns what is to be called then, with the entries that have changed and those between two ids: only these can
   * have become late, unless it has gone back.
   */
  forgetNotes(): (changed: ElementChanges, between: (start: string, end: string) => Iterable<Element>) => void {
    const [late, passed, lastId] = [this.#late, this.#passed, this.lastId];
    this.#notes.clear();
    this.#passed = new PassedEntries();
    this.#late = undefined;
    this.lastId = LOWEST_ID;
    this.entriesRead = undefined;
    return (changed, between) => {
      if (late === undefined || this.lastId < lastId || !this.#passed.covers(passed)) return;
      const kept = [...late].filter(({ name }) => !changed.has(name));
      const come = [...changed.values()].flatMap((entry) => (entry && entryId(entry) <= lastId ? [entry] : []));
      const earlier = this.#missedOf([...kept, ...come].sort(byName));
      this.#late = new Ranked([...earlier, ...this.#missedOf(between(lastId, this.lastId))]);
    };
  }

  /** Takes an element that was there before. */
  takeNote({ name, value }: Element): void {
    const isOnly = this.#notes.size === 0;
    this.#notes.add(name);
    const reader = new FieldReader(value);
    const lastId = reader.raw(ID_BYTES).toString('latin1');
    // Redis has larger numbers, and a client may give one.
    const read = Number(reader.raw(8).readBigUInt64LE(0));
    if (lastId >= this.lastId) {
      this.lastId = lastId;
      this.entriesRead = read === 0 ? undefined : read - 1;
    }
    // Two nodes have read at once, and neither knows how many entries both have.
    if (!isOnly) this.entriesRead = undefined;
    this.#passed.join(reader);
  }

  /** Undefined: it is gone. */
  takeConsumer(name: string, value: Buffer | undefined): void {
    if (value === undefined) {
      this.#leave(this.#consumers.get(name));
      return;
    }
    const seenMs = Number(value.readBigUInt64BE(0));
    // A consumer that an older release stored has no active time.
    const activeMs = value.length < CONSUMER_BYTES ? seenMs : Number(value.readBigUInt64BE(8));
    this.#consumer(name, seenMs).activeMs = activeMs;
  }

  /** Undefined: it was acknowledged. */
  takePending(id: string, value: Buffer | undefined): void {
    if (value === undefined) {
      this.#leave(this.#drop(id)?.consumer);
      return;
    }
    const { consumer: name, deliveredMs, count } = decodePending(value);
    // A consumer that was removed elsewhere at the same time is there again.
    const consumer = name === undefined ? undefined : (this.#consumers.get(name) ?? this.#consumer(name, deliveredMs));
    this.#keep({ id, consumer, deliveredMs, count });
  }

  /** The group begins, or goes on, behind `lastId`. `entries`: all up to that one, which count as read. */
  moveTo(lastId: string, entriesRead: number | undefined, entries: Iterable<Element>): void {
    this.lastId = lastId;
    this.entriesRead = entriesRead;
    this.#late = undefined;
    this.#passed.clear();
    this.pass(entries);
    this.save();
  }

  /** It has had these entries, which are in order, and all that their nodes have added before them. */
  pass(entries: Iterable<Element>): void {
    let last: Element | undefined;
    const note = (): void => {
      if (last !== undefined) this.#passed.add(entryWriter(last), 0, entryNumber(last));
    };
    for (const entry of entries) {
      if (last !== undefined && !isOfSameWriter(last, entry)) note();
      last = entry;
    }
    note();
  }

  /** Those up to the last id that it never had: they came late. `entries`: all up to that one. */
  late(entries: () => Iterable<Element>): Ranked<Element> {
    this.#late ??= new Ranked([...this.#missedOf(entries())]);
    return this.#late;
  }

  get knowsLate(): boolean {
    return this.#late !== undefined;
  }

  /** What `late` would have to do first, in steps. */
  *findLate(entries: Iterable<Element>): Work<void> {
    const late: Element[] = [];
    for (const some of inParts(entries, ITEMS_A_STEP)) {
      late.push(...this.#missedOf(some));
      if (some.length === ITEMS_A_STEP) yield;
    }
    this.#late = new Ranked(late);
  }

  /** It has this entry now. */
  had(entry: Element): void {
    this.#passed.add(entryWriter(entry), entryNumber(entry));
    const late = this.#late;
    if (late === undefined) return;
    const rank = late.rankOf(({ name }) => name < entry.name);
    if (late.at(rank)?.name === entry.name) late.remove(rank);
  }

  /** An entry is deleted. Returns whether the group never had it: then it has to be saved, as it waits for it no more. */
  lost(entry: Element): boolean {
    if (this.#passed.has(entryWriter(entry), entryNumber(entry))) return false;
    this.had(entry);
    return true;
  }

  /** Writes what it has had. */
  save(): void {
    const own = groupPart(PART.group, this.name, this.parts.writer);
    for (const name of this.#notes) if (name !== own) this.parts.delete(name);
    this.#notes.clear();
    this.#notes.add(own);
    const writer = new FieldWriter().raw(Buffer.from(this.lastId, 'latin1'));
    writer.u64(this.entriesRead === undefined ? 0 : Math.min(this.entriesRead + 1, Number.MAX_SAFE_INTEGER));
    this.#passed.write(writer);
    this.parts.put(own, writer.finish());
  }

  /** Whether it has still to get an entry, which may be no more, or to acknowledge it. */
  awaits(id: string, entry: Element | undefined): boolean {
    if (id > this.lastId || this.pendingAt(id) !== undefined) return true;
    return entry !== undefined && !this.#passed.has(entryWriter(entry), entryNumber(entry));
  }

  destroy(): void {
    for (const name of this.#consumers.keys()) this.removeConsumer(name);
    for (const { id } of [...this.pending]) this.acknowledge(id);
    for (const name of this.#notes) this.parts.delete(name);
    this.#notes.clear();
  }

  /** In the order of their names. */
  consumers(): Consumer[] {
    return [...this.#consumers.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  consumer(name: string): Consumer | undefined {
    return this.#consumers.get(name);
  }

  /** The consumer does something now, if it exists. */
  seeAgain(name: string, nowMs: number): void {
    if (this.#consumers.has(name)) this.see(name, nowMs);
  }

  /** The consumer does something now. It exists from then on. `isActive`: it is given something. */
  see(name: string, nowMs: number, isActive = false): void {
    if (!this.#consumers.has(name)) this.parts.mark(NEW_CONSUMER);
    const consumer = this.#consumer(name, nowMs);
    if (isActive) consumer.activeMs = nowMs;
    const value = Buffer.allocUnsafe(CONSUMER_BYTES);
    value.writeBigUInt64BE(BigInt(nowMs), 0);
    value.writeBigUInt64BE(BigInt(consumer.activeMs), 8);
    this.parts.put(groupPart(PART.consumer, this.name, name), value);
  }

  /** Returns how many entries it had not acknowledged. These are gone too. */
  removeConsumer(name: string): number {
    const consumer = this.#consumers.get(name);
    if (consumer === undefined) return 0;
    const ids = Array.from(consumer.pending, ({ id }) => id);
    for (const id of ids) this.acknowledge(id);
    this.#consumers.delete(name);
    this.parts.delete(groupPart(PART.consumer, this.name, name));
    return ids.length;
  }

  pendingAt(id: string): Pending | undefined {
    return found(this.pending, id)[1];
  }

  /** An entry is given to a consumer, which exists. */
  give(id: string, name: string, deliveredMs: number, count: number): void {
    const consumer = this.#consumers.get(name);
    if (consumer === undefined) throw new Error('the consumer does not exist');
    this.#put({ id, consumer, deliveredMs, count });
  }

  /** From now on nobody has an entry. It is pending all the same. */
  release(id: string, count: number): void {
    this.#put({ id, consumer: undefined, deliveredMs: this.delivered.nextReleased, count });
  }

  /** What is pending, in the order of its delivery. None may be written meanwhile. */
  get delivered(): DeliveryOrder {
    this.#delivered ??= new DeliveryOrder(this.pending);
    return this.#delivered;
  }

  /** Returns whether it was pending. */
  acknowledge(id: string): boolean {
    if (this.#drop(id) === undefined) return false;
    this.parts.delete(groupPart(PART.pending, this.name, id));
    return true;
  }

  #put(pending: Pending): void {
    this.#keep(pending);
    this.parts.put(groupPart(PART.pending, this.name, pending.id), encodePending(pending));
  }

  /** An entry is not pending any more. Returns it, if it was. */
  #drop(id: string): Pending | undefined {
    const [rank, pending] = found(this.pending, id);
    if (pending === undefined) return undefined;
    this.pending.remove(rank);
    this.#delivered?.remove(pending);
    const own = pending.consumer?.pending;
    own?.remove(found(own, id)[0]);
    return pending;
  }

  /** A consumer of which nothing is left does not exist. */
  #leave(consumer: Consumer | undefined): void {
    if (consumer === undefined || consumer.pending.size > 0) return;
    if (!this.parts.has(groupPart(PART.consumer, this.name, consumer.name))) this.#consumers.delete(consumer.name);
  }

  *#missedOf(entries: Iterable<Element>): Generator<Element, void> {
    let before: Element | undefined;
    let writer = '';
    for (const entry of entries) {
      if (before === undefined || !isOfSameWriter(before, entry)) writer = entryWriter(entry);
      before = entry;
      if (!this.#passed.has(writer, entryNumber(entry))) yield entry;
    }
  }

  #consumer(name: string, seenMs: number): Consumer {
    const known = this.#consumers.get(name);
    if (known !== undefined) {
      known.seenMs = seenMs;
      return known;
    }
    const consumer = { name, seenMs, activeMs: 0, pending: new Ranked<Pending>() };
    this.#consumers.set(name, consumer);
    return consumer;
  }

  #keep(pending: Pending): void {
    const { id, consumer } = pending;
    const [rank, before] = found(this.pending, id);
    if (before === undefined) {
      this.pending.insert(rank, pending);
    } else {
      this.pending.replace(rank, pending);
      this.#delivered?.remove(before);
    }
    this.#delivered?.add(pending);
    const owner = before?.consumer;
    if (owner !== undefined && owner !== consumer) {
      owner.pending.remove(found(owner.pending, id)[0]);
      this.#leave(owner);
    }
    if (consumer === undefined) return;
    const [place, same] = found(consumer.pending, id);
    if (same === undefined) consumer.pending.insert(place, pending);
    else consumer.pending.replace(place, pending);
  }
}

/** The rank of an id, and what is pending there. */
function found(pending: Ranked<Pending>, id: string): readonly [rank: number, pending: Pending | undefined] {
  const rank = pending.rankOf((other) => other.id < id);
  const at = pending.at(rank);
  return [rank, at?.id === id ? at : undefined];
}
