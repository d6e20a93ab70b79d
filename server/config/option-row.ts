import type { OptionType } from './option-types.js';

/** An option definition: name, type, default and summary. */
export interface OptionRow<N extends string = string, T = unknown> {
  readonly name: N;
  readonly type: OptionType<T>;
  readonly defaultValue: T;
  /** Describes the default in the docs, where printing its value would not do. */
  readonly defaultDoc?: string;
  /** The option can be changed with `CONFIG SET`. */
  readonly mutable?: true;
  /** The value must never be displayed. */
  readonly secret?: true;
  /** The option may be repeated. Its values are joined with newlines. */
  readonly repeatable?: true;
  /** Arguments are re-quoted when joined, to preserve word boundaries. Repeated values are joined with newlines. */
  readonly keepsQuoting?: true;
  readonly doc: string;
}

/** Defines an option. */
export function row<const N extends string, T>(
  name: N,
  type: OptionType<T>,
  defaultValue: NoInfer<T>,
  doc: string,
  extras: Omit<OptionRow<N, T>, 'name' | 'type' | 'defaultValue' | 'doc'> = {},
): OptionRow<N, T> {
  return { name, type, defaultValue, doc, ...extras };
}
