/** JSON values that keep their member order, their 64-bit integers, and the difference between 1 and 1.0. */

import type { Budget } from './budget.js';
import { JsonError } from './json-error.js';
import { DEPTH_MAX } from './limits.js';

/** Integers are bigints. Every `number` is a finite double. */
export type Json = null | boolean | string | bigint | number | Container;

/** An object, or an array if it has no `names`. */
export interface Container {
  readonly names: string[] | undefined;
  readonly values: Json[];
}

export type JsonKind = 'null' | 'boolean' | 'string' | 'integer' | 'number' | 'array' | 'object';

export const TOO_DEEP = `ERR recursion limit exceeded: JSON may be nested ${DEPTH_MAX} levels deep`;
const INTEGER_MIN = -(2n ** 63n);
const INTEGER_MAX = 2n ** 64n - 1n;
const INTEGER = /^(?:0|-?[1-9]\d{0,19})$/;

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

/** Assembles a value from the events of a parser. Its methods throw `JsonError`. */
export class JsonBuilder {
  readonly #open: Container[] = [arrayOf([])];

  /** Unless `keepsDuplicates`, a repeated member name keeps its first place and its last value. */
  constructor(private readonly keepsDuplicates = false) {}

  get result(): Json {
    return this.#open[0].values[0];
  }

  begin(kind: 'array' | 'object'): void {
    if (this.#open.length > DEPTH_MAX) throw new JsonError(TOO_DEEP);
    this.#open.push({ names: kind === 'object' ? [] : undefined, values: [] });
  }

  name(name: string): void {
    this.#open[this.#open.length - 1].names?.push(checked(name));
  }

  add(value: Json): void {
    if (typeof value === 'number' && !Number.isFinite(value)) throw new JsonError('ERR number out of range');
    this.#open[this.#open.length - 1].values.push(typeof value === 'string' ? checked(value) : value);
  }

  end(): void {
    const [container] = this.#open.splice(-1);
    const { names, values } = container;
    const isUnique = names === undefined || this.keepsDuplicates || new Set(names).size === names.length;
    const members = isUnique ? undefined : new Map(names.map((name, at) => [name, values[at]]));
    this.add(members === undefined ? container : { names: [...members.keys()], values: [...members.values()] });
  }
}

const LONE_SURROGATE = /\p{Surrogate}/u;

function checked(text: string): string {
  if (LONE_SURROGATE.test(text)) throw new JsonError('ERR a JSON string has a lone surrogate');
  return text;
}
