/**
 * HOT PATH. The keys of an index on this replica, with the versions by which replicas compare them. Each shard is a
 * trie of key hashes, whose branches keep their digests. No operation therefore visits more keys than it returns, or
 * than one leaf has, even if a hash tag puts all keys into one shard.
 */

import { LEAF_KEYS_MAX } from '../limits.js';
import { hashOfKey, mixed } from './hashing.js';

const BITS_PER_LEVEL = 4;
export const FANOUT = 2 ** BITS_PER_LEVEL;
export const DEPTH_MAX = 7;

/** The keys of a shard whose hashes begin with the `depth` hexadecimal digits of `prefix`. */
export interface Range {
  readonly shard: number;
  readonly depth: number;
  readonly prefix: number;
}

export interface Digest {
  readonly count: number;
  /** Unsigned, 32 bits. */
  readonly sum: number;
}

/** An `invisible` key has a value of the index's type that readers do not see, but that a merge may reveal. */
export type EntryState = 'document' | 'failure' | 'invisible';

export interface VersionEntry {
  readonly key: string;
  /** Unsigned, 32 bits. It covers more than `StoredDocument.version` does. */
  readonly version: number;
  readonly state: EntryState;
}

/** Its hashes are signed, so that V8 stores them inline. Only the table changes `version` and `state`. */
export class KeyEntry {
  version = 0;
  state: EntryState = 'invisible';
  /** The `StoredDocument.version` that was indexed. */
  documentVersion = 0;
  /** The epoch of its partition in which it was last read (`index-feed.ts`). */
  epoch = 0;
  /** Its position in the `DeadlineHeap`, or -1. */
  heapIndex = -1;

  constructor(
    readonly key: string,
    readonly shard: number,
    readonly hash: number,
  ) {}
}

class Branch {
  count = 0;
  sum = 0;
  /** Empty unless it is a leaf. */
  entries = new Map<string, KeyEntry>();
  children: readonly Branch[] | undefined;
}

class Root extends Branch {
  documents = 0;
  failures = 0;
}

const EMPTY = new Root();

export function wholeShard(shard: number): Range {
  return { shard, depth: 0, prefix: 0 };
}

/** The depth of the range must be below `DEPTH_MAX`. */
export function partsOf({ shard, depth, prefix }: Range): Range[] {
  return Array.from({ length: FANOUT }, (_, digit) => ({ shard, depth: depth + 1, prefix: prefix * FANOUT + digit }));
}

/** Validates a range of unsigned integers. */
export function isRange({ shard, depth, prefix }: Range, shardCount: number): boolean {
  return shard < shardCount && depth <= DEPTH_MAX && prefix < FANOUT ** depth;
}

export class VersionTable {
  /** The totals of all shards. */
  size = 0;
  keyBytes = 0;
  documents = 0;
  failures = 0;
  readonly #roots: (Root | undefined)[];

  constructor(shardCount: number) {
    this.#roots = new Array<Root | undefined>(shardCount).fill(undefined);
  }

  find(shard: number, key: string): KeyEntry | undefined {
    const root = this.#roots[shard] ?? EMPTY;
    return (root.children === undefined ? root : leafOf(root, hashOfKey(key))).entries.get(key);
  }

