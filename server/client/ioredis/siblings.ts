/**
 * Typed access to siblings for applications. See `server/docs/siblings.md`. This file imports nothing, so it works with
 * any client that has the interface of ioredis.
 */

export type Key = string | Buffer;
type Argument = string | Buffer | number;

/** The parts of ioredis's `Redis` and `Cluster` that the helper uses. */
export interface Client {
  readonly options: { readonly keyPrefix?: Key | undefined };
  call(command: string, ...args: Argument[]): Promise<unknown>;
  getBuffer(key: Key): Promise<unknown>;
  getBuiltinCommands(): string[];
}

export interface Versions<Value> {
  /** Records which values were read. It is valid on every node, for this key only. */
  readonly token: string;
  /** The concurrent values, newest first. Empty if the key does not exist. */
  readonly values: Value[];
}

export interface WriteOptions {
  /** A new TTL in milliseconds, or null for none. By default, the key keeps its TTL. */
  readonly ttlMs?: number | null | undefined;
}

/** Errors from the server, such as `WRONGTYPE`, `BADCONTEXT` and `INDOUBT`, reject the promises unchanged. */
export interface Siblings<Value> {
  /** Reads all concurrent values of a key. */
  read(key: Key): Promise<Versions<Value>>;
  /** Replaces the values that `token` covers, and returns the token for a further write. */
  write(key: Key, value: Value, token: string, options?: WriteOptions): Promise<string>;
  /** Deletes the values that `token` covers, and returns whether any of them still existed. */
  delete(key: Key, token: string): Promise<boolean>;
  /**
   * Replaces a key's values with `change(merge(values))`, keeps its TTL, and returns what was written. A concurrent
   * write survives as a sibling. Strict keys have no siblings, so there a conflict runs both functions again.
   *
   * @param merge receives the values newest first: none for a missing key, and possibly the same value twice
   * @param change returns the new value, or null to delete the values that were read
   */
  update<Merged, Result extends Value | null>(
    key: Key,
    merge: (values: Value[]) => Merged | Promise<Merged>,
    change: (merged: Merged) => Result | Promise<Result>,
    options?: WriteOptions,
  ): Promise<Result>;
}

/** Accesses siblings as UTF-8 strings. */
export function siblings(client: Client): Siblings<string> {
  return siblingsAs(client, (bytes) => bytes.toString());
}

/** Accesses siblings as Buffers. */
export function bufferSiblings(client: Client): Siblings<Buffer> {
  // Copies, because callers may modify a value in place while `update` needs the original for its comparison.
  return siblingsAs<Buffer>(client, (bytes) => Buffer.from(bytes));
}

const STRICT_ATTEMPTS_MAX = 100;
const BACKOFF_MS_MAX = 250;
const KEEP_TTL: readonly Argument[] = ['KEEPTTL'];

/** The reply to `GET key CONTEXT WITHMETA`. */
interface Snapshot extends Versions<Buffer> {
  /** Unix time in ms at which the newest value expires, or 0. */
  readonly expiryMs: number;
  readonly isStrict: boolean;
}

function siblingsAs<Value extends string | Buffer>(client: Client, decode: (bytes: Buffer) => Value): Siblings<Value> {
  return {
    async read(key) {
      const { token, values } = await get(client, key);
      return { token, values: values.map(decode) };
    },
    async write(key, value, token, options) {
      checkBytes('the key', key);
      checkBytes('the value', value);
      return String(await client.call('set', key, value, 'CONTEXT', token, ...ttlArguments(options)));
    },
    delete: (key, token) => delex(client, key, 'CONTEXT', token),
    async update(key, merge, change, options) {
      const ttl = ttlArguments(options);
      for (let attempt = 1; attempt <= STRICT_ATTEMPTS_MAX; attempt++) {
        const seen = await get(client, key, 'WITHMETA');
        const value = await change(await merge(seen.values.map(decode)));
        if (value !== null) checkBytes('the result of change(), unless it is null,', value);
        if (!seen.isStrict) {
          await supersede(client, key, seen, value, ttl);
          return value;
        }
        if (await compareAndSet(client, key, seen, value, ttl)) return value;
        await new Promise((resolve) => setTimeout(resolve, Math.random() * Math.min(2 ** attempt, BACKOFF_MS_MAX)));
      }
      throw new Error(`TRYAGAIN other clients changed the strict key during all ${STRICT_ATTEMPTS_MAX} attempts`);
    },
  };
}

