/**
 * HOT PATH. The elements of a filter. Numbers in names are big-endian, so the elements sort by layer, and then by page.
 *
 *     layer   capacity:6  ~errorRate:8  bits:6  hashes:2
 *     count   0x00  layer  isScaling:1  expansion:4  bitsPerItem:8  site:1  isDouble:1    value: items, in decimal
 *     page    0x01  layer  number:3                                                       value: the bits
 *
 * Every count repeats all parameters, because a concurrent deletion would remove a separate record of them. `isDouble`
 * marks the items that were added during a network partition. An absent page is zero.
 */
import { COUNT_TAG, PAGE_TAG } from '../../../cluster/types/bloom.js';
import { safeInteger } from '../../../cluster/types/decimal.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { type Chain, type Growth, isValidLayer, type Layer, type Shape, sizeRefusal } from './layer.js';

const LAYER_BYTES = 22;
const COUNT_BYTES = 1 + LAYER_BYTES + 15;
const PAGE_NAME_BYTES = 1 + LAYER_BYTES + 3;
const scratch = Buffer.alloc(COUNT_BYTES);

/** A layer with the counts of all sites. */
export interface StoredLayer extends Layer {
  readonly id: string;
  items: number;
  /** What one site has used of its share. */
  charge: number;
}

function invertErrorRate(): void {
  for (let at = 6; at < 14; at++) scratch[at] ^= 0xff;
}

export function layerId({ capacity, errorRate, bits, hashes }: Shape): string {
  scratch.writeUIntBE(capacity, 0, 6);
  scratch.writeDoubleBE(errorRate, 6);
  invertErrorRate();
  scratch.writeUIntBE(bits, 14, 6);
  scratch.writeUInt16BE(hashes, 20);
  return scratch.toString('latin1', 0, LAYER_BYTES);
}

export function emptyLayer(shape: Shape): StoredLayer {
  return { ...shape, id: layerId(shape), items: 0, charge: 0 };
}

export function countName(shape: Shape, { isScaling, expansion }: Growth, site = 0, isDouble = false): string {
  layerId(shape);
  scratch[22] = Number(isScaling);
  scratch.writeUInt32BE(expansion, 23);
  scratch.writeDoubleBE(shape.bitsPerItem, 27);
  scratch[35] = site;
  scratch[36] = Number(isDouble);
  return COUNT_TAG + scratch.toString('latin1', 0, COUNT_BYTES - 1);
}

export function pageName(id: string, page: number): string {
  return PAGE_TAG + id + String.fromCharCode(page >>> 16, (page >>> 8) & 0xff, page & 0xff);
}

/** Returns undefined unless the name is that of a page. */
export function pageIn(name: string): { readonly id: string; readonly page: number } | undefined {
  if (!isPage(name)) return undefined;
  scratch.write(name.slice(-3), 'latin1');
  return { id: name.slice(1, -3), page: scratch.readUIntBE(0, 3) };
}

function isPage(name: string): boolean {
  return name.length === PAGE_NAME_BYTES && name[0] === PAGE_TAG;
}

function isCount(name: string): boolean {
  return name.length === COUNT_BYTES && name[0] === COUNT_TAG;
}

export function isBloomElement({ name }: Element): boolean {
  return isPage(name) || isCount(name);
}

/**
 * Adds up the counts among the elements, with the charges of `site`. Layers with equal parameters are one layer, and
 * the largest decides the growth. Returns undefined if there is no layer.
 */
export function chainOf(elements: Iterable<Element>, site = 0): Chain<StoredLayer> | undefined {
  const counts = [...elements].filter(({ name }) => isCount(name)).sort((a, b) => (a.name < b.name ? -1 : 1));
  const layers: StoredLayer[] = [];
  let [isScaling, expansion] = [false, 0];
  for (const { name, value } of counts) {
    const layer = readCount(name, Math.max(0, safeInteger(value) ?? 0), site);
    if (!isValidLayer(layer) || sizeRefusal(layer) !== undefined) continue;
    isScaling = scratch[22] === 1;
    expansion = scratch.readUInt32BE(23);
    const last = layers.at(-1);
    if (last?.id === layer.id) {
      last.items += layer.items;
      last.charge += layer.charge;
    } else layers.push(layer);
  }
  return layers.length === 0 ? undefined : { layers, isScaling, expansion };
}

/** Leaves the name in `scratch`. */
function readCount(name: string, items: number, site: number): StoredLayer {
  scratch.write(name.slice(1), 'latin1');
  invertErrorRate();
  return {
    id: name.slice(1, 1 + LAYER_BYTES),
    capacity: scratch.readUIntBE(0, 6),
    errorRate: scratch.readDoubleBE(6),
    bits: scratch.readUIntBE(14, 6),
    hashes: scratch.readUInt16BE(20),
    bitsPerItem: scratch.readDoubleBE(27),
    items,
    charge: scratch[35] === site ? items * (1 + scratch[36]) : 0,
  };
}