  /** Adds an invisible entry for a key that has none. */
  add(shard: number, key: string): KeyEntry {
    const entry = new KeyEntry(key, shard, hashOfKey(key));
    this.#roots[shard] ??= new Root();
    insert(this.#roots[shard], 0, entry);
    this.size++;
    this.keyBytes += key.length;
    return entry;
  }

  update(entry: KeyEntry, version: number, state: EntryState): void {
    const root = this.#rootOf(entry);
    const change = termOf(entry) ^ mixed(entry.hash, version);
    for (let branch: Branch | undefined = root, depth = 0; branch !== undefined; depth++) {
      branch.sum ^= change;
      branch = branch.children?.[digitOf(entry.hash, depth)];
    }
    entry.version = version;
    if (state === entry.state) return;
    this.#count(root, entry.state, -1);
    this.#count(root, state, 1);
    entry.state = state;
  }

  remove(entry: KeyEntry): void {
    const root = this.#rootOf(entry);
    this.#count(root, entry.state, -1);
    for (let branch: Branch | undefined = root, depth = 0; branch !== undefined; depth++) {
      branch.sum ^= termOf(entry);
      if (--branch.count === 0) branch.children = undefined;
      branch.entries.delete(entry.key);
      branch = branch.children?.[digitOf(entry.hash, depth)];
    }
    this.size--;
    this.keyBytes -= entry.key.length;
  }

  digest(range: Range): Digest {
    const { branch, isWhole } = this.#covering(range);
    return isWhole ? { count: branch.count, sum: branch.sum >>> 0 } : digestOf(this.each(range));
  }

  /** The digests of `partsOf(range)`. */
  split(range: Range): Digest[] {
    const { children } = this.#covering(range).branch;
    if (children !== undefined) return children.map(({ count, sum }) => ({ count, sum: sum >>> 0 }));
    const parts = Array.from({ length: FANOUT }, (): KeyEntry[] => []);
    for (const entry of this.each(range)) parts[digitOf(entry.hash, range.depth)].push(entry);
    return parts.map(digestOf);
  }

  /** In no particular order. */
  entries(range: Range): VersionEntry[] {
    return Array.from(this.each(range), ({ key, version, state }) => ({ key, version: version >>> 0, state }));
  }

  /** Entries may be removed during the iteration, but not added. */
  *each(range: Range): Generator<KeyEntry, void> {
    const { branch, isWhole } = this.#covering(range);
    const shift = 32 - BITS_PER_LEVEL * range.depth;
    for (const leaf of leavesOf(branch))
      for (const entry of leaf.entries.values()) if (isWhole || entry.hash >>> shift === range.prefix) yield entry;
  }

  /** Counts the keys of the shards that are marked with 1, except the `excluded` ones. */
  count(
    { shards, excluded }: { readonly shards: Uint8Array; readonly excluded: ReadonlySet<string> },
    shardOfKey: (key: string) => number,
  ): { documents: number; failures: number } {
    let [documents, failures] = [0, 0];
    for (const [shard, root] of this.#roots.entries()) {
      if (root === undefined || shards[shard] !== 1) continue;
      documents += root.documents;
      failures += root.failures;
    }
    for (const key of excluded) {
      const shard = shardOfKey(key);
      const state = shards[shard] === 1 ? this.find(shard, key)?.state : undefined;
      documents -= Number(state === 'document');
      failures -= Number(state === 'failure');
    }
    return { documents, failures };
  }

  #rootOf({ shard }: KeyEntry): Root {
    const root = this.#roots[shard];
    if (root === undefined) throw new Error('the entry is not in the table');
    return root;
  }

  #count(root: Root, state: EntryState, change: 1 | -1): void {
    if (state === 'document') {
      root.documents += change;
      this.documents += change;
    } else if (state === 'failure') {
      root.failures += change;
      this.failures += change;
    }
  }

  /** The branch of the range, or else the leaf that contains it. */
  #covering({ shard, depth, prefix }: Range): { branch: Branch; isWhole: boolean } {
    let branch: Branch = this.#roots[shard] ?? EMPTY;
    for (let left = depth; left > 0; left--) {
      if (branch.children === undefined) return { branch, isWhole: false };
      branch = branch.children[(prefix >>> (BITS_PER_LEVEL * (left - 1))) % FANOUT];
    }
    return { branch, isWhole: true };
  }
}

function insert(branch: Branch, depth: number, entry: KeyEntry): void {
  branch.count++;
  branch.sum ^= termOf(entry);
  if (branch.children !== undefined) {
    insert(branch.children[digitOf(entry.hash, depth)], depth + 1, entry);
    return;
  }
  branch.entries.set(entry.key, entry);
  if (branch.count <= LEAF_KEYS_MAX || depth === DEPTH_MAX) return;
  const children = Array.from({ length: FANOUT }, () => new Branch());
  for (const moved of branch.entries.values()) insert(children[digitOf(moved.hash, depth)], depth + 1, moved);
  branch.entries = new Map();
  branch.children = children;
}

function leafOf(root: Branch, hash: number): Branch {
  let branch = root;
  for (let depth = 0; branch.children !== undefined; depth++) branch = branch.children[digitOf(hash, depth)];
  return branch;
}

function* leavesOf(branch: Branch): Generator<Branch, void> {
  if (branch.children === undefined) yield branch;
  else for (const child of branch.children) yield* leavesOf(child);
}

function digitOf(hash: number, depth: number): number {
  return (hash >>> (32 - BITS_PER_LEVEL * (depth + 1))) & (FANOUT - 1);
}

function termOf({ hash, version }: KeyEntry): number {
  return mixed(hash, version);
}

function digestOf(entries: Iterable<KeyEntry>): Digest {
  let [count, sum] = [0, 0];
  for (const entry of entries) {
    count++;
    sum ^= termOf(entry);
  }
  return { count, sum: sum >>> 0 };
}
