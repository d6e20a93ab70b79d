/** The stream type: entries ordered by ID, and their consumer groups. */

import type { Gap, Search } from '../../../cluster/collections/data-type.js';
import { NotLoaded } from '../../../cluster/collections/data-type.js';
import { runToCompletion, type Work } from '../../../cluster/collections/key-command.js';
import type { ElementChanges, RollbackLog } from '../../../cluster/collections/rollback-log.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { ElementList } from '../../../cluster/versioning/element-list.js';
import { QUIET, TRIMMED } from '../../datatypes/key-facts.js';
import { collectionType, type LoadedCollection } from '../../datatypes/key-type.js';
import { PartialElements } from '../../datatypes/partial-elements.js';
import { ITEMS_PER_STEP } from '../../datatypes/work.js';
import { StreamCounts } from './counts.js';
import { Group } from './group.js';
import { HIGHEST_ID, LOWEST_ID } from './id.js';
import { entryId, entryValue, PART, StreamParts, splitGroupPart } from './parts.js';
import { type Insertion, Producers } from './producers.js';
import { MarkSearch, type Marks, type Spans, spansFrom } from './searches.js';
import { isStreamElement } from './validation.js';

/** The approximate memory of a metadata element, with its indexes. */
const PART_BYTES = 400;
const SEARCHED_IDS_MAX = 1_024;
/** A longer stream finds marks through its spans even if it is fully loaded. */
const MARKED_ENTRIES_MAX = 128;

export class Stream implements LoadedCollection {
  readonly #entries: PartialElements;
  readonly #log: RollbackLog;
  readonly #parts: StreamParts;
  #counts: StreamCounts;
  /** The ID last passed to `add`, known to be the highest. Cleared when changes from elsewhere are applied. */
  #addedId: string | undefined;
  /** Created lazily, because few streams use `IDMP`. */
  #producers: Producers | undefined;
  /** Includes remnants of groups that another node destroyed concurrently, so check `exists`. */
  readonly #groups = new Map<string, Group>();
  /** By ID, the marks that a search of unloaded entries has found. */
  #searched: Map<string, Marks> | undefined;

  constructor(elements: readonly Element[], log: RollbackLog) {
    this.#log = log;
    this.#parts = new StreamParts(log);
    this.#counts = new StreamCounts(this.#parts);
    const entries: Element[] = [];
    let isInOrder = true;
    for (const element of elements) {
      if (element.name.startsWith(PART.entry)) {
        isInOrder &&= entries.length === 0 || (entries.at(-1) as Element).name < element.name;
        entries.push(element);
      } else {
        this.#loadPart(element.name, element);
        this.#loadWriterRecord(element);
      }
    }
    // The elements of a small stream can be out of order after a merge.
    if (!isInOrder) entries.sort((a, b) => (a.name < b.name ? -1 : 1));
    this.#entries = new PartialElements(entries);
  }

  /** Number of elements including metadata, so that a stream without entries still exists. */
  get size(): number {
    return this.#entries.size + this.#parts.size;
  }

  get bytes(): number {
    return this.#entries.bytes + this.fixedBytes;
  }

  get fixedBytes(): number {
    return this.#parts.size * PART_BYTES;
  }

  /** Number of entries. */
  get length(): number {
    return this.#entries.size;
  }

