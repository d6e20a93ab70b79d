/** The root and the numbers of a JSON document. */
import { type Arithmetic, DECIMALS } from './arithmetic.js';
import type { NamedElement } from './type-row.js';

/** Redis's name for a JSON document. */
export const JSON_TYPE = 'ReJSON-RL';
/** Name prefix of the elements that hold a document's root. Of several, the greatest name wins. */
export const JSON_ROOT = 'R';

export function documentRoot<T extends NamedElement>(elements: Iterable<T>): T | undefined {
  let root: T | undefined;
  for (const element of elements)
    if (element.name[0] === JSON_ROOT && element.name > (root?.name ?? '')) root = element;
  return root;
}

export function hasNoRoot(elements: readonly NamedElement[]): boolean {
  return documentRoot(elements) === undefined;
}

const INTEGER = /^-?\d+$/;

/** Integers stay exact. Any other result is a double, which its exponent marks as such, and which stays finite. */
export const JSON_NUMBERS: Arithmetic = {
  ...DECIMALS,
  isNumber: () => true,
  add(a, b) {
    if (INTEGER.test(a) && INTEGER.test(b)) return `${BigInt(a) + BigInt(b)}`;
    return Math.max(-Number.MAX_VALUE, Math.min(Number.MAX_VALUE, Number(a) + Number(b))).toExponential();
  },
};
