/**
 * HOT PATH. A consumer group: its read progress and its pending entries. Each is a separate element that merges
 * independently (`parts.ts`). Each node stores its own view of the progress:
 *
 * ```
 *   value:  last id 16 bytes | entries read + 1 (0 if unknown) u64 | consumed ranges (`delivered-ranges.ts`)
 * ```
 *
 * The ranges identify late entries: those that arrive with an ID below the last ID and are still unread.
 */

import { FieldReader, FieldWriter } from '../../../cluster/bytes/byte-fields.js';
import { byName } from '../../../cluster/collections/element-runs.js';
import type { ElementChanges } from '../../../cluster/collections/rollback-log.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { NEW_CONSUMER } from '../../datatypes/key-facts.js';
import { Ranked } from '../../datatypes/ranked.js';
import { DeliveredRanges } from './delivered-ranges.js';
import { DeliveryOrder } from './delivery-order.js';
import { LOWEST_ID } from './id.js';
import { entryId, entryNumber, entryWriter, groupPart, isOfSameWriter, PART, type StreamParts } from './parts.js';
import { type Consumer, decodePending, encodePending, type Pending } from './pending-entry.js';
import { LateSearch, type Marks, type Spans } from './searches.js';

const ID_BYTES = 16;
const CONSUMER_BYTES = 16;

/** The late entries of a group at some progress. The node's own commands only take entries away from them. */
export interface LateEntries {
  readonly lastId: string;
  readonly consumed: DeliveredRanges;
  readonly entries: readonly Element[];
  /** See `LateSearch.readsAll`. */
  readonly isCertain: boolean;
}

export class Group {
  lastId = LOWEST_ID;
  /** Undefined if unknown. */
  entriesRead: number | undefined;
  readonly pending = new Ranked<Pending>();
  readonly #consumers = new Map<string, Consumer>();
  #consumed = new DeliveredRanges();
  /** Names of the group's progress elements. The group exists only while it has at least one. */
  readonly #progressNames = new Set<string>();
  /** Unread entries with IDs up to `lastId`, in order. Undefined until they have been searched. */
  #late: Ranked<Element> | undefined;
  /** What `#late` is rebuilt from after a rollback. */
  #found: LateEntries | undefined;
  /** Built lazily. */
  #delivered: DeliveryOrder | undefined;

  constructor(
    readonly name: string,
    private readonly parts: StreamParts,
  ) {}

  get exists(): boolean {
    return this.#progressNames.size > 0;
  }

  get late(): Iterable<Element> | undefined {
    return this.#late;
  }

  /** The late entries at the current progress, if they are known. */
  get lateEntries(): LateEntries | undefined {
    const isCertain = this.#found?.isCertain === true;
    return this.#late && { lastId: this.lastId, consumed: this.#consumed.copy(), entries: [...this.#late], isCertain };
  }

  /** Clears the progress so that it can be reloaded. Call `restoreLate` or `updateLate` afterwards. */
  resetProgress(): void {
    this.#progressNames.clear();
    this.#consumed = new DeliveredRanges();
    this.#late = undefined;
    this.lastId = LOWEST_ID;
    this.entriesRead = undefined;
  }

