/** Replication state that survives reconnects. Keys are identified by the strings that `keyOf` returns. */
export class CopyState {
  /** Number of keys written or deleted at the target. */
  copied = 0;
  /** Keys that the current full pass has found so far. */
  scanned = 0;
  /** Approximate number of keys in the cluster. */
  total = 0;
  /** Number of full key scans started. */
  passes = 0;
  /** Whether a full pass has completed since notifications were last lost. */
  isComplete = false;
  /** When a key was last copied, or a scan step or round completed (`performance.now()`). */
  progressMs = performance.now();
  /** Keys that could not be read or written, with the error. They are retried. */
  readonly refused = new Map<string, string>();
  /** Incompletely copied keys, each with a description of the missing data. */
  readonly inexact = new Map<string, string>();
  /** Keys with siblings. The target gets only the newest sibling. */
  readonly withSiblings = new Set<string>();
  /** With `--merge`: keys that only the target had, and that are kept. */
  readonly keptKeys = new Set<string>();
  /** With `--merge`: the function libraries that were copied, which are deleted when the cluster deletes them. */
  copiedLibraries: readonly string[] = [];
  /** The search indexes that the target may have got from this copy, with their definitions. */
  readonly copiedIndexes = new Map<string, string>();

  get differenceCount(): number {
    return this.refused.size + this.inexact.size;
  }

  /** One line for each key that differs at the target, with the reason. */
  *differences(): Generator<string, void> {
    for (const reasons of [this.refused, this.inexact]) {
      for (const [key, reason] of reasons) yield `${describeKey(key)}: ${reason}`;
    }
  }
}

/** Pseudo-key in `refused` for the function libraries. It cannot collide with a database number. */
export const LIBRARIES = '\uffff';
/** Pseudo-key for the list of search indexes, and the prefix of that for a single one. */
export const ALL_INDEXES = '\ufffe';

export function indexKey(name: string): string {
  return ALL_INDEXES + name;
}

export function isPseudoKey(key: string): boolean {
  return key >= ALL_INDEXES;
}

/** Builds a key ID: one character for the database number, followed by the latin1 `name`. */
export function keyOf(db: number, name: string): string {
  return String.fromCharCode(db) + name;
}

export function splitKey(key: string): { readonly db: number; readonly name: Buffer } {
  return { db: key.charCodeAt(0), name: Buffer.from(key.slice(1), 'latin1') };
}

export function describeKey(key: string): string {
  if (key === LIBRARIES) return 'function libraries';
  if (key === ALL_INDEXES) return 'search indexes';
  const { db, name } = splitKey(key);
  if (isPseudoKey(key)) return `search index ${JSON.stringify(name.toString())}`;
  return `db ${db} ${JSON.stringify(name.toString())}`;
}
