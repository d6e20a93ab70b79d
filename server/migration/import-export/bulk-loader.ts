/**
 * Bulk-loads short strings into an initially empty database, many per request and without reading each key first. Costs
 * much less than one `RESTORE` per key.
 */

import type { NodeClient, NodeReply } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';
import type { FileKey } from '../../datatypes/rdb/file-parser.js';
import { RdbReader } from '../../datatypes/rdb/rdb-reader.js';
import { STRING_TYPE } from '../../datatypes/rdb/value-types.js';

/** Longer strings are rare and are restored individually. */
const VALUE_BYTES_MAX = 4096;
const KEYS_MAX = 300;
const NEVER = Buffer.from('0');

export class BulkLoader {
  /** Whether `checkEmpty` has resolved. */
  hasChecked = false;
  /** Whether the node reported keys in the database. */
  hadKeys = false;
  readonly #client: NodeClient;
  #checking: Promise<void> | undefined;
  #token: Buffer | undefined;
  #keys: FileKey[] = [];

  constructor(client: NodeClient) {
    this.#client = client;
  }

  /** Discards the result of the emptiness check, e.g. when another database is selected. */
  reset(): void {
    this.hasChecked = false;
    this.#checking = undefined;
    this.#token = undefined;
  }

  /** Checks once whether the database is empty. Bulk loading stays off if it is not, or if the check fails. */
  checkEmpty(): Promise<void> {
    this.#checking ??= withRetries(() => this.#client.call('DYNAMO', 'EMPTY')).then((token) => {
      this.hasChecked = true;
      this.hadKeys = token === null;
      if (Buffer.isBuffer(token)) this.#token = token;
    });
    return this.#checking;
  }

  accepts({ type, value, siblings }: FileKey): boolean {
    const isShort = type === STRING_TYPE && value.length <= VALUE_BYTES_MAX;
    return this.#token !== undefined && isShort && siblings === undefined;
  }

  /** Adds a key to the batch. Returns whether the batch is full. */
  add(key: FileKey): boolean {
    return this.#keys.push(key) >= KEYS_MAX;
  }

  takeBatch(): readonly FileKey[] {
    const keys = this.#keys;
    this.#keys = [];
    return keys;
  }

  /**
   * Resolves to the number of keys that already existed and were left unchanged. After an error, any of the keys may or
   * may not have been written.
   */
  write(keys: readonly FileKey[]): Promise<NodeReply> {
    const words: (Buffer | string)[] = [];
    for (const { name, value, expiryMs } of keys)
      words.push(name, new RdbReader(value).string(), expiryMs === 0 ? NEVER : `${expiryMs}`);
    return this.#client.call('DYNAMO', 'FILL', this.#token ?? '', ...words);
  }
}
