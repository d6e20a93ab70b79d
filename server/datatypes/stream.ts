/** Streams: entries in the order of their ids, and groups of consumers that read them. */
import type { Gap } from '../../cluster/collections/data-type.js';
import { NotRead } from '../../cluster/collections/data-type.js';
import type { ElementChanges, ElementLog } from '../../cluster/collections/element-log.js';
import type { Work } from '../../cluster/collections/key-command.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { QUIET, TRIMMED } from './key-facts.js';
import { collectionType, type Open } from './key-type.js';
import { type Insertion, Producers } from './producers.js';
import { StreamCounts } from './stream-counts.js';
import { Group } from './stream-group.js';
import { HIGHEST_ID, LOWEST_ID } from './stream-id.js';
import { entryId, entryValue, entryWriter, PART, StreamParts, splitGroupPart } from './stream-parts.js';
import { WithGap } from './with-gap.js';
import { eachOf } from './work.js';

export class Stream implements Open {
  readonly #entries: WithGap;
  readonly #writing: ElementLog;
  readonly #parts: StreamParts;
  #counts: StreamCounts;
  /** The id that `add` was last called with, unless entries have arrived since. No entry has a higher one. */
  #addedId: string | undefined;
  /** Made when it is first needed: few streams have any. */
  #producers: Producers | undefined;
  /** Also those of which only consumers are left, because another node has destroyed them meanwhile. */
  readonly #groups = new Map<string, Group>();

  constructor(elements: readonly Element[], writing: ElementLog) {
    this.#writing = writing;
    this.#parts = new StreamParts(writing);
    this.#counts = new StreamCounts(this.#parts);
    const entries: Element[] = [];
    let isInOrder = true;
    for (const element of elements) {
      if (element.name.startsWith(PART.entry)) {
        isInOrder &&= entries.length === 0 || (entries.at(-1) as Element).name < element.name;
        entries.push(element);
      } else {
        this.#takePart(element.name, element);
        this.#takeNote(element);
      }
    }
    // Small ones that have merged are in no order.
    if (!isInOrder) entries.sort((a, b) => (a.name < b.name ? -1 : 1));
    this.#entries = new WithGap(entries);
  }

  /** Of all elements. A stream without entries can exist. */
  get size(): number {
    return this.#entries.size + this.#parts.size;
  }

  /** How many entries there are. */
  get length(): number {
    return this.#entries.size;
  }

