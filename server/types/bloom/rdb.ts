/**
 * RedisBloom's encoding of a filter.
 *
 *     items | layers | options | expansion
 *     for each layer:  capacity | errorRate | hashes | bitsPerItem | bits | 0 | data | items
 */
import { BLOOM_TYPE } from '../../../cluster/types/bloom.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { newElement } from '../../datatypes/new-element.js';
import { moduleCodec } from '../../datatypes/rdb/module-codec.js';
import type { ModuleReader, ModuleWriter } from '../../datatypes/rdb/module-parts.js';
import { MalformedData, UnsupportedValue } from '../../datatypes/rdb/rdb-reader.js';
import { SparseString } from '../../datatypes/rdb/sparse-string.js';
import {
  type Chain,
  DEFAULT_RESERVATION,
  firstShape,
  growthOf,
  isValidLayer,
  layersRefusal,
  optionsOf,
  optionsRefusal,
  type Shape,
  sizeRefusal,
  sumOf,
} from './layer.js';
import { PAGE_BYTES } from './limits.js';
import { chainOf, countName, emptyLayer, layerId, pageIn, pageName, type StoredLayer } from './names.js';

function check(isValid: boolean): asserts isValid {
  if (!isValid) throw new MalformedData('a Bloom filter is damaged');
}

function refuse(reason: string | undefined): void {
  if (reason !== undefined) throw new UnsupportedValue(`a Bloom filter with ${reason}`);
}

function readShape(parts: ModuleReader): Shape {
  const shape = {
    capacity: parts.unsigned(),
    errorRate: parts.double(),
    hashes: parts.unsigned(),
    bitsPerItem: parts.double(),
    bits: parts.unsigned(),
  };
  check(parts.unsigned() === 0 && isValidLayer({ ...shape, items: 0 }));
  refuse(sizeRefusal(shape));
  return shape;
}

function* read(parts: ModuleReader): Generator<Element | undefined, void> {
  const [total, count, options, expansion] = Array.from({ length: 4 }, () => parts.unsigned());
  refuse(optionsRefusal(options));
  const growth = growthOf(options, expansion, count);
  check(growth !== undefined);
  const shapes: Shape[] = [];
  let [sum, lastId] = [0, ''];
  for (let at = 0; at < count; at++) {
    const shape = readShape(parts);
    const id = layerId(shape);
    check(id > lastId);
    shapes.push(shape);
    yield* parts.sparse(shape.bits / 8, PAGE_BYTES, (offset, bytes) =>
      newElement(pageName(id, offset / PAGE_BYTES), bytes),
    );
    const items = parts.unsigned();
    check(isValidLayer({ ...shape, items }));
    yield newElement(countName(shape, growth), Buffer.from(String(items)));
    [sum, lastId] = [sum + items, id];
  }
  check(sum === total);
  refuse(layersRefusal(shapes));
}

/** Stands in while only pages of a filter have arrived, because Redis rejects a filter without layers. */
const EMPTY: Chain<StoredLayer> = { ...DEFAULT_RESERVATION, layers: [emptyLayer(firstShape(DEFAULT_RESERVATION))] };

class Encoder {
  readonly #counts: Element[] = [];
  #parts: { readonly chain: Chain<StoredLayer>; readonly strings: readonly SparseString[] } | undefined;
  /** The layer that is being written. */
  #at = -1;

  /** The counts sort before the pages, so they are complete when this is first read. */
  get #filter(): { readonly chain: Chain<StoredLayer>; readonly strings: readonly SparseString[] } {
    if (this.#parts !== undefined) return this.#parts;
    const chain = chainOf(this.#counts) ?? EMPTY;
    this.#parts = { chain, strings: chain.layers.map(() => new SparseString()) };
    return this.#parts;
  }

  survey(element: Element): void {
    if (pageIn(element.name) === undefined) this.#counts.push(element);
    const page = this.#placeOf(element);
    if (page !== undefined) this.#filter.strings[page.layer].survey(page.offset, page.bytes.length);
  }

  begin(to: ModuleWriter): void {
    const { chain } = this.#filter;
    const { layers, expansion } = chain;
    for (const field of [sumOf(layers, ({ items }) => items), layers.length, optionsOf(chain), expansion])
      to.unsigned(field);
  }

  write(to: ModuleWriter, element: Element): void {
    const page = this.#placeOf(element);
    if (page === undefined) return;
    this.#advance(to, page.layer);
    this.#filter.strings[page.layer].write(to, page.offset, page.bytes);
  }

  end(to: ModuleWriter): void {
    this.#advance(to, this.#filter.strings.length);
  }

  /** Returns undefined unless the element is a page of a layer that has a count. */
  #placeOf({ name, value }: Element): { layer: number; offset: number; bytes: Buffer } | undefined {
    const found = pageIn(name);
    if (found === undefined) return undefined;
    const { layers } = this.#filter.chain;
    const layer = layers.findLastIndex(({ id }) => id === found.id);
    const offset = found.page * PAGE_BYTES;
    const length = layer < 0 ? 0 : Math.min(PAGE_BYTES, layers[layer].bits / 8 - offset);
    return length > 0 ? { layer, offset, bytes: value.subarray(0, length) } : undefined;
  }

  /** Ends the layers before `next`, and begins that one. */
  #advance(to: ModuleWriter, next: number): void {
    const { chain, strings } = this.#filter;
    while (this.#at < next) {
      if (this.#at >= 0) {
        strings[this.#at].end(to);
        to.unsigned(chain.layers[this.#at].items);
      }
      const layer = chain.layers.at(++this.#at);
      if (layer === undefined) return;
      to.unsigned(layer.capacity);
      to.double(layer.errorRate);
      to.unsigned(layer.hashes);
      to.double(layer.bitsPerItem);
      to.unsigned(layer.bits);
      to.unsigned(0);
      strings[this.#at].begin(to, layer.bits / 8);
    }
  }
}

export const rdb = moduleCodec({
  name: BLOOM_TYPE,
  versions: [4],
  plural: 'Bloom filters',
  module: 'RedisBloom',
  read,
  encoder: () => new Encoder(),
  length: { command: 'BF.CARD', read: (parts) => parts.unsigned() },
  loadChunk: (key, offset, bytes) => ['BF.LOADCHUNK', key, String(offset + bytes.length + 1), bytes],
});
