/**
 * Merges siblings as format 10 did. Used if no sibling has a history, so that an upgrade changes no value. Pure.
 *
 * This folder is needed as long as format 10 can be opened.
 */
import { COLLECTION, COUNTER, LARGE, SUMMED } from '../kinds.js';
import type { Sibling } from '../object.js';
import { foldCollections } from './collection-fold.js';
import { foldCounters } from './counter-fold.js';
import { foldHeaders } from './header-fold.js';

type Fold = (siblings: readonly Sibling[], others: readonly Sibling[], nowMs: number) => readonly Sibling[];

const FOLDS: readonly (readonly [kind: number, fold: Fold])[] = [
  [COUNTER, foldCounters],
  [COLLECTION, foldCollections],
  [LARGE, (siblings, others, nowMs) => foldHeaders(siblings, others, nowMs, COLLECTION)],
  [SUMMED, (siblings, others) => [...siblings, ...others]],
];

export function foldFormat10(siblings: readonly Sibling[], nowMs: number): readonly Sibling[] {
  let values: readonly Sibling[] = siblings.filter(({ kind }) => kind === undefined);
  for (const [code, fold] of FOLDS) {
    const ofKind = siblings.filter(({ kind }) => kind === code);
    if (ofKind.length > 0) values = fold(ofKind, values, nowMs);
  }
  return values;
}