/** Replaces or deletes the values that were read, and leaves concurrent ones as siblings. */
async function supersede(
  client: Client,
  key: Key,
  { token, expiryMs }: Snapshot,
  value: string | Buffer | null,
  ttl: readonly Argument[],
): Promise<void> {
  if (value === null) {
    await delex(client, key, 'CONTEXT', token);
    return;
  }
  const set = (...options: Argument[]): Promise<unknown> =>
    client.call('set', key, value, 'CONTEXT', token, ...options);
  if (ttl !== KEEP_TTL || expiryMs === 0) await set(...ttl);
  // KEEPTTL respects a concurrent EXPIRE, but would make a key permanent that has expired or been deleted since the
  // read.
  else if ((await set('KEEPTTL', 'XX')) === null) await set('PXAT', expiryMs);
}

/** Writes a strict key unless its value has changed since the read. Returns false if it has. */
async function compareAndSet(
  client: Client,
  key: Key,
  { values: [old] }: Snapshot,
  value: string | Buffer | null,
  ttl: readonly Argument[],
): Promise<boolean> {
  if (value === null) return old === undefined || delex(client, key, 'IFEQ', old);
  const condition = old === undefined ? ['NX'] : ['IFEQ', old];
  return (await client.call('set', key, value, ...condition, ...ttl)) !== null;
}

async function get(client: Client, key: Key, ...options: string[]): Promise<Snapshot> {
  checkBytes('the key', key);
  // Not `callBuffer`, which loses the command's name when auto-pipelining is on.
  const reply: unknown = await Reflect.apply(client.getBuffer, client, [key, 'CONTEXT', ...options]).catch(explain);
  const [token, values, expiryMs = 0, isStrict = 0]: unknown[] = Array.isArray(reply) ? reply : [];
  if (!Buffer.isBuffer(token) || !Array.isArray(values)) throw new Error('unexpected reply to GET key CONTEXT');
  // With the option `stringNumbers`, integers arrive as strings.
  return { token: token.toString(), values, expiryMs: Number(expiryMs), isStrict: Number(isStrict) === 1 };
}

function explain(error: Error): never {
  if (!error.message.startsWith('ERR wrong number of arguments')) throw error;
  throw new Error('cartwheel/ioredis needs a Cartwheel server of version 1.0.0 or later', { cause: error });
}

async function delex(client: Client, key: Key, ...condition: Argument[]): Promise<boolean> {
  checkBytes('the key', key);
  const { keyPrefix } = client.options;
  // ioredis prefixes only the keys of commands that it knows, and version 5 does not know DELEX.
  const needsPrefix = keyPrefix && !client.getBuiltinCommands().includes('delex');
  const name = needsPrefix ? Buffer.concat([Buffer.from(keyPrefix), Buffer.from(key)]) : key;
  return Number(await client.call('delex', name, ...condition)) === 1;
}

function ttlArguments({ ttlMs }: WriteOptions = {}): readonly Argument[] {
  if (ttlMs === undefined) return KEEP_TTL;
  if (ttlMs === null) return [];
  if (Number.isSafeInteger(ttlMs) && ttlMs > 0) return ['PX', ttlMs];
  throw new RangeError(`ttlMs must be a positive integer or null, not ${ttlMs}`);
}

/** ioredis would send undefined as an empty string, and an object as `[object Object]`. */
function checkBytes(name: string, value: unknown): void {
  if (typeof value === 'string' || Buffer.isBuffer(value)) return;
  throw new TypeError(`${name} must be a string or a Buffer, not ${value === null ? 'null' : typeof value}`);
}
