/** Dates the entries of nodes' configuration files, and weighs them against replicated changes (README.md). Pure. */
import type { NodeId } from '../ring/ring.js';
import { configuredNames, FACT } from './config-history.js';
import { type ConfigState, type EntryVersion, hasText, stampIn } from './config-state.js';

export type ConfigEntries = ReadonlyMap<string, Buffer>;

/**
 * Stamps the entries that differ from `stored` with `nowStamp`, or returns `stored` itself if none do. The first
 * configuration in a data directory gets stamp 0, so any replicated change overrides it.
 */
export function reread(
  stored: ConfigState,
  texts: ConfigEntries,
  nowStamp: number,
  node: NodeId,
  isSame?: (a: Buffer, b: Buffer) => boolean,
): ConfigState {
  const before = stored.versions;
  const versions = new Map<string, EntryVersion>();
  let isNew = before.size === 0;
  for (const name of new Set([...before.keys(), ...texts.keys()])) {
    const [old, text] = [before.get(name), texts.get(name)];
    const isEqual = hasText(stored, name, text);
    const isUnchanged = isEqual || (old?.text !== undefined && text !== undefined && isSame?.(old.text, text) === true);
    isNew ||= !isEqual;
    const stamp = before.size === 0 ? 0 : isUnchanged ? (old?.stamp ?? 0) : nowStamp;
    versions.set(name, { stamp, node, text });
  }
  return isNew ? { flushedUpTo: 0, versions } : stored;
}

/** Returns the newer version of each entry, omitting deleted ones. */
export function effectiveEntries(configured: ConfigState, shared: ConfigState): ConfigEntries {
  const texts = new Map<string, Buffer>();
  for (const name of new Set([...configured.versions.keys(), ...shared.versions.keys()])) {
    const own = configured.versions.get(name);
    const replicated = shared.versions.get(name);
    const replicatedAt = stampIn(shared, name);
    const isOwn = own !== undefined && (replicatedAt === 0 || own.stamp > replicatedAt);
    const text = isOwn ? own.text : replicated?.text;
    if (text !== undefined) texts.set(name, text);
  }
  return texts;
}

/**
 * An entry that `reread` has changed is no edit if the cluster confirmed it after the node's previous one: the node is
 * only catching up. Such an entry gets the cluster's date, so that a late restart does not undo commands.
 */
export function backdate(before: ConfigState, read: ConfigState, history: ConfigState): ConfigState {
  const versions = new Map(read.versions);
  for (const [name, entry] of read.versions) {
    const stamp = stampIn(history, FACT.confirmed(name, entry.text));
    const previous = stampIn(history, FACT.confirmed(name, before.versions.get(name)?.text));
    if (stamp > Math.max(previous, stampIn(before, name)) && stamp < entry.stamp)
      versions.set(name, { ...entry, stamp });
  }
  return { flushedUpTo: 0, versions };
}

/**
 * Records the changes in a running node's `file` that are already in effect. Returns `configured` itself if none are.
 */
export function follow(configured: ConfigState, file: ConfigEntries, shared: ConfigState, node: NodeId): ConfigState {
  const changes = new Map<string, EntryVersion>();
  for (const name of new Set([...configured.versions.keys(), ...file.keys()])) {
    const [text, stamp] = [file.get(name), stampIn(shared, name)];
    if (stamp > stampIn(configured, name) && hasText(shared, name, text) && !hasText(configured, name, text))
      changes.set(name, { stamp, node, text });
  }
  return changes.size === 0 ? configured : { flushedUpTo: 0, versions: new Map([...configured.versions, ...changes]) };
}

/**
 * Returns the configuration after the entries in effect were written to it. That is no edit, so they keep their dates.
 */
export function rewrite(configured: ConfigState, texts: ConfigEntries, shared: ConfigState, node: NodeId): ConfigState {
  const versions = new Map<string, EntryVersion>();
  for (const name of new Set([...configured.versions.keys(), ...texts.keys()]))
    versions.set(name, { stamp: effectiveStamp(configured, shared, name), node, text: texts.get(name) });
  return { flushedUpTo: 0, versions };
}

/** Returns the entries whose configured text, or removal, is not in effect. */
export function overridden(configured: ConfigState, shared: ConfigState, history: ConfigState): string[] {
  const effective = effectiveEntries(configured, shared);
  const names = new Set([...configured.versions.keys(), ...configuredNames(history)]);
  return [...names].filter((name) => !hasText(configured, name, effective.get(name)));
}

export function effectiveStamp(configured: ConfigState, shared: ConfigState, name: string): number {
  return Math.max(stampIn(configured, name), stampIn(shared, name));
}
