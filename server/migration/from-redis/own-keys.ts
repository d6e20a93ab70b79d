/**
 * Tracks, for `--merge`, the cluster's own keys, libraries and indexes: those that existed before the merge and that
 * the source has not overwritten. Replicated commands must not run on them, and a second full copy must not delete
 * them.
 *
 * The list is kept in memory, and in a file so that a restart can resume. Each line of the file is `+` (added) or `-`
 * (removed), followed by a key id in base64.
 */
import { randomBytes } from 'node:crypto';
import { appendFileSync, createReadStream, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { FatalFollowError } from './errors.js';
import { type DbKey, keyId } from './touched-keys.js';

const FILE_PREFIX = 'cartwheel-own-keys-';
const TOKEN_BYTES = 10;
/** The maximum size of a JavaScript `Set`. */
const KEYS_MAX = 2 ** 24 - 1;

export const UNKNOWN_OWN_KEYS =
  "the merge can't resume, because the list of the cluster's own keys is missing. Run REPLICAOF NO ONE and start again: " +
  'a new merge keeps every key that is here now, including those that the source has deleted meanwhile';

export class OwnKeys {
  /** Random suffix of the file name. */
  readonly token: string;
  readonly #path: string;
  readonly #ids = new Set<string>();
  /** False once a write to the file has failed. */
  #isSaved = true;

  private constructor(directory: string, token: string) {
    this.token = token;
    this.#path = join(directory, FILE_PREFIX + token);
  }

  /** Builds the list from `pages`. If the file can't be written, calls `warn` and keeps the list in memory only. */
  static async create(
    directory: string,
    pages: AsyncIterable<readonly DbKey[]>,
    warn: (message: string) => void,
  ): Promise<OwnKeys> {
    const own = new OwnKeys(directory, randomBytes(TOKEN_BYTES).toString('hex'));
    for await (const keys of pages) {
      if (own.#ids.size + keys.length > KEYS_MAX) throw new FatalFollowError(`a merge keeps at most ${KEYS_MAX} keys`);
      const ids = keys.map(keyId);
      for (const id of ids) own.#ids.add(id);
      try {
        own.#append('+', ids);
      } catch (error) {
        own.#isSaved = false;
        warn(`this merge will not be able to resume after a restart: ${String(error)}`);
        own.remove();
      }
    }
    return own;
  }

  /** Rejects with `FatalFollowError` if the file is missing. */
  static async load(directory: string, token: string): Promise<OwnKeys> {
    const own = new OwnKeys(directory, token);
    try {
      for await (const line of createInterface({ input: createReadStream(own.#path) })) {
        const id = Buffer.from(line.slice(1), 'base64').toString('latin1');
        if (line.startsWith('+')) own.#ids.add(id);
        else own.#ids.delete(id);
      }
    } catch (error) {
      throw new FatalFollowError(`${UNKNOWN_OWN_KEYS} (${String(error)})`);
    }
    return own;
  }

  has(key: DbKey): boolean {
    return this.#ids.has(keyId(key));
  }

  /** Removes keys that also exist at the source, which controls them from now on. Call before writing them. */
  release(keys: readonly DbKey[]): void {
    const ids = keys.map(keyId).filter((id) => this.#ids.has(id));
    try {
      if (ids.length > 0) this.#append('-', ids);
    } catch (error) {
      throw new FatalFollowError(`can't update the list of the cluster's own keys: ${String(error)}`);
    }
    for (const id of ids) this.#ids.delete(id);
  }

  /** Deletes the file, if its directory is usable. */
  remove(): void {
    try {
      rmSync(this.#path, { force: true });
    } catch (error) {
      if (this.#isSaved) throw error;
    }
  }

  #append(sign: '+' | '-', ids: readonly string[]): void {
    if (!this.#isSaved) return;
    const lines = ids.map((id) => `${sign}${Buffer.from(id, 'latin1').toString('base64')}\n`);
    appendFileSync(this.#path, lines.join(''), { mode: 0o600, flush: true });
  }
}

/** Deletes the lists that finished merges have left in a node's data directory. */
export function removeOwnKeyFiles(directory: string): void {
  for (const name of readdirSync(directory)) if (name.startsWith(FILE_PREFIX)) rmSync(join(directory, name));
}