  /** ID of the last entry added, even if it was since deleted. */
  get lastId(): string {
    const { lastId } = this.#counts;
    if (lastId === this.#addedId) return lastId;
    const top = this.#entries.at(this.length - 1);
    return top === undefined || entryId(top) < lastId ? lastId : entryId(top);
  }

  /** ID of the first entry, or `LOWEST_ID` if the stream is empty. */
  get firstId(): string {
    const first = this.#entries.at(0);
    return first === undefined ? LOWEST_ID : entryId(first);
  }

  /** The highest ID deleted explicitly rather than by trimming. */
  get deletedId(): string {
    return this.#counts.deletedId;
  }

  /** Total number of entries ever added. */
  get added(): number {
    return this.#counts.added;
  }

  /** Creates an empty stream if the key is missing. */
  create(): void {
    if (this.size === 0) this.#counts.save();
  }

  /** Appends an entry. `words` alternates fields and values. */
  add(id: string, words: readonly Buffer[]): void {
    const value = entryValue(this.#parts.writer, this.#counts.add(id), words);
    const entry = this.#log.element(PART.entry + id, value);
    this.#entries.insert(this.length, entry);
    this.#counts.save();
    this.#addedId = id;
    if (this.#groups.size === 0) return;
    for (const group of this.#groups.values()) {
      // A group positioned at a future ID must skip this entry rather than treat it as late.
      if (group.exists && group.lastId >= id && group.skipEntry(entry)) group.save();
    }
  }

  /** The `IDMP` deduplication records. */
  get producers(): Producers {
    this.#producers ??= new Producers(this.#parts);
    return this.#producers;
  }

  /** Number of entries added with `IDMP`, and number of duplicates detected. */
  get idmpCounts(): { readonly first: number; readonly duplicates: number } {
    const { idmpAdded, idmpDuplicates } = this.#counts;
    return { first: idmpAdded, duplicates: idmpDuplicates };
  }

  setIdmpCounts(first: number, duplicates: number): void {
    this.#counts.setIdmpCounts(first, duplicates);
    this.#counts.save();
  }

  /** Records an entry that was added with `IDMP`. */
  recordIdmp(insertion: Insertion, id: string, nowMs: number): void {
    this.producers.add(insertion, id, nowMs);
    this.#counts.countIdmp(false);
    this.#counts.save();
  }

  /** Counts a duplicate `XADD … IDMP`. */
  countDuplicate(): void {
    this.#counts.countIdmp(true);
    this.#counts.save();
    this.suppressEvents();
  }

  /** Suppresses keyspace notifications for the current write. */
  suppressEvents(): void {
    this.#log.eventFlags |= QUIET;
  }

  entry(id: string): Element | undefined {
    return this.#entries.get(PART.entry + id);
  }

  /**
   * Call before `entry` for many IDs, so that they are loaded together. `ids` is evaluated only if some may be
   * unloaded.
   */
  require(ids: () => Iterable<string>): void {
    if (!this.#entries.isComplete) this.#entries.require(Array.from(ids(), (id) => PART.entry + id));
  }

  /** Counts the entries with IDs below `id`. A result of `enough` or more may be too low. */
  countBefore(id: string, enough: number): number {
    return this.#entries.countBefore(PART.entry + id, enough);
  }

  /** Iterates forwards or backwards from `rank`. The stream must not be modified during iteration. */
  from(rank: number, isReverse = false): Iterable<Element> {
    return this.#entries.from(rank, isReverse);
  }

  /** Yields the entries with `start` <= ID <= `end`. */
  range(start: string, end: string, isReverse = false): Iterable<Element> {
    return this.#entries.between(PART.entry + start, after(end), isReverse);
  }

  /** Yields the entries with `start` < ID <= `end`. */
  between(start: string, end = HIGHEST_ID): Iterable<Element> {
    return this.#entries.between(after(start), after(end));
  }

  /** Returns the marks that make all entries up to `id` read. */
  *marksUpTo(id: string): Work<Marks> {
    const search = new MarkSearch(this.#spans(MARKED_ENTRIES_MAX), id);
    if (yield* this.#searchLoaded(search, id)) return search.marks;
    const known = this.#searched?.get(id);
    if (known === undefined)
      throw new NotLoaded({ kind: 'search', name: after(id), begin: () => this.#searchMarks(id) });
    for (const [writer, number] of known) search.mark(writer, number);
    return search.marks;
  }

  /** Makes `group.late` known. */
  *findLate(group: Group): Work<void> {
    const search = group.searchLate(this.#spans());
    if (yield* this.#searchLoaded(search, group.lastId)) return group.setLate(search.late, search.readsAll);
    // The rollback may undo writes to the group, so the search looks it up again.
    throw new NotLoaded({
      kind: 'search',
      name: after(group.lastId),
      begin: () => this.#searchLate(group.name, group.lastId),
    });
  }

  findings(): (next: Stream) => void {
    const found = Array.from(this.#groups.values(), ({ name, lateEntries }) => ({ name, lateEntries }));
    return (next) => {
      for (const { name, lateEntries } of found) next.group(name)?.restoreLate(lateEntries);
    };
  }

  /** Returns the number of entries deleted. */
  delete(ids: readonly string[]): number {
    let count = 0;
    this.require(() => ids);
    for (const id of ids) {
      const entry = this.entry(id);
      if (entry === undefined) continue;
      this.#entries.applyChanges([[entry.name, undefined]]);
      this.#log.deleted(entry);
      this.#counts.deleted(id);
      for (const group of this.groups()) if (group.skipEntry(entry)) group.save();
      count++;
    }
    if (count > 0) this.#counts.save();
    return count;
  }

  /** The lowest last-delivered ID of all groups. */
  get readByAll(): string {
    let lowest = HIGHEST_ID;
    for (const group of this.#groups.values()) if (group.exists && group.lastId < lowest) lowest = group.lastId;
    return lowest;
  }

  /** Whether any group has yet to read or acknowledge the entry. */
  isAwaited(id: string, entry = this.entry(id)): boolean {
    for (const group of this.#groups.values()) if (group.exists && group.awaits(id, entry)) return true;
    return false;
  }

  /** Removes an entry from the pending lists of all groups. */
  acknowledgeAll(id: string): void {
    for (const group of this.#groups.values()) group.acknowledge(id);
  }

  /** Removes `count` entries starting at `rank`. */
  trim(count: number, rank = 0): void {
    const changedGroups = new Set<Group>();
    const groups = this.groups();
    for (let left = count; left > 0; left--) {
      const entry = this.#entries.remove(rank);
      if (entry === undefined) break;
      this.#log.deleted(entry);
      this.#log.eventFlags |= TRIMMED;
      for (const group of groups) if (group.skipEntry(entry)) changedGroups.add(group);
    }
    for (const group of changedGroups) group.save();
  }

  /** Overrides the last ID, the added count and the highest deleted ID, as `XSETID` does. */
  setLast(lastId: string, added: number | undefined, deletedId: string | undefined): void {
    this.#counts.added = added ?? this.added;
    this.#counts.setLastId(lastId);
    this.#counts.deletedId = deletedId ?? this.deletedId;
    this.#counts.save();
  }

  /** Returns the groups sorted by name. */
  groups(): Group[] {
    const groups = [...this.#groups.values()].filter(({ exists }) => exists);
    return groups.length < 2 ? groups : groups.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  group(name: string): Group | undefined {
    const group = this.#groups.get(name);
    return group?.exists ? group : undefined;
  }

  /** Creates a group positioned after `lastId`. The name must be unused. */
  createGroup(
    name: string,
    lastId: string,
    entriesRead: number | undefined,
    marks: Marks = runToCompletion(this.marksUpTo(lastId)),
  ): void {
    this.create();
    this.#groups.get(name)?.destroy();
    const group = new Group(name, this.#parts);
    this.#groups.set(name, group);
    group.moveTo(lastId, entriesRead, marks);
  }

  /** Returns whether the group existed. */
  destroyGroup(name: string): boolean {
    const group = this.group(name);
    group?.destroy();
    this.#groups.delete(name);
    return group !== undefined;
  }

  /** Yields the entries that a group has not read, in ID order, starting with those that arrived late. */
  *unreadBy(group: Group): Generator<Element, void> {
    if (group.late === undefined) runToCompletion(this.findLate(group));
    yield* group.late ?? [];
    yield* this.between(group.lastId);
  }

  elements(): readonly Element[] {
    return [...this.#parts.all(), ...ElementList.of(this.#entries.all()).all()];
  }

  *each(): Generator<Element, void> {
    yield* this.#parts.all();
    yield* this.#entries.from(0);
  }

  copy(elements: readonly Element[]): void {
    this.applyChanges(new Map(elements.map(({ name, value }) => [name, this.#log.element(name, value)])));
  }

  applyChanges(changes: ElementChanges, areNew = true): void {
    if (changes.size === 0 && !areNew) return;
    const entries = new Map<string, Element | undefined>();
    for (const [name, element] of changes) {
      if (name.startsWith(PART.entry)) entries.set(name, element);
      else this.#loadPart(name, element);
    }
    this.#entries.applyChanges(entries);
    this.#addedId = undefined;
    // Rebuild the counts and group progress, which depend on the records of all writers and on the entries.
    this.#counts = new StreamCounts(this.#parts);
    const groups = Array.from(
      this.#groups.values(),
      (group) => [group, areNew ? group.lateEntries : undefined] as const,
    );
    for (const [group] of groups) group.resetProgress();
    for (const record of this.#parts.writerRecords.values()) this.#loadWriterRecord(record);
    if (areNew) this.#searched = undefined;
    const hasNewSpans = [...changes.keys()].some((name) => name.startsWith(PART.counts));
    for (const [group, before] of groups) {
      const isUsable = before?.isCertain === true || !hasNewSpans;
      if (!areNew) group.restoreLate();
      else
        group.updateLate(isUsable ? before : undefined, entries, (start, end) =>
          ifLoaded(() => [...this.between(start, end)]),
        );
    }
  }

  setGap(gap: Gap | undefined): void {
    this.#entries.setGap(gap);
  }

  /** Spans may arrive later than the entries, so a fully loaded stream of up to `readMax` entries is read instead. */
  #spans(readMax = Number.POSITIVE_INFINITY): Spans | undefined {
    const isRead = this.#entries.isComplete && this.length <= readMax;
    return isRead ? undefined : spansFrom(this.#counts.spans, this.#entries.at(0));
  }

  /** Returns whether the loaded entries were enough. */
  *#searchLoaded(search: Omit<Search, 'end'>, id: string): Work<boolean> {
    let count = 0;
    try {
      for (const entry of search.isDone(after(id)) ? [] : this.range(LOWEST_ID, id, true)) {
        search.visit(entry);
        if (search.isDone(entry.name)) break;
        if (++count % ITEMS_PER_STEP === 0) yield;
      }
      return true;
    } catch (error) {
      if (error instanceof NotLoaded) return false;
      throw error;
    }
  }

  #searchMarks(id: string): Search | undefined {
    if (this.#searched?.has(id) === true) return undefined;
    const search = new MarkSearch(
      ifLoaded(() => this.#spans()),
      id,
    );
    return searchOf(search, () => {
      if (this.#searched === undefined || this.#searched.size >= SEARCHED_IDS_MAX) this.#searched = new Map();
      this.#searched.set(id, search.marks);
    });
  }

  #searchLate(name: string, upToId: string): Search | undefined {
    const group = this.group(name);
    if (group === undefined || group.late !== undefined || group.lastId > upToId) return undefined;
    const search = group.searchLate(ifLoaded(() => this.#spans()));
    const end = (): void => group.setLate(search.late, search.readsAll);
    return { ...searchOf(search, end), visit: (entry) => void (entryId(entry) <= group.lastId && search.visit(entry)) };
  }

  /** Loads a metadata element. Undefined means that it was deleted. */
  #loadPart(name: string, element: Element | undefined): void {
    if (element === undefined) this.#parts.unload(name);
    else this.#parts.load(element);
    if (name.startsWith(PART.consumer)) {
      const [group, consumer] = splitGroupPart(name);
      this.#groupOf(group).loadConsumer(consumer, element?.value);
    } else if (name.startsWith(PART.pending)) {
      const [group, id] = splitGroupPart(name);
      this.#groupOf(group).loadPending(id, element?.value);
    } else if (name.startsWith(PART.added) || name === PART.settings) {
      this.producers.load(name, element?.value);
    }
  }

  #loadWriterRecord(element: Element): void {
    const { name, value } = element;
    if (name.startsWith(PART.counts)) this.#counts.load(name, value);
    else if (name.startsWith(PART.group)) this.#groupOf(splitGroupPart(name)[0]).loadProgress(element);
  }

  #groupOf(name: string): Group {
    const group = this.#groups.get(name) ?? new Group(name, this.#parts);
    this.#groups.set(name, group);
    return group;
  }
}

/** The lowest element name above the entry with this ID. */
function after(id: string): string {
  return `${PART.entry}${id}\0`;
}

function searchOf(search: Omit<Search, 'end'>, end: () => void): Search {
  return { visit: (entry) => search.visit(entry), isDone: (upTo) => search.isDone(upTo), end };
}

function ifLoaded<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof NotLoaded) return undefined;
    throw error;
  }
}

export const STREAM = collectionType('stream', (elements, log) => new Stream(elements.all(), log), isStreamElement);
