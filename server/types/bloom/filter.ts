/** HOT PATH. One command's view of a filter. See `README.md` for the rules by which sites share it. */
import type { Work } from '../../../cluster/collections/key-command.js';
import type { Writers } from '../../../cluster/collections/rollback-log.js';
import { BLOOM_TYPE } from '../../../cluster/types/bloom.js';
import { safeInteger } from '../../../cluster/types/decimal.js';
import { collectionType } from '../../datatypes/key-type.js';
import { Paged } from '../../datatypes/paged.js';
import { eachOf } from '../../datatypes/work.js';
import type { ItemHash } from './item-hash.js';
import {
  firstShape,
  type Growth,
  layersRefusal,
  nextShape,
  type Reservation,
  type Shape,
  selectedBytes,
  sizeRefusal,
  sumOf,
} from './layer.js';
import { PAGE_BYTES, SELECTED_BYTES_MAX } from './limits.js';
import { chainOf, countName, emptyLayer, isBloomElement, pageName, type StoredLayer } from './names.js';

export const BLOOM = collectionType(BLOOM_TYPE, (elements, log) => new Paged(elements, log), isBloomElement);

const PAGE_BITS = 8 * PAGE_BYTES;
const ONLY_WRITER: Writers = { site: 0, siteCount: 1, isPartitioned: false, mayConflict: false };

/** Collects the changes, so that a command writes each page and count once. They take effect with `save`. */
export class Filter {
  /** How many pages were accessed. */
  accesses = 0;
  readonly #pages = new Map<string, Buffer>();
  /** The number of new items in each layer whose count must be written. */
  readonly #added = new Map<StoredLayer, number>();

  private constructor(
    private readonly elements: Paged,
    private readonly writers: Writers,
    readonly growth: Growth,
    readonly layers: StoredLayer[],
  ) {}

  /** Returns undefined if the key has no layer. */
  static open(elements: Paged): Filter | undefined {
    const { writers = ONLY_WRITER } = elements.log.source;
    const chain = chainOf(elements.head(), writers.site);
    return chain && new Filter(elements, writers, chain, [...chain.layers]);
  }

  /** Returns an error if the filter would be too large. */
  static create(elements: Paged, reservation: Reservation): Filter | string {
    const shape = firstShape(reservation);
    const refusal = sizeRefusal(shape);
    if (refusal !== undefined) return `ERR could not create filter: it would have ${refusal}`;
    const filter = new Filter(elements, elements.log.source.writers ?? ONLY_WRITER, reservation, []);
    filter.#addLayer(shape);
    return filter;
  }

  /** Returns an error if that many items could select more pages than a command may hold in memory. */
  refusalOf(items: number): string | undefined {
    if (items === 1 || selectedBytes(this.layers, items) <= SELECTED_BYTES_MAX) return undefined;
    const itemsMax = Math.floor(SELECTED_BYTES_MAX / PAGE_BYTES / sumOf(this.layers, ({ hashes }) => hashes));
    return `ERR too many items for a filter of this size: send at most ${Math.max(1, itemsMax)} in one command`;
  }

  has(item: ItemHash): boolean {
    return this.#layerWith(item) !== undefined;
  }

