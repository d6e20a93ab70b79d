/**
 * HOT PATH. The elements of a sketch. Numbers in names are big-endian, so that name order is the order of a payload.
 *
 * ```
 *   total:  0 | width u32 | depth u16                  the head of the paged collection
 *   cell:   1 | width u32 | depth u16 | index u32      index = row × width + column; an absent cell is zero
 * ```
 *
 * Values are decimal text, so that concurrent increments add up. Sums are stored exactly, and narrowed when read.
 */
import { binaryText, bytesOfText } from '../../../cluster/bytes/short-bytes.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { newElement } from '../../datatypes/new-element.js';
import { type Dimensions, exceededLimit } from './dimensions.js';

export const COUNT_MAX = 2 ** 32 - 1;

const TOTAL_NAME_LENGTH = 7;
const CELL_NAME_LENGTH = 11;
const INTEGER = /^-?\d+$/;

function u32(value: number): string {
  return String.fromCharCode(value >>> 24, (value >>> 16) & 255, (value >>> 8) & 255, value & 255);
}

function numberIn(name: string, from: number, to: number): number {
  let value = 0;
  for (let at = from; at < to; at++) value = value * 256 + name.charCodeAt(at);
  return value;
}

/** The names of the elements of one sketch. */
export class Layout implements Dimensions {
  readonly width: number;
  readonly depth: number;
  readonly totalName: string;
  readonly #cellPrefix: string;

  constructor({ width, depth }: Dimensions) {
    const size = u32(width) + u32(depth).slice(2);
    this.width = width;
    this.depth = depth;
    this.totalName = `\x00${size}`;
    this.#cellPrefix = `\x01${size}`;
  }

  cellName(index: number): string {
    return this.#cellPrefix + u32(index);
  }

  /** Undefined unless the element is a cell of this sketch. */
  indexOf({ name }: Element): number | undefined {
    return name.startsWith(this.#cellPrefix) ? numberIn(name, TOTAL_NAME_LENGTH, CELL_NAME_LENGTH) : undefined;
  }

  cell(index: number, count: number): Element {
    return newElement(this.cellName(index), bytesOfText(`${count}`));
  }

  total(count: bigint): Element {
    return newElement(this.totalName, bytesOfText(`${count}`));
  }
}

export function dimensionsOf({ name }: Element): Dimensions {
  return { width: numberIn(name, 1, 5), depth: numberIn(name, 5, TOTAL_NAME_LENGTH) };
}

export function isTotal({ name }: Element): boolean {
  return name.length === TOTAL_NAME_LENGTH;
}

/** See `DataType.canDecode`. */
export function canDecode(element: Element): boolean {
  const { name, value } = element;
  if (name.length !== [TOTAL_NAME_LENGTH, CELL_NAME_LENGTH][name.charCodeAt(0)]) return false;
  const size = dimensionsOf(element);
  const isInside = numberIn(name, TOTAL_NAME_LENGTH, name.length) < size.width * size.depth;
  return isInside && exceededLimit(size) === undefined && INTEGER.test(binaryText(value));
}

/** A cell saturates at 32 bits, as in RedisBloom. */
export function countIn(value: Buffer | undefined): number {
  return value === undefined ? 0 : Math.max(0, Math.min(Number(binaryText(value)), COUNT_MAX));
}

/** The total wraps at 64 bits, as in RedisBloom. */
export function totalIn(value: Buffer | undefined): bigint {
  return value === undefined ? 0n : BigInt.asUintN(64, BigInt(binaryText(value)));
}
