/**
 * HOT PATH. An address identifies a row by partition, database and key. It is created once, when a request starts or
 * bytes are decoded, and then passed around.
 *
 * A string is one row. A large collection has a header row (the *owner*) and one row per element:
 *
 * ```
 *            db                                    key
 *   owner    stored database, 0 to 127             the client's key
 *   element  that of its owner + 128               length of the owner's key u24 | the owner's key | the element's name
 * ```
 *
 * Elements share their owner's partition and keyspace, so they are contiguous in storage order, sorted by name.
 */
import type { Partition } from './slots.js';

/** The number of stored databases. Higher `db` values denote element rows. */
export const DB_COUNT = 128;
const OWNER_LENGTH_BYTES = 3;
/** Prefix of every address name that includes a database number (see `addressName`). */
const ESCAPE = '\0';

export class Address {
  readonly partition: Partition;
  /** The stored database, plus `DB_COUNT` for an element row. */
  readonly db: number;
  /** Binary string. */
  readonly key: string;
  #name: string | undefined;
  /** The result of the last `ObjectCache` lookup, valid while `cacheStamp` matches the cache. */
  entryId = 0;
  entryHash = 0;
  cacheStamp = 0;

  constructor(partition: Partition, db: number, key: string) {
    this.partition = partition;
    this.db = db;
    this.key = key;
  }

  /** The same key in another database. */
  in(db: number): Address {
    return db === this.db ? this : new Address(this.partition, db, this.key);
  }

  /** The address of an element of this collection. `name` is a binary string. */
  element(name: string): Address {
    return new Address(this.partition, elementsOf(this.db), elementKey(this.key, name));
  }

  /** The address of this element's collection header. Any other row is its own owner. */
  get owner(): Address {
    if (!isElement(this)) return this;
    const { db, key } = ownerOf(this);
    return new Address(this.partition, db, key);
  }

  /** An exclusive upper bound for this collection's elements, which sorts before those of the next collection. */
  afterElements(): Address {
    const { db, key } = this.element('');
    let end = key.length;
    while (key.charCodeAt(end - 1) === 0xff) end--;
    const next = key.slice(0, end - 1) + String.fromCharCode(key.charCodeAt(end - 1) + 1);
    return new Address(this.partition, db, next);
  }

  /** A unique string for use as a map or set key. */
  get name(): string {
    this.#name ??= addressName(this.db, this.key);
    return this.#name;
  }
}

/**
 * `Address.name`. In database 0 it is nearly always the key itself, which saves building and hashing a second string.
 */
export function addressName(db: number, key: string): string {
  return db === 0 && key !== '' && key[0] !== ESCAPE ? key : ESCAPE + String.fromCharCode(db) + key;
}

export function parseAddressName(name: string): KeyCursor {
  return name[0] === ESCAPE ? { db: name.charCodeAt(1), key: name.slice(2) } : { db: 0, key: name };
}

/** A placeholder for a request that has no row, or none yet. */
export const NO_ADDRESS = new Address(0 as Partition, 0, '');

/** A position in the sort order of a partition's rows. */
export type KeyCursor = Pick<Address, 'db' | 'key'>;

/** A position in the sort order of all rows, by partition first. */
export type RowCursor = KeyCursor & Pick<Address, 'partition'>;

/** Negative if a comes first. This is the order of storage keys: by database, then by key. */
export function compareCursors(a: KeyCursor, b: KeyCursor): number {
  return a.db - b.db || (a.key < b.key ? -1 : a.key > b.key ? 1 : 0);
}

/** The `db` value for the element rows of a stored database. */
export function elementsOf(db: number): number {
  return db + DB_COUNT;
}

export function isElement({ db }: Pick<Address, 'db'>): boolean {
  return db >= DB_COUNT;
}

/** The client's key to which the row belongs. */
export function ownerKey({ db, key }: KeyCursor): string {
  return db < DB_COUNT ? key : key.slice(OWNER_LENGTH_BYTES, nameAt(key));
}

/** The database and key of an element's collection header. */
export function ownerOf(element: KeyCursor): KeyCursor {
  return { db: element.db - DB_COUNT, key: ownerKey(element) };
}

/** Whether the row is an element of `owner`. Does not allocate. */
export function isElementOf({ db, key }: KeyCursor, owner: KeyCursor): boolean {
  const { length } = owner.key;
  if (db !== elementsOf(owner.db) || nameAt(key) !== OWNER_LENGTH_BYTES + length) return false;
  for (let at = 0; at < length; at++)
    if (key.charCodeAt(OWNER_LENGTH_BYTES + at) !== owner.key.charCodeAt(at)) return false;
  return true;
}

export function elementName({ key }: KeyCursor): string {
  return key.slice(nameAt(key));
}

function elementKey(owner: string, name: string): string {
  const { length } = owner;
  return String.fromCharCode(length >>> 16, (length >>> 8) & 0xff, length & 0xff) + owner + name;
}

/** Returns the offset of the element name within an element row's key. */
export function nameAt(key: string): number {
  return OWNER_LENGTH_BYTES + ((key.charCodeAt(0) << 16) | (key.charCodeAt(1) << 8) | key.charCodeAt(2));
}
