/**
 * Writes the short strings of a file into a database that was empty at first: many in one request, without a look at each key. It costs a fifth
 * of one `RESTORE` for each.
 */

import type { NodeClient, NodeReply } from '../../client/node-client.js';
import { patiently } from '../../client/patience.js';
import type { FileKey } from '../../datatypes/rdb/file-parser.js';
import { RdbReader } from '../../datatypes/rdb/rdb-reader.js';
import { WRITTEN_TYPES } from '../../datatypes/rdb/value-types.js';

/** Longer strings are few, and go one by one. */
const VALUE_BYTES_MAX = 4096;
const KEYS_MAX = 300;
const NEVER = Buffer.from('0');

export class GapFiller {
  /** Whether `begun` has resolved. */
  hasLooked = false;
  /** Whether the node reported keys in the database. */
  hadKeys = false;
  readonly #client: NodeClient;
  #begun: Promise<void> | undefined;
  #token: Buffer | undefined;
  #keys: FileKey[] = [];

  constructor(client: NodeClient) {
    this.#client = client;
  }

  /** Another database is selected. */
  forget(): void {
    this.hasLooked = false;
    this.#begun = undefined;
    this.#token = undefined;
  }

  /** Looks once whether the database is empty. If not, or if the node does not tell, no key is taken. */
  begun(): Promise<void> {
    this.#begun ??= patiently(() => this.#client.ask('DYNAMO', 'EMPTY')).then((token) => {
      this.hasLooked = true;
      this.hadKeys = token === null;
      if (Buffer.isBuffer(token)) this.#token = token;
    });
    return this.#begun;
  }

  takes({ type, value, siblings }: FileKey): boolean {
    const isShort = type === WRITTEN_TYPES.string && value.length <= VALUE_BYTES_MAX;
    return this.#token !== undefined && isShort && siblings === undefined;
  }

  /** Returns whether there are enough to be written now. */
  add(key: FileKey): boolean {
    return this.#keys.push(key) >= KEYS_MAX;
  }

  rest(): readonly FileKey[] {
    const keys = this.#keys;
    this.#keys = [];
    return keys;
  }

  /** Resolves to how many were there and stay. An error: it is not known of any key whether it was written. */
  write(keys: readonly FileKey[]): Promise<NodeReply> {
    const words: (Buffer | string)[] = [];
    for (const { name, value, expiryMs } of keys)
      words.push(name, new RdbReader(value).string(), expiryMs === 0 ? NEVER : `${expiryMs}`);
    return this.#client.ask('DYNAMO', 'FILL', this.#token ?? '', ...words);
  }
}
