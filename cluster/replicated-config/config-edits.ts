/** Dates the entries of nodes' configuration files, and weighs them against replicated changes (README.md). Pure. */
import type { NodeId } from '../ring/ring.js';
import type { ConfigState, EntryVersion } from './config-state.js';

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
 * Dates the entries that `reread` has changed by the first of the `others` that had them, so that a late restart does not
 * undo commands. A date before the node's previous entry is ignored: returning to an earlier text is a new edit.
 */
export function backdate(
  before: ConfigState,
  read: ConfigState,
  others: readonly ConfigState[],
  node: NodeId,
): ConfigState {
  const isFirst = before.versions.size === 0;
  const dated = others.filter((other) => other.versions.size > 0);
  const versions = new Map(read.versions);
  for (const name of new Set([read, ...dated].flatMap((state) => [...state.versions.keys()]))) {
    const text = read.versions.get(name)?.text;
    const stamps = stampsOf(dated, name, text).filter(
      (stamp) => isFirst || (stamp > stampIn(before, name) && stamp < stampIn(read, name)),
    );
    if (stamps.length > 0) versions.set(name, { stamp: Math.min(...stamps), node, text });
  }
  return { flushedUpTo: 0, versions };
}

/** Returns the configuration after the entries in effect were written to it. That is no edit, so they keep their dates. */
export function rewrite(configured: ConfigState, texts: ConfigEntries, shared: ConfigState, node: NodeId): ConfigState {
  const versions = new Map<string, EntryVersion>();
  for (const name of new Set([...configured.versions.keys(), ...texts.keys()]))
    versions.set(name, { stamp: effectiveStamp(configured, shared, name), node, text: texts.get(name) });
  return { flushedUpTo: 0, versions };
}

/** Returns the edits that apply on this node, but are not in the replicated state. */
export function localEdits(configured: ConfigState, shared: ConfigState): [string, EntryVersion][] {
  return [...configured.versions].filter(
    ([name, { stamp, text }]) =>
      stamp > stampIn(shared, name) && !(shared.versions.has(name) && hasText(shared, name, text)),
  );
}

/** Returns the local edits that `majority` nodes have made since the entry's last replicated change. */
export function agreedEdits(
  configured: ConfigState,
  others: readonly ConfigState[],
  shared: ConfigState,
  majority: number,
): ConfigState {
  const versions = new Map<string, EntryVersion>();
  for (const [name, edit] of localEdits(configured, shared)) {
    const stamp = stampsOf([configured, ...others], name, edit.text).sort((a, b) => b - a)[majority - 1] ?? 0;
    if (stamp > stampIn(shared, name)) versions.set(name, { ...edit, stamp });
  }
  return { flushedUpTo: 0, versions };
}

export function effectiveStamp(configured: ConfigState, shared: ConfigState, name: string): number {
  return Math.max(stampIn(configured, name), stampIn(shared, name));
}

function stampsOf(states: readonly ConfigState[], name: string, text: Buffer | undefined): number[] {
  return states.filter((state) => hasText(state, name, text)).map((state) => stampIn(state, name));
}

function stampIn({ flushedUpTo, versions }: ConfigState, name: string): number {
  return versions.get(name)?.stamp ?? flushedUpTo;
}

function hasText({ versions }: ConfigState, name: string, text: Buffer | undefined): boolean {
  const own = versions.get(name)?.text;
  return own === undefined || text === undefined ? own === text : own.equals(text);
}
