/**
 * Finds the prefixes of programs with undeclared keys, most of which use one and the same key. That key serializes
 * them anyway, so a single leader for the prefix costs no parallelism. Pure.
 */
import { claimablePrefix, SEPARATOR } from './claims.js';
import { CLAIM } from './limits.js';

export class RecurringKeys {
  /** By key: how many programs have used it, and the prefix of all their keys. */
  readonly #keys = new Map<string, { readonly programs: number; readonly prefix: string }>();
  /** The number of programs by the prefix of their keys. */
  readonly #prefixes = new Map<string, number>();

  /** Counts a program, and returns a prefix if one is worth a claim. */
  add(named: readonly string[], used: readonly string[]): string | undefined {
    // A declared key such as `queue:mail` may only be the stem of the keys in use.
    const own = claimablePrefix([...used, ...named.map((key) => key + SEPARATOR)]);
    if (own === '' || own.length > CLAIM.keyBytesMax) return undefined;
    if (this.#keys.size >= CLAIM.countedMax || this.#prefixes.size >= CLAIM.countedMax) this.clear();
    const all = (this.#prefixes.get(own) ?? 0) + 1;
    this.#prefixes.set(own, all);
    let found: string | undefined;
    for (const key of new Set([...named.slice(0, 1), ...used.slice(0, CLAIM.recurringKeys)])) {
      if (key.length > CLAIM.keyBytesMax) continue;
      const known = this.#keys.get(key) ?? { programs: 0, prefix: own };
      const [programs, prefix] = [known.programs + 1, claimablePrefix([known.prefix, own])];
      this.#keys.set(key, { programs, prefix });
      if (programs >= CLAIM.programs && 2 * programs > all && prefix.length <= (found ?? own).length) found = prefix;
    }
    return found;
  }

  clear(): void {
    this.#keys.clear();
    this.#prefixes.clear();
  }
}
