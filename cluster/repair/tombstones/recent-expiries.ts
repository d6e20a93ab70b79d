import { RECENT_FIELDS_MAX } from './limits.js';

/**
 * The hash fields that a replica has recently seen expire. A record can contain an expired field because its write was
 * slow, or because it was written or loaded again. Only the first needs an event.
 */
export class RecentExpiries {
  /** Their deadlines, in the order in which they were noticed. */
  readonly #fields = new Map<string, number>();
  #sinceMs: number;

  constructor(sinceMs: number) {
    this.#sinceMs = sinceMs;
  }

  /** Deadlines up to this time may have been noticed and forgotten. */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  has(hash: string, field: string, expiryMs: number): boolean {
    return this.#fields.size > 0 && this.#fields.has(nameOf(hash, field, expiryMs));
  }

  add(hash: string, field: string, expiryMs: number): void {
    this.#fields.set(nameOf(hash, field, expiryMs), expiryMs);
  }

  delete(hash: string, field: string, expiryMs: number): void {
    this.#fields.delete(nameOf(hash, field, expiryMs));
  }

  /** Forgets the deadlines up to `oldMs`, which no slow write can bring any more, and the oldest beyond the cap. */
  trim(oldMs: number): void {
    this.#sinceMs = Math.max(this.#sinceMs, oldMs);
    for (const [name, expiryMs] of this.#fields) {
      if (expiryMs > this.#sinceMs && this.#fields.size <= RECENT_FIELDS_MAX) return;
      this.#fields.delete(name);
      this.#sinceMs = Math.max(this.#sinceMs, expiryMs);
    }
  }
}

function nameOf(hash: string, field: string, expiryMs: number): string {
  return `${expiryMs} ${hash.length} ${hash}${field}`;
}
