/**
 * Tracks refetched keys whose values are ahead of the replication stream, so that no command is applied to them twice.
 */
import { AHEAD_KEYS_MAX } from './limits.js';
import { type DbKey, keyId, keyOfId } from './touched-keys.js';

export class AheadKeys {
  /** For each key, the replication offset that its value reflects. */
  readonly #offsets = new Map<string, number>();
  #highest = 0;
  #unknownUntil: number;

  /** `unknownUntil`: an earlier run may have applied the commands up to this offset. */
  constructor(unknownUntil: number) {
    this.#unknownUntil = unknownUntil;
  }

  /** Any key, tracked or not, may already include the commands up to this offset. */
  get unknownUntil(): number {
    return this.#unknownUntil;
  }

  add(key: DbKey, offset: number): void {
    this.#offsets.set(keyId(key), offset);
    this.#highest = Math.max(this.#highest, offset);
  }

  /** Whether the key's value is known to include the commands up to `offset`. */
  includes(key: DbKey, offset: number): boolean {
    return this.#offsets.size > 0 && (this.#offsets.get(keyId(key)) ?? 0) >= offset;
  }

  /** Drops keys that the stream has reached. If too many remain, drops them all and raises `unknownUntil` instead. */
  advance(position: number): void {
    if (this.#offsets.size > 0 && position >= this.#highest) this.#offsets.clear();
    if (this.#offsets.size < AHEAD_KEYS_MAX) return;
    this.#dropReached(position);
    // Free at least half of the capacity, so that the scan is rare.
    if (this.#offsets.size < AHEAD_KEYS_MAX / 2) return;
    this.#unknownUntil = Math.max(this.#unknownUntil, this.#highest);
    this.#offsets.clear();
  }

  /** Removes and returns the keys in the chosen databases that were read at an offset after `position`. */
  take(position: number, isChosen: (db: number) => boolean): DbKey[] {
    this.#dropReached(position);
    const keys = [...this.#offsets.keys()].map(keyOfId).filter(({ db }) => isChosen(db));
    for (const key of keys) this.#offsets.delete(keyId(key));
    // After a failover, the new master's offsets may be lower.
    if (this.#offsets.size === 0) this.#highest = 0;
    return keys;
  }

  #dropReached(position: number): void {
    for (const [id, offset] of this.#offsets) if (offset <= position) this.#offsets.delete(id);
  }
}
