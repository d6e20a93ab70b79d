/**
 * Texts with names that all nodes share: libraries of functions, and users. Pure. Of all changes and deletions of a text the
 * latest counts, and a flush deletes whatever is older. So it does not matter who hears what from whom, how often and in which order.
 */
import type { NodeId } from '../ring/ring.js';
import { DELETIONS_MAX } from './limits.js';

/** One change or deletion of a text. */
export interface TextVersion {
  /** Its hybrid time. Of two with the same one, that of the higher node id counts as later. */
  readonly stamp: number;
  readonly node: NodeId;
  /** Undefined: it was deleted. Never changed, only replaced. */
  readonly text: Buffer | undefined;
}

/** What a node knows, or a part of it. */
export interface TextState {
  /** What is not later than this is deleted. 0: there was no flush. */
  readonly flushedUpTo: number;
  readonly versions: ReadonlyMap<string, TextVersion>;
}

export const NO_TEXTS: TextState = { flushedUpTo: 0, versions: new Map() };

/** When a text was changed, without the text. */
export type VersionStamp = Pick<TextVersion, 'stamp' | 'node'>;

/** Joins two states. Commutative, associative, idempotent. Returns `a` itself if `b` has nothing new. */
export function joinTexts(a: TextState, b: TextState): TextState {
  const flushedUpTo = Math.max(a.flushedUpTo, b.flushedUpTo);
  const versions = new Map([...a.versions, ...newerIn(b.versions, a.versions)]);
  for (const [name, { stamp }] of versions) if (stamp <= flushedUpTo) versions.delete(name);
  for (const name of forgotten(versions)) versions.delete(name);
  const isNew = [...versions].some(([name, version]) => version !== a.versions.get(name));
  return isNew || flushedUpTo > a.flushedUpTo ? { flushedUpTo, versions } : a;
}

/** What is in `versions` and not, or only an older one, in `known`. */
export function newerIn<T extends VersionStamp>(
  versions: ReadonlyMap<string, T>,
  known: ReadonlyMap<string, VersionStamp>,
): [string, T][] {
  return [...versions].filter(([name, version]) => {
    const other = known.get(name);
    return other === undefined || compare(version, other) > 0;
  });
}

/** The bytes of all texts that are there, and of their names. */
export function textBytes({ versions }: TextState): number {
  let bytes = 0;
  for (const [name, { text }] of versions) if (text !== undefined) bytes += name.length + text.length;
  return bytes;
}

/** The highest hybrid time in the state. */
export function latestStamp({ flushedUpTo, versions }: TextState): number {
  let latest = flushedUpTo;
  for (const { stamp } of versions.values()) latest = Math.max(latest, stamp);
  return latest;
}

/** The names of the oldest deletions beyond `DELETIONS_MAX`. */
function forgotten(versions: ReadonlyMap<string, TextVersion>): string[] {
  const deleted = [...versions].filter(([, { text }]) => text === undefined);
  if (deleted.length <= DELETIONS_MAX) return [];
  return deleted
    .sort(([, one], [, other]) => compare(other, one))
    .slice(DELETIONS_MAX)
    .map(([name]) => name);
}

/** Positive if `a` is the later one. */
function compare(a: VersionStamp, b: VersionStamp): number {
  if (a.stamp !== b.stamp) return a.stamp - b.stamp;
  if (a.node !== b.node) return a.node < b.node ? -1 : 1;
  return 0;
}