  /** Has no effect if the progress is behind that of `found`. Only this node may have written the stream since. */
  restoreLate(found = this.#found): void {
    this.#found = found;
    if (found !== undefined && this.#hasReached(found)) this.#late = new Ranked([...this.#unreadOf(found.entries)]);
  }

  /**
   * Call after the writes of another node. Only changed entries, and those between the old and the new `lastId`, can
   * have become late. `between` returns undefined if they are not loaded.
   */
  updateLate(
    before: LateEntries | undefined,
    changed: ElementChanges,
    between: (start: string, end: string) => readonly Element[] | undefined,
  ): void {
    this.#found = undefined;
    const passed = before !== undefined && this.#hasReached(before) ? between(before.lastId, this.lastId) : undefined;
    if (before === undefined || passed === undefined) return;
    const kept = before.entries.filter(({ name }) => !changed.has(name));
    const arrived = [...changed.values()].flatMap((entry) => (entry && entryId(entry) <= before.lastId ? [entry] : []));
    this.setLate([...this.#unreadOf([...kept, ...arrived, ...passed])], before.isCertain);
  }

  searchLate(spans: Spans | undefined): LateSearch {
    return new LateSearch(spans, this.lastId, this.#consumed);
  }

  setLate(entries: Element[], isCertain: boolean): void {
    this.restoreLate({
      lastId: this.lastId,
      consumed: this.#consumed.copy(),
      entries: entries.sort(byName),
      isCertain,
    });
  }

  /** Merges a stored progress element into the group. */
  loadProgress({ name, value }: Element): void {
    const isOnly = this.#progressNames.size === 0;
    this.#progressNames.add(name);
    const reader = new FieldReader(value);
    const lastId = reader.raw(ID_BYTES).toString('latin1');
    // Read all 64 bits: as in Redis, a client can set this beyond the safe integer range.
    const read = Number(reader.raw(8).readBigUInt64LE(0));
    if (lastId >= this.lastId) {
      this.lastId = lastId;
      this.entriesRead = read === 0 ? undefined : read - 1;
    }
    // Two nodes served reads concurrently, so the combined count is unknown.
    if (!isOnly) this.entriesRead = undefined;
    this.#consumed.join(reader);
  }

  /** Loads a stored consumer. An undefined value means that it was deleted. */
  loadConsumer(name: string, value: Buffer | undefined): void {
    if (value === undefined) {
      this.#pruneConsumer(this.#consumers.get(name));
      return;
    }
    const seenMs = Number(value.readBigUInt64BE(0));
    // A consumer that an older release stored has no active time.
    const activeMs = value.length < CONSUMER_BYTES ? seenMs : Number(value.readBigUInt64BE(8));
    this.#consumer(name, seenMs).activeMs = activeMs;
  }

  /** Loads a stored pending entry. An undefined value means that it was acknowledged. */
  loadPending(id: string, value: Buffer | undefined): void {
    if (value === undefined) {
      this.#pruneConsumer(this.#unindex(id)?.consumer);
      return;
    }
    const { consumer: name, deliveredMs, count } = decodePending(value);
    // Recreate the consumer if another node deleted it concurrently.
    const consumer = name === undefined ? undefined : (this.#consumers.get(name) ?? this.#consumer(name, deliveredMs));
    this.#index({ id, consumer, deliveredMs, count });
  }

  /** Positions the group after `lastId`. `marks` must cover the entries up to that ID. */
  moveTo(lastId: string, entriesRead: number | undefined, marks: Marks): void {
    this.lastId = lastId;
    this.entriesRead = entriesRead;
    this.#consumed.clear();
    this.markReadThrough(marks);
    this.#late = new Ranked();
    this.save();
  }

  markReadThrough(marks: Marks): void {
    for (const [writer, number] of marks) this.#consumed.add(writer, 0, number);
    if (this.#late !== undefined) this.#late = new Ranked([...this.#unreadOf(this.#late)]);
  }

  markRead(entry: Element): void {
    this.#consumed.add(entryWriter(entry), entryNumber(entry));
    const late = this.#late;
    if (late === undefined) return;
    const rank = late.rankOf(({ name }) => name < entry.name);
    if (late.at(rank)?.name === entry.name) late.remove(rank);
  }

  /**
   * Marks an entry as read without delivering it, e.g. because it was deleted. Returns true if it was unread, in which
   * case the caller must `save` the group.
   */
  skipEntry(entry: Element): boolean {
    if (this.#consumed.has(entryWriter(entry), entryNumber(entry))) return false;
    this.markRead(entry);
    return true;
  }

  /** Writes the progress as this node's element, replacing the elements that were merged into it. */
  save(): void {
    const own = groupPart(PART.group, this.name, this.parts.writer);
    for (const name of this.#progressNames) if (name !== own) this.parts.delete(name);
    this.#progressNames.clear();
    this.#progressNames.add(own);
    const writer = new FieldWriter().raw(Buffer.from(this.lastId, 'latin1'));
    writer.u64(this.entriesRead === undefined ? 0 : Math.min(this.entriesRead + 1, Number.MAX_SAFE_INTEGER));
    this.#consumed.write(writer);
    this.parts.put(own, writer.finish());
  }

  /** Whether the group has yet to read or acknowledge an entry. `entry` is undefined if it was deleted. */
  awaits(id: string, entry: Element | undefined): boolean {
    if (id > this.lastId || this.pendingAt(id) !== undefined) return true;
    return entry !== undefined && !this.#consumed.has(entryWriter(entry), entryNumber(entry));
  }

  destroy(): void {
    for (const name of this.#consumers.keys()) this.removeConsumer(name);
    for (const { id } of [...this.pending]) this.acknowledge(id);
    for (const name of this.#progressNames) this.parts.delete(name);
    this.#progressNames.clear();
  }

  /** Returns the consumers sorted by name. */
  consumers(): Consumer[] {
    return [...this.#consumers.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  consumer(name: string): Consumer | undefined {
    return this.#consumers.get(name);
  }

  /**
   * Updates a consumer's seen time, creating the consumer if needed. `isActive` means that it also received entries.
   */
  touch(name: string, nowMs: number, isActive = false): void {
    if (!this.#consumers.has(name)) this.parts.mark(NEW_CONSUMER);
    const consumer = this.#consumer(name, nowMs);
    if (isActive) consumer.activeMs = nowMs;
    const value = Buffer.allocUnsafe(CONSUMER_BYTES);
    value.writeBigUInt64BE(BigInt(nowMs), 0);
    value.writeBigUInt64BE(BigInt(consumer.activeMs), 8);
    this.parts.put(groupPart(PART.consumer, this.name, name), value);
  }

  /** Deletes a consumer and its pending entries. Returns the number of those entries. */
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
    return findPending(this.pending, id)[1];
  }

  /** Makes an entry pending for an existing consumer. */
  assign(id: string, name: string, deliveredMs: number, count: number): void {
    const consumer = this.#consumers.get(name);
    if (consumer === undefined) throw new Error('the consumer does not exist');
    this.#put({ id, consumer, deliveredMs, count });
  }

  /** Removes an entry's owner but keeps the entry pending (`XNACK`). */
  release(id: string, count: number): void {
    this.#put({ id, consumer: undefined, deliveredMs: this.delivered.nextReleased, count });
  }

  /** The pending entries in delivery order. They must not be modified during iteration. */
  get delivered(): DeliveryOrder {
    this.#delivered ??= new DeliveryOrder(this.pending);
    return this.#delivered;
  }

  /** Returns whether the entry was pending. */
  acknowledge(id: string): boolean {
    if (this.#unindex(id) === undefined) return false;
    this.parts.delete(groupPart(PART.pending, this.name, id));
    return true;
  }

  #put(pending: Pending): void {
    this.#index(pending);
    this.parts.put(groupPart(PART.pending, this.name, pending.id), encodePending(pending));
  }

  /** Removes a pending entry from the in-memory indexes and returns it. */
  #unindex(id: string): Pending | undefined {
    const [rank, pending] = findPending(this.pending, id);
    if (pending === undefined) return undefined;
    this.pending.remove(rank);
    this.#delivered?.remove(pending);
    const own = pending.consumer?.pending;
    own?.remove(findPending(own, id)[0]);
    return pending;
  }

  /** Drops a consumer that has neither a stored element nor pending entries. */
  #pruneConsumer(consumer: Consumer | undefined): void {
    if (consumer === undefined || consumer.pending.size > 0) return;
    if (!this.parts.has(groupPart(PART.consumer, this.name, consumer.name))) this.#consumers.delete(consumer.name);
  }

  #hasReached({ lastId, consumed }: LateEntries): boolean {
    return this.lastId >= lastId && this.#consumed.covers(consumed);
  }

  *#unreadOf(entries: Iterable<Element>): Generator<Element, void> {
    let before: Element | undefined;
    let writer = '';
    for (const entry of entries) {
      if (before === undefined || !isOfSameWriter(before, entry)) writer = entryWriter(entry);
      before = entry;
      if (!this.#consumed.has(writer, entryNumber(entry))) yield entry;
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

  #index(pending: Pending): void {
    const { id, consumer } = pending;
    const [rank, before] = findPending(this.pending, id);
    if (before === undefined) {
      this.pending.insert(rank, pending);
    } else {
      this.pending.replace(rank, pending);
      this.#delivered?.remove(before);
    }
    this.#delivered?.add(pending);
    const owner = before?.consumer;
    if (owner !== undefined && owner !== consumer) {
      owner.pending.remove(findPending(owner.pending, id)[0]);
      this.#pruneConsumer(owner);
    }
    if (consumer === undefined) return;
    const [consumerRank, same] = findPending(consumer.pending, id);
    if (same === undefined) consumer.pending.insert(consumerRank, pending);
    else consumer.pending.replace(consumerRank, pending);
  }
}

/** Returns the rank at which `id` belongs, and the pending entry with that ID, if any. */
function findPending(pending: Ranked<Pending>, id: string): readonly [rank: number, pending: Pending | undefined] {
  const rank = pending.rankOf((other) => other.id < id);
  const at = pending.at(rank);
  return [rank, at?.id === id ? at : undefined];
}
