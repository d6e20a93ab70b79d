/**
 * HOT PATH. A large hash without any indexed field is a document as long as it has another one. Its version covers the
 * first visible field, on which equal replicas agree. This class remembers where to look for that field.
 */

export class FirstFields {
  /** By key: no field before this name is visible. */
  readonly #bounds = new Map<string, string>();
  /** By key, during a scan: the first name that was written meanwhile. */
  readonly #written = new Map<string, string | undefined>();

  get isEmpty(): boolean {
    return this.#bounds.size === 0 && this.#written.size === 0;
  }

  boundOf(key: string): string | undefined {
    return this.#bounds.get(key);
  }

  noteWrite(key: string, name: string): void {
    if (name < (this.#bounds.get(key) ?? name)) this.#bounds.set(key, name);
    if (this.#written.has(key)) this.#written.set(key, firstOf(name, this.#written.get(key)));
  }

  /** `scan` resolves to the first visible field from a name on. Resolves to false if the key has none. */
  async advance(key: string, scan: (from: string) => Promise<string | undefined>): Promise<boolean> {
    const bound = this.#bounds.get(key) ?? '';
    this.#written.set(key, undefined);
    try {
      // Earlier fields reappear without a write if the clock goes back.
      const found = (await scan(bound)) ?? (bound === '' ? undefined : await scan(''));
      if (found === undefined) this.#bounds.delete(key);
      else this.#bounds.set(key, firstOf(found, this.#written.get(key)));
      return found !== undefined;
    } finally {
      this.#written.delete(key);
    }
  }

  forget(key: string): void {
    if (this.#bounds.size > 0) this.#bounds.delete(key);
  }
}

function firstOf(name: string, other: string | undefined): string {
  return other !== undefined && other < name ? other : name;
}
