/** Compares a collection from an RDB file with the one that the cluster has. */

import type { Element } from '../../../cluster/versioning/collection.js';

export interface KeyDifference {
  /** Completes "the cluster has the key with …". */
  readonly what: string;
  /** Whether the cluster's collection is a subset of the file's, or for a list or stream a prefix. */
  readonly isPart: boolean;
}

export type EachElement = () => Iterable<Element>;

/** Matches the elements by name. Returns undefined if the collections are equal. */
export function elementsDifference(wanted: EachElement, found: EachElement): KeyDifference | undefined {
  const missing = new Map<string, Element>();
  for (const element of wanted()) missing.set(element.name, element);
  let hasOtherTtls = false;
  for (const element of found()) {
    const same = missing.get(element.name);
    if (same === undefined || !same.value.equals(element.value)) return other('other elements');
    hasOtherTtls ||= same.expiryMs !== element.expiryMs;
    missing.delete(element.name);
  }
  if (missing.size > 0) return { what: 'fewer elements', isPart: true };
  return hasOtherTtls ? { what: 'other field TTLs', isPart: true } : undefined;
}

export function other(what: string): KeyDifference {
  return { what, isPart: false };
}
