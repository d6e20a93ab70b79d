/**
 * HOT PATH. A collection with a few elements of metadata, the *head*, from which commands compute the names of its
 * other elements, the *pages*. Such commands declare `needs: PAGES`, and load only the pages that they get.
 */

import type { Gap, PageSource } from '../../cluster/collections/data-type.js';
import { FIRST_PAGE_NAME } from '../../cluster/collections/data-type.js';
import { LOADED_ELEMENT_BYTES } from '../../cluster/collections/limits.js';
import { PackedElements } from '../../cluster/collections/packed/packed-elements.js';
import type { ElementChanges, RollbackLog } from '../../cluster/collections/rollback-log.js';
import type { Element } from '../../cluster/versioning/collection.js';
import type { Elements } from '../../cluster/versioning/element-list.js';
import type { LoadedCollection } from './key-type.js';

/** Packing slows every access, so pages that are loaded only for one batch are packed much later. */
const UNPACKED_PAGES_MAX = { whole: 8_192, byName: 131_072 } as const;

/** Packing saves little on larger pages, and the replica's cache serves them as quickly as a loaded collection. */
const SMALL_PAGE_BYTES_MAX = 128;

/** Names before `FIRST_PAGE_NAME` belong to the head. */
export class Paged implements LoadedCollection {
  /** The memory of the elements that are plain objects. */
  #unpackedBytes = 0;
  readonly #head = new Map<string, Element>();
  /** Many pages are kept off the heap, and in name order. */
  #pages: Map<string, Element> | PackedElements = new Map();
  #unloadedCount = 0;
  #source: PageSource | undefined;

  constructor(
    elements: Elements,
    readonly log: RollbackLog,
  ) {
    for (const element of elements) this.#set(element.name, element);
  }

  get bytes(): number {
    return this.#unpackedBytes + (this.#pages instanceof Map ? 0 : this.#pages.bytes);
  }

  get size(): number {
    return this.#head.size + this.#pages.size + this.#unloadedCount;
  }

  get isWorthCaching(): boolean {
    return !(this.#pages instanceof Map) || this.#hasSmallPages;
  }

  get #hasSmallPages(): boolean {
    return this.#unpackedBytes <= (this.#head.size + this.#pages.size) * (LOADED_ELEMENT_BYTES + SMALL_PAGE_BYTES_MAX);
  }

  /** In no particular order. */
  head(): Iterable<Element> {
    return this.#head.values();
  }

  /**
   * A page that is not in memory counts as absent, and the command is rerun once it is loaded. A command should go on
   * to get its other pages, so that one load serves them all.
   */
  get(name: string): Element | undefined {
    if (name < FIRST_PAGE_NAME) return this.#head.get(name);
    this.#source?.require(name);
    return this.#pages.get(name);
  }

  /** Whether `get` has only guessed that this page is absent. */
  isGuessed(name: string): boolean {
    return this.#source?.isGuessed(name) === true;
  }

  set(name: string, value: Buffer): void {
    this.#set(name, this.log.element(name, value, this.get(name)));
  }

  /** Stores `value`, the result of adding `by` to the element. */
  increase(name: string, value: Buffer, by: string): void {
    this.#set(name, this.log.incremented(name, value, this.get(name), by));
  }

  delete(name: string): void {
    const existing = this.get(name);
    if (existing === undefined) return;
    this.log.deleted(existing);
    this.#set(name, undefined);
  }

  setGap(gap: Gap | undefined): void {
    this.#unloadedCount = gap?.count ?? 0;
    this.#source = gap?.pages;
  }

  applyChanges(changes: ElementChanges): void {
    for (const [name, element] of changes) this.#set(name, element);
  }

  elements(): Element[] {
    return [...this.each()];
  }

  /** The loaded elements, in name order. */
  *each(): Iterable<Element> {
    yield* sorted(this.#head);
    yield* this.#pages instanceof Map ? sorted(this.#pages) : this.#pages.from(0);
  }

  copy(elements: readonly Element[]): void {
    for (const { name, value } of elements) this.set(name, value);
  }

  #set(name: string, element: Element | undefined): void {
    const part = name < FIRST_PAGE_NAME ? this.#head : this.#pages;
    if (part instanceof Map) this.#unpackedBytes += bytesOf(element) - bytesOf(part.get(name));
    if (element === undefined) part.delete(name);
    else if (part instanceof Map) part.set(name, element);
    else part.put(element);
    const unpackedMax = this.#source === undefined ? UNPACKED_PAGES_MAX.whole : UNPACKED_PAGES_MAX.byName;
    if (this.#pages instanceof Map && this.#pages.size > unpackedMax && this.#hasSmallPages) this.#pack(this.#pages);
  }

  #pack(pages: ReadonlyMap<string, Element>): void {
    const packed = new PackedElements();
    for (const page of pages.values()) {
      packed.put(page);
      this.#unpackedBytes -= bytesOf(page);
    }
    this.#pages = packed;
  }
}

function sorted(elements: ReadonlyMap<string, Element>): Element[] {
  return [...elements.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

function bytesOf(element: Element | undefined): number {
  return element === undefined ? 0 : LOADED_ELEMENT_BYTES + element.name.length + element.value.length;
}
