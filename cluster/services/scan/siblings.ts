/** Recognizes the keys for which `GET key CONTEXT` returns several values. Pure. */
import { decodeObject, type ObjectBytes } from '../../versioning/codec.js';
import { foldSiblings } from '../../versioning/folded.js';
import { isLive } from '../../versioning/object.js';

/** Deletions and expired values do not count. Neither do counters and collections, which merge automatically. */
export function hasSiblings(object: ObjectBytes, nowMs: number): boolean {
  const live = foldSiblings(decodeObject(object).siblings, nowMs).filter((value) => isLive(value, nowMs));
  return live[0]?.kind === undefined && live.filter(({ kind }) => kind === undefined).length > 1;
}

/** Returns `ScanRow.version`: a text that is equal on replicas with the same writes, or '' if there are siblings. */
export function versionOf(object: ObjectBytes, nowMs: number): string {
  const { siblings } = decodeObject(object);
  if (siblings.length > 1 && hasSiblings(object, nowMs)) return '';
  return siblings.map(({ dot }) => `${dot.actor}:${dot.counter}`).join();
}