  /** That of the entry that was added last, which may be deleted. */
  get lastId(): string {
    const { lastId } = this.#counts;
    if (lastId === this.#addedId) return lastId;
    const top = this.#entries.at(this.length - 1);
    return top === undefined || entryId(top) < lastId ? lastId : entryId(top);
  }

  /** That of the first entry; the lowest one: there is none. */
  get firstId(): string {
    const first = this.#entries.at(0);
    return first === undefined ? LOWEST_ID : entryId(first);
  }

  /** The highest id that was deleted by itself. */
  get deletedId(): string {
    return this.#counts.deletedId;
  }

  /** How many entries there ever were. */
  get added(): number {
    return this.#counts.added;
  }

  /** Makes a stream without entries, if there is none. */
  create(): void {
    if (this.size === 0) this.#counts.save();
  }

  /** Adds an entry behind all others. `words`: its fields and values in turn. */
  add(id: string, words: readonly Buffer[]): void {
    const value = entryValue(this.#parts.writer, this.#counts.add(id), words);
    const entry = this.#writing.element(PART.entry + id, value);
    this.#entries.insert(this.length, entry);
    this.#counts.save();
    this.#addedId = id;
    if (this.#groups.size === 0) return;
    for (const group of this.#groups.values()) {
      // It was told to begin behind an id that did not exist yet.
      if (group.exists && group.lastId >= id && group.lost(entry)) group.save();
    }
  }

  /** What producers have named with `IDMP`. */
  get producers(): Producers {
    this.#producers ??= new Producers(this.#parts);
    return this.#producers;
  }

  /** How often producers have named an entry, and how often one that was there already. */
  get namings(): { readonly first: number; readonly again: number } {
    const { named, repeated } = this.#counts;
    return { first: named, again: repeated };
  }

  setNamings(first: number, again: number): void {
    this.#counts.setNamings(first, again);
    this.#counts.save();
  }

  /** Notes that a producer has named an entry. */
  named(insertion: Insertion, id: string, nowMs: number): void {
    this.producers.add(insertion, id, nowMs);
    this.#counts.name(false);
    this.#counts.save();
  }

  /** Counts that a producer has named an entry again. */
  namedAgain(): void {
    this.#counts.name(true);
    this.#counts.save();
    this.beQuiet();
  }

  /** What is written now is no change that others are told of. */
  beQuiet(): void {
    this.#writing.marks |= QUIET;
  }

  entry(id: string): Element | undefined {
    return this.#entries.get(PART.entry + id);
  }

  /** How many entries have lower ids. */
  countBefore(id: string): number {
    return this.#entries.countBefore(PART.entry + id);
  }

  /** How many entries have ids up to this one. */
  countUpTo(id: string): number {
    return this.#entries.countBefore(`${PART.entry}${id}\0`);
  }

  /** The entries from this rank on, or back from it. None may be written meanwhile. */
  from(rank: number, isBack = false): Iterable<Element> {
    return this.#entries.from(rank, isBack);
  }

  upTo(id: string): Generator<Element, void> {
    return this.between(LOWEST_ID, id);
  }

  /** Of the entries up to an id, the last one that each node has added. A group that has had these counts as having had all. */
  *lastOfEach(id: string): Work<Iterable<Element>> {
    const last = new Map<string, Element>();
    yield* eachOf(this.upTo(id), (entry) => last.set(entryWriter(entry), entry));
    return last.values();
  }

  /** The entries behind one id, up to another one. */
  *between(start: string, end: string): Generator<Element, void> {
    if (start >= end) return;
    for (const entry of this.#entries.from(this.countUpTo(start))) {
      if (entryId(entry) > end) return;
      yield entry;
    }
  }

  /** Returns how many of these entries were there. */
  delete(ids: readonly string[]): number {
    let count = 0;
    for (const id of ids) {
      const rank = this.countBefore(id);
      const entry = this.#entries.at(rank);
      if (entry === undefined || entryId(entry) !== id) continue;
      this.#entries.remove(rank);
      this.#writing.deleted(entry);
      this.#counts.deleted(id);
      for (const group of this.groups()) if (group.lost(entry)) group.save();
      count++;
    }
    if (count > 0) this.#counts.save();
    return count;
  }

  /** Up to this id, all groups have got what there was. */
  get readByAll(): string {
    let lowest = HIGHEST_ID;
    for (const group of this.#groups.values()) if (group.exists && group.lastId < lowest) lowest = group.lastId;
    return lowest;
  }

  /** Whether a group has still to get an entry, or to acknowledge it. */
  isAwaited(id: string, entry = this.entry(id)): boolean {
    for (const group of this.#groups.values()) if (group.exists && group.awaits(id, entry)) return true;
    return false;
  }

  /** No group waits any more for an entry to be acknowledged. */
  acknowledgeAll(id: string): void {
    for (const group of this.#groups.values()) group.acknowledge(id);
  }

  /** Removes so many entries, from the one with this rank on. */
  trim(count: number, rank = 0): void {
    const waiting = new Set<Group>();
    const groups = this.groups();
    for (let left = count; left > 0; left--) {
      const entry = this.#entries.remove(rank);
      if (entry === undefined) break;
      this.#writing.deleted(entry);
      this.#writing.marks |= TRIMMED;
      for (const group of groups) if (group.lost(entry)) waiting.add(group);
    }
    for (const group of waiting) group.save();
  }

  /** Says what counts as added and as deleted from now on. */
  setLast(lastId: string, added: number | undefined, deletedId: string | undefined): void {
    this.#counts.added = added ?? this.added;
    this.#counts.lastId = lastId;
    this.#counts.deletedId = deletedId ?? this.deletedId;
    this.#counts.save();
  }

  /** In the order of their names. */
  groups(): Group[] {
    const groups = [...this.#groups.values()].filter(({ exists }) => exists);
    return groups.length < 2 ? groups : groups.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  group(name: string): Group | undefined {
    const group = this.#groups.get(name);
    return group?.exists ? group : undefined;
  }

  /** There must be none of this name. It begins behind `lastId`. `had`: as `lastOfEach` gives them. */
  createGroup(
    name: string,
    lastId: string,
    entriesRead: number | undefined,
    had: Iterable<Element> = this.upTo(lastId),
  ): void {
    this.create();
    this.#groups.get(name)?.destroy();
    const group = new Group(name, this.#parts);
    this.#groups.set(name, group);
    group.moveTo(lastId, entriesRead, had);
  }

  /** Returns whether it was there. */
  destroyGroup(name: string): boolean {
    const group = this.group(name);
    group?.destroy();
    this.#groups.delete(name);
    return group !== undefined;
  }

  /** The entries that a group never had, in order: late ones first. */
  *newTo(group: Group): Generator<Element, void> {
    yield* group.late(() => this.upTo(group.lastId));
    yield* this.#entries.from(this.countUpTo(group.lastId));
  }

  elements(): readonly Element[] {
    return [...this.#parts.all(), ...this.#entries.all()];
  }

  *each(): Generator<Element, void> {
    yield* this.#parts.all();
    yield* this.#entries.from(0);
  }

  copy(elements: readonly Element[]): void {
    this.take(new Map(elements.map(({ name, value }) => [name, this.#writing.element(name, value)])));
  }

  take(changes: ElementChanges): void {
    const entries = new Map<string, Element | undefined>();
    for (const [name, element] of changes) {
      if (name.startsWith(PART.entry)) entries.set(name, element);
      else this.#takePart(name, element);
    }
    this.#entries.take(entries);
    this.#addedId = undefined;
    // What follows from all notes together, and from the entries, is worked out anew.
    this.#counts = new StreamCounts(this.#parts);
    const renewals = Array.from(this.#groups.values(), (group) => group.forgetNotes());
    for (const note of this.#parts.notes.values()) this.#takeNote(note);
    for (const renew of renewals) {
      try {
        renew(entries, (start, end) => this.between(start, end));
      } catch (error) {
        // The group looks for late entries when it needs them.
        if (!(error instanceof NotRead)) throw error;
      }
    }
  }

  lacks(gap: Gap | undefined): void {
    this.#entries.gap = gap;
  }

  /** Undefined: it is gone. */
  #takePart(name: string, element: Element | undefined): void {
    if (element === undefined) this.#parts.forget(name);
    else this.#parts.take(element);
    if (name.startsWith(PART.consumer)) {
      const [group, consumer] = splitGroupPart(name);
      this.#groupOf(group).takeConsumer(consumer, element?.value);
    } else if (name.startsWith(PART.pending)) {
      const [group, id] = splitGroupPart(name);
      this.#groupOf(group).takePending(id, element?.value);
    } else if (name.startsWith(PART.added) || name === PART.settings) {
      this.producers.take(name, element?.value);
    }
  }

  #takeNote(element: Element): void {
    const { name, value } = element;
    if (name.startsWith(PART.counts)) this.#counts.take(name, value);
    else if (name.startsWith(PART.group)) this.#groupOf(splitGroupPart(name)[0]).takeNote(element);
  }

  #groupOf(name: string): Group {
    const group = this.#groups.get(name) ?? new Group(name, this.#parts);
    this.#groups.set(name, group);
    return group;
  }
}

export const STREAM = collectionType('stream', (elements, writing) => new Stream(elements, writing));
