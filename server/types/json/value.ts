/** JSON values that keep their member order, their 64-bit integers, and the difference between 1 and 1.0. */

import type { Budget } from './budget.js';
import { CONTAINER_MEMORY_BYTES, VALUE_MEMORY_BYTES } from './limits.js';

/** Integers are bigints. Every `number` is a finite double. */
export type Json = null | boolean | string | bigint | number | Container;

/** An object, or an array if it has no `names`. */
export interface Container {
  readonly names: string[] | undefined;
  readonly values: Json[];
}

export type JsonKind = 'null' | 'boolean' | 'string' | 'integer' | 'number' | 'array' | 'object';

const INTEGER_MIN = -(2n ** 63n);
const INTEGER_MAX = 2n ** 64n - 1n;
const INTEGER = /^(?:0|-?[1-9]\d{0,19})$/;
/** UTF-16 orders these differently. */
const HIGH_CHARS = /[\ud800-\uffff]/;

export function isContainer(value: Json | undefined): value is Container {
  return typeof value === 'object' && value !== null;
}

export function isArray(value: Json | undefined): value is Container {
  return isContainer(value) && value.names === undefined;
}

export function isObject(value: Json | undefined): value is Container & { readonly names: string[] } {
  return isContainer(value) && value.names !== undefined;
}

export function isNumber(value: Json | undefined): value is bigint | number {
  return typeof value === 'bigint' || typeof value === 'number';
}

export function arrayOf(values: Json[]): Container {
  return { names: undefined, values };
}

/** A repeated member name keeps its first place and its last value. */
export function objectOf(names: string[], values: Json[]): Container {
  if (names.length < 2 || new Set(names).size === names.length) return { names, values };
  const members = new Map(names.map((name, at) => [name, values[at]]));
  return { names: [...members.keys()], values: [...members.values()] };
}

export function kindOf(value: Json): JsonKind {
  if (value === null) return 'null';
  if (isContainer(value)) return value.names === undefined ? 'array' : 'object';
  if (isNumber(value)) return typeof value === 'bigint' ? 'integer' : 'number';
  return typeof value === 'string' ? 'string' : 'boolean';
}

/** An integer of more than 64 bits becomes a double. */
export function integerOrDouble(integer: bigint): bigint | number {
  return integer >= INTEGER_MIN && integer <= INTEGER_MAX ? integer : Number(integer);
}

/** `text` must be a JSON number. The result may be infinite. */
export function numberOf(text: string): bigint | number {
  return INTEGER.test(text) ? integerOrDouble(BigInt(text)) : Number(text);
}

/** How deep its containers are nested. */
export function depthOf(value: Json): number {
  if (!isContainer(value)) return 0;
  let depth = 0;
  for (const child of value.values) depth = Math.max(depth, depthOf(child));
  return depth + 1;
}

/** The approximate memory of a parsed value, without the text of which its strings are slices. */
export function memoryOf(value: Json): number {
  if (!isContainer(value)) return VALUE_MEMORY_BYTES;
  let bytes =
    CONTAINER_MEMORY_BYTES * (value.names === undefined ? 1 : 2) + (value.names?.length ?? 0) * VALUE_MEMORY_BYTES;
  for (const child of value.values) bytes += memoryOf(child);
  return bytes;
}

/** Ignores member order. An integer differs from a double. */
export function areEqual(a: Json, b: Json, budget?: Budget): boolean {
  budget?.spend(1, typeof a === 'string' ? a.length : 0);
  if (!isContainer(a) || !isContainer(b)) return a === b;
  if (a.values.length !== b.values.length || isArray(a) !== isArray(b)) return false;
  budget?.spend(a.names?.length ?? 0);
  const indexes = b.names && new Map(b.names.map((name, at) => [name, at]));
  return a.values.every((value, at) => {
    const other = a.names === undefined ? at : indexes?.get(a.names[at]);
    return other !== undefined && areEqual(value, b.values[other], budget);
  });
}

/** Orders strings as their UTF-8 bytes are ordered. */
export function compareText(a: string, b: string): number {
  if (HIGH_CHARS.test(a) && HIGH_CHARS.test(b)) return Buffer.from(a).compare(Buffer.from(b));
  return a < b ? -1 : Number(a > b);
}