  /** Returns whether the item is new, or an error if the filter is full. */
  add(item: ItemHash): boolean | string {
    const found = this.#layerWith(item);
    if (found !== undefined) {
      if (this.writers.mayConflict) this.#write(found, item, 0);
      return false;
    }
    const layer = this.layers.find((each) => this.#hasRoom(each)) ?? this.#grow();
    if (typeof layer === 'string') return layer;
    this.#write(layer, item, 1);
    return true;
  }

  /** The result is shorter than the page, or undefined, if the rest is zero. */
  page({ id }: StoredLayer, number: number): Buffer | undefined {
    return this.#read(pageName(id, number));
  }

  /** Overwrites a part of a page. */
  overwrite(layer: StoredLayer, number: number, offset: number, bytes: Buffer): void {
    const before = this.page(layer, number)?.subarray(offset, offset + bytes.length);
    const isSame = before === undefined ? isZero(bytes) : before.equals(bytes) && !this.writers.mayConflict;
    if (isSame) return;
    bytes.copy(this.#edit(layer, number), offset);
    if (this.writers.mayConflict) this.#count(layer, 0);
  }

  *save(): Work<void> {
    const { elements, growth, writers } = this;
    for (const [layer, added] of this.#added) {
      const name = countName(layer, growth, writers.site, writers.isPartitioned);
      const before = elements.get(name);
      const items = (before === undefined ? 0 : (safeInteger(before.value) ?? 0)) + added;
      elements.increase(name, Buffer.from(String(items), 'latin1'), String(added));
    }
    yield* eachOf(this.#pages, ([name, page]) => elements.set(name, page));
  }

  #layerWith(item: ItemHash): StoredLayer | undefined {
    return this.layers.findLast((layer) => this.#isIn(layer, item));
  }

  #isIn({ id, bits, hashes }: StoredLayer, item: ItemHash): boolean {
    let isIn = true;
    for (let index = 0; index < hashes; index++) {
      const bit = item.bit(index, bits);
      const name = pageName(id, Math.floor(bit / PAGE_BITS));
      if (isSet(this.#read(name), bit % PAGE_BITS)) continue;
      if (!this.elements.isGuessed(name)) return false;
      isIn = false;
    }
    return isIn;
  }

  #hasRoom({ capacity, charge, items }: StoredLayer): boolean {
    return items < capacity && (!this.growth.isScaling || charge * this.writers.siteCount < capacity);
  }

  #grow(): StoredLayer | string {
    const { growth, layers } = this;
    if (!growth.isScaling) return 'ERR non scaling filter is full';
    const shape = nextShape(layers[layers.length - 1], growth);
    const refusal = sizeRefusal(shape) ?? layersRefusal([...layers, shape]);
    return refusal === undefined ? this.#addLayer(shape) : `ERR the filter is full: growing would give it ${refusal}`;
  }

  #addLayer(shape: Shape): StoredLayer {
    const layer = emptyLayer(shape);
    this.layers.push(layer);
    this.#count(layer, 0);
    return layer;
  }

  /** A concurrent deletion removes every element that is not written, so it may be necessary to write unchanged ones. */
  #write(layer: StoredLayer, item: ItemHash, added: number): void {
    for (let index = 0; index < layer.hashes; index++) {
      const bit = item.bit(index, layer.bits);
      const number = Math.floor(bit / PAGE_BITS);
      const inPage = bit % PAGE_BITS;
      if (this.writers.mayConflict || !isSet(this.page(layer, number), inPage))
        this.#edit(layer, number)[inPage >>> 3] |= 1 << (inPage & 7);
    }
    this.#count(layer, added);
  }

  #count(layer: StoredLayer, added: number): void {
    layer.items += added;
    layer.charge += this.writers.isPartitioned ? 2 * added : added;
    this.#added.set(layer, (this.#added.get(layer) ?? 0) + added);
  }

  #read(name: string): Buffer | undefined {
    this.accesses++;
    return this.#pages.get(name) ?? this.elements.get(name)?.value;
  }

  #edit({ id, bits }: StoredLayer, number: number): Buffer {
    const name = pageName(id, number);
    let page = this.#pages.get(name);
    if (page === undefined) {
      page = Buffer.allocUnsafe(Math.min(PAGE_BYTES, bits / 8 - number * PAGE_BYTES));
      page.fill(0, this.#read(name)?.copy(page) ?? 0);
      this.#pages.set(name, page);
    }
    return page;
  }
}

const ZERO_PAGE = Buffer.alloc(PAGE_BYTES);

function isZero(bytes: Buffer): boolean {
  return ZERO_PAGE.compare(bytes, 0, bytes.length, 0, bytes.length) === 0;
}

function isSet(page: Buffer | undefined, bit: number): boolean {
  return page !== undefined && (page[bit >>> 3] & (1 << (bit & 7))) !== 0;
}
