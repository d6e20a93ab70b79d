/** The sizes of a filter's layers, which equal RedisBloom's. Pure. */
import {
  HASHES_MAX,
  ITEM_HASHES_MAX,
  ITEMS_MAX,
  LAYER_BYTES_MAX,
  LAYERS_MAX,
  PAGE_BYTES,
  SELECTED_BYTES_MAX,
} from './limits.js';

export interface Shape {
  readonly capacity: number;
  readonly errorRate: number;
  readonly bits: number;
  readonly hashes: number;
  /** Only reported. Its last bit depends on the logarithm of the server that created the layer. */
  readonly bitsPerItem: number;
}

export interface Growth {
  readonly isScaling: boolean;
  readonly expansion: number;
}

export interface Layer extends Shape {
  readonly items: number;
}

/** A filter without its bits. The layers are in ascending order of capacity, then descending order of error rate. */
export interface Chain<L extends Layer = Layer> extends Growth {
  readonly layers: readonly L[];
}

/** The options of `BF.RESERVE`. */
export interface Reservation extends Growth {
  readonly capacity: number;
  readonly errorRate: number;
}

export const DEFAULT_RESERVATION: Reservation = { capacity: 100, errorRate: 0.01, isScaling: true, expansion: 2 };

/** RedisBloom's constants, which have fewer digits than `Math.LN2`. */
const LN2 = Number('0.693147180559945');
const LN2_SQUARED = 0.480453013918201;
const ERROR_RATE_MAX = 0.25;
const WORD_BITS = 64;

function shapeOf(capacity: number, errorRate: number): Shape {
  const bitsPerItem = -Math.log(errorRate) / LN2_SQUARED;
  const bits = Math.ceil(Math.trunc(capacity * bitsPerItem) / WORD_BITS) * WORD_BITS;
  return { capacity, errorRate, bits, hashes: Math.ceil(LN2 * bitsPerItem), bitsPerItem };
}

export function firstShape({ capacity, errorRate, isScaling }: Reservation): Shape {
  return shapeOf(capacity, Math.min(errorRate, ERROR_RATE_MAX) / (isScaling ? 2 : 1));
}

export function nextShape({ capacity, errorRate }: Shape, { expansion }: Growth): Shape {
  return shapeOf(capacity * expansion, errorRate / 2);
}

/** Returns why a layer cannot be stored, if it is too large. */
export function sizeRefusal({ bits, errorRate }: Shape): string | undefined {
  if (errorRate === 0) return 'an error rate of 0';
  return bits > 8 * LAYER_BYTES_MAX
    ? `a layer of ${bits / 8} bytes; at most ${LAYER_BYTES_MAX} are allowed`
    : undefined;
}

/** The most that this many items can select. */
export function selectedBytes(layers: readonly Shape[], items: number): number {
  return sumOf(layers, ({ bits, hashes }) => Math.min(bits / 8, items * hashes * PAGE_BYTES));
}

/** Returns why the layers cannot form a filter, if a single item would be too much work. */
export function layersRefusal(layers: readonly Shape[]): string | undefined {
  if (layers.length > LAYERS_MAX) return `more than ${LAYERS_MAX} layers`;
  if (sumOf(layers, ({ hashes }) => hashes) > ITEM_HASHES_MAX) return `more than ${ITEM_HASHES_MAX} hash functions`;
  if (selectedBytes(layers, 1) <= SELECTED_BYTES_MAX) return undefined;
  return `layers in which one item selects more than ${SELECTED_BYTES_MAX} bytes`;
}

function isBetween(value: number, min: number, max: number): boolean {
  return Number.isInteger(value) && value >= min && value <= max;
}

/** Whether RedisBloom could have made the layer. It may still be too large. */
export function isValidLayer({ capacity, errorRate, bits, hashes, bitsPerItem, items }: Layer): boolean {
  return (
    isBetween(capacity, 1, ITEMS_MAX) &&
    isBetween(items, 0, ITEMS_MAX) &&
    errorRate > 0 &&
    errorRate < 1 &&
    isBetween(bits / 8, 1, Number.MAX_SAFE_INTEGER) &&
    isBetween(hashes, 1, HASHES_MAX) &&
    hashes === Math.ceil(LN2 * bitsPerItem)
  );
}

/** RedisBloom's option bits: sizes are not rounded to a power of two, and hashes have 64 bits. */
const SCALING_OPTIONS = 5;
const NONSCALING_OPTIONS = 13;

export function optionsOf({ isScaling }: Growth): number {
  return isScaling ? SCALING_OPTIONS : NONSCALING_OPTIONS;
}

/** Returns why a filter cannot be used here, if it has the options of an early RedisBloom. */
export function optionsRefusal(options: number): string | undefined {
  if (options === SCALING_OPTIONS || options === NONSCALING_OPTIONS) return undefined;
  return `the options ${options}; only ${SCALING_OPTIONS} and ${NONSCALING_OPTIONS}, those of RedisBloom 2.2 and later, are supported`;
}

/** Returns undefined if the fields of a serialised filter are invalid. */
export function growthOf(options: number, expansion: number, layerCount: number): Growth | undefined {
  const isScaling = options === SCALING_OPTIONS;
  const isValid = isBetween(expansion, isScaling ? 1 : 0, 2 ** 32 - 1) && isBetween(layerCount, 1, LAYERS_MAX);
  return isValid ? { isScaling, expansion } : undefined;
}

export function sumOf<L>(layers: readonly L[], amount: (layer: L) => number): number {
  return layers.reduce((sum, layer) => sum + amount(layer), 0);
}
