/** The keys of the source that the cluster did not accept. While there are any, the copy is incomplete. */

import { countText } from '../../monitoring/status/format.js';
import { shownName } from '../import-export/key-report.js';
import { FatalFollowError } from './errors.js';
import type { RefusedSummary } from './following.js';
import { type DbKey, FUNCTIONS, keyId, keyOfId } from './touched-keys.js';

const KEYS_MAX = 100_000;
/**
 * The progress report goes to every node every few seconds, so it lists few keys. If more were refused, a restart needs
 * a full copy.
 */
const REPORTED_KEYS_MAX = 20;
const REPORTED_ID_CHARS_MAX = 1024;
const FIRST_RETRY_MS = 5000;
const RETRY_MS_MAX = 600_000;

export class RefusedKeys {
  readonly #entries = new Map<string, { readonly reason: string }>();
  #retryAtMs = 0;
  #retryMs = FIRST_RETRY_MS;

  /** `note` holds the keys refused in an earlier run. They are retried immediately. */
  constructor(note?: RefusedSummary) {
    for (const [id, reason] of note?.keys ?? []) this.#entries.set(id, { reason });
  }

  get size(): number {
    return this.#entries.size;
  }

  get note(): RefusedSummary | undefined {
    if (this.size === 0) return undefined;
    const keys: [string, string][] = [];
    for (const [id, { reason }] of this.#entries) {
      if (id.length <= REPORTED_ID_CHARS_MAX && keys.push([id, reason]) === REPORTED_KEYS_MAX) break;
    }
    return { count: this.size, keys };
  }

  /** A one-line summary that names the first refused key, or undefined if there are none. */
  get summary(): string | undefined {
    const [first] = this.lines();
    return first && `keys refused: ${countText(this.size)}, such as ${first}`;
  }

  /** Yields one line per rejected key, with the reason. */
  *lines(): Generator<string, void> {
    for (const [id, { reason }] of this.#entries) yield refusalText(id, reason);
  }

  has(key: DbKey): boolean {
    return this.size > 0 && this.#entries.has(keyId(key));
  }

  /** Throws `FatalFollowError` if there are too many to track. */
  add(key: DbKey, reason: string): void {
    this.#entries.set(keyId(key), { reason });
    if (this.size > KEYS_MAX) throw new FatalFollowError(`too many ${this.summary}`);
  }

  /** Runs `write`, then removes those `keys` that it did not refuse again. Removes none if `write` rejects. */
  async rewrite(keys: readonly DbKey[], write: () => Promise<void>): Promise<void> {
    const before = keys.map(keyId).map((id) => [id, this.#entries.get(id)] as const);
    await write();
    for (const [id, entry] of before) if (this.#entries.get(id) === entry) this.#entries.delete(id);
  }

  /** The keys to retry now, with exponential backoff. */
  takeDue(nowMs: number): DbKey[] {
    if (this.size === 0) this.#retryMs = FIRST_RETRY_MS;
    else if (nowMs < this.#retryAtMs) return [];
    this.#retryAtMs = nowMs + this.#retryMs;
    this.#retryMs = Math.min(RETRY_MS_MAX, 2 * this.#retryMs);
    return [...this.#entries.keys()].map(keyOfId);
  }

  clear(): void {
    this.#entries.clear();
  }
}

/** A refused key and its reason, on one line. */
export function refusalText(id: string, reason: string): string {
  const { db, name } = keyOfId(id);
  return `${db === FUNCTIONS.db ? 'the function libraries' : `${shownName(name)} in database ${db}`}: ${reason}`;
}
