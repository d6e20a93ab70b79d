/**
 * The state of replicated configuration: a last-write-wins map of named entries, in which a flush deletes all older
 * ones. Updates can be merged in any order, any number of times. Pure.
 */
import type { NodeId } from '../ring/ring.js';
import { DELETIONS_MAX } from './limits.js';

/** One update or deletion of an entry. */
export interface EntryVersion {
  /** Hybrid timestamp. The higher node id wins a tie. */
  readonly stamp: number;
  readonly node: NodeId;
  /** The value, or undefined for a deletion. The buffer is never mutated. */
  readonly text: Buffer | undefined;
}

/** A node's full state, or a delta. */
export interface ConfigState {
  /** Entries stamped at or before this time are deleted. 0 if never flushed. */
  readonly flushedUpTo: number;
  readonly versions: ReadonlyMap<string, EntryVersion>;
}

export const EMPTY_CONFIG: ConfigState = { flushedUpTo: 0, versions: new Map() };

/** An entry's version without its value. */
export type VersionStamp = Pick<EntryVersion, 'stamp' | 'node'>;

/** Joins two states. Commutative, associative, idempotent. Returns `a` itself if `b` has nothing new. */
export function joinConfig(a: ConfigState, b: ConfigState, deletionsMax = DELETIONS_MAX): ConfigState {
  const flushedUpTo = Math.max(a.flushedUpTo, b.flushedUpTo);
  const versions = new Map([...a.versions, ...newerIn(b.versions, a.versions)]);
  for (const [name, { stamp }] of versions) if (stamp <= flushedUpTo) versions.delete(name);
  for (const name of excessDeletions(versions, deletionsMax)) versions.delete(name);
  const isNew = [...versions].some(([name, version]) => version !== a.versions.get(name));
  return isNew || flushedUpTo > a.flushedUpTo ? { flushedUpTo, versions } : a;
}

/** Returns the entries of `versions` that are missing or older in `known`. */
export function newerIn<T extends VersionStamp>(
  versions: ReadonlyMap<string, T>,
  known: ReadonlyMap<string, VersionStamp>,
): [string, T][] {
  return [...versions].filter(([name, version]) => {
    const other = known.get(name);
    return other === undefined || compare(version, other) > 0;
  });
}

/** When the entry was last changed or flushed, or 0. */
export function stampIn({ flushedUpTo, versions }: ConfigState, name: string): number {
  return versions.get(name)?.stamp ?? flushedUpTo;
}

export function hasText({ versions }: ConfigState, name: string, text: Buffer | undefined): boolean {
  const own = versions.get(name)?.text;
  return own === undefined || text === undefined ? own === text : own.equals(text);
}

/** The total size of all live entries, including their names. */
export function configBytes({ versions }: ConfigState): number {
  let bytes = 0;
  for (const [name, { text }] of versions) if (text !== undefined) bytes += name.length + text.length;
  return bytes;
}

/** The highest hybrid time in the state. */
export function latestStamp({ flushedUpTo, versions }: ConfigState): number {
  let latest = flushedUpTo;
  for (const { stamp } of versions.values()) latest = Math.max(latest, stamp);
  return latest;
}

/** The names of the oldest deletions beyond `deletionsMax`. */
function excessDeletions(versions: ReadonlyMap<string, EntryVersion>, deletionsMax: number): string[] {
  const deleted = [...versions].filter(([, { text }]) => text === undefined);
  if (deleted.length <= deletionsMax) return [];
  return deleted
    .sort(([, one], [, other]) => compare(other, one))
    .slice(deletionsMax)
    .map(([name]) => name);
}

/** Positive if `a` is the later one. */
function compare(a: VersionStamp, b: VersionStamp): number {
  if (a.stamp !== b.stamp) return a.stamp - b.stamp;
  if (a.node !== b.node) return a.node < b.node ? -1 : 1;
  return 0;
}
