/**
 * HOT PATH. Where a row is: whatever is stored, sent, hinted or compared has an address. It is made once, where a
 * request begins or where bytes are read, and handed on as it is.
 *
 * A string is one row. So is the head of a large collection, whose elements have a row each:
 *
 * ```
 *            db                                    key
 *   owner    stored database, 0 to 127             the client's key
 *   element  that of its owner + 128               length of the owner's key u24 | the owner's key | the element's name
 * ```
 *
 * An element lies in the partition and the keyspace of its owner. So the elements of an owner follow each other in the
 * order of a partition's rows, by their names.
 */
import { hashOfShort, isTextOf, textOf } from '../bytes/short-bytes.js';
import { type Partition, partitionOf, slotOf } from './slots.js';

/** Stored databases: `db` of an owner is below that. */
export const DB_COUNT = 128;
const OWNER_LENGTH_BYTES = 3;
const USUAL_BYTES_MAX = 128;
const USUAL_COUNT = 1024;
/** See `Address.ofUsual`. By a hash of the key. */
const usual = new Array<Address | undefined>(USUAL_COUNT).fill(undefined);
let usualPartitionCount = 0;
/** Starts every name that is not just the key. */
const ESCAPE = '\0';

export class Address {
  readonly partition: Partition;
  /** The stored database, or the elements of one. */
  readonly db: number;
  /** Binary string. */
  readonly key: string;
  #name: string | undefined;
  /** For `ObjectCache`: the result of its last lookup, and the stamp of the cache for which that holds. */
  entryId = 0;
  entryHash = 0;
  cacheStamp = 0;

  constructor(partition: Partition, db: number, key: string) {
    this.partition = partition;
    this.db = db;
    this.key = key;
  }

  /** The address of a key that came as bytes. */
  static of(db: number, key: Buffer, partitionCount: number): Address {
    return new Address(partitionOf(slotOf(key), partitionCount), db, textOf(key));
  }

  /** The same, for keys that come again and again, as those of scripts do. They share one object, so each is hashed only once. */
  static ofUsual(db: number, key: Buffer, partitionCount: number): Address {
    if (key.length > USUAL_BYTES_MAX) return Address.of(db, key, partitionCount);
    if (partitionCount !== usualPartitionCount) usual.fill(undefined);
    usualPartitionCount = partitionCount;
    const index = hashOfShort(key, 0, key.length) & (USUAL_COUNT - 1);
    const known = usual[index];
    if (known !== undefined && known.db === db && isTextOf(known.key, key, 0, key.length)) return known;
    usual[index] = Address.of(db, key, partitionCount);
    return usual[index];
  }

  /** The same key in another database. */
  in(db: number): Address {
    return db === this.db ? this : new Address(this.partition, db, this.key);
  }

  /** The address of an element of the collection that has its head here. `name`: a binary string. */
  element(name: string): Address {
    return new Address(this.partition, elementsOf(this.db), elementKey(this.key, name));
  }

  /** Where the collection of this element has its head. Any other row is its own owner. */
  get owner(): Address {
    if (!isElement(this)) return this;
    const { db, key } = ownerOf(this);
    return new Address(this.partition, db, key);
  }

  /** A place behind all elements of the collection that has its head here, and before those of any other. */
  behindElements(): Address {
    const { db, key } = this.element('');
    let end = key.length;
    while (key.charCodeAt(end - 1) === 0xff) end--;
    const next = key.slice(0, end - 1) + String.fromCharCode(key.charCodeAt(end - 1) + 1);
    return new Address(this.partition, db, next);
  }

  /** A text that no other address has, for maps and sets. */
  get name(): string {
    this.#name ??= addressName(this.db, this.key);
    return this.#name;
  }
}

/** `Address.name`. In database 0 it is nearly always the key itself, which saves building and hashing a second string. */
export function addressName(db: number, key: string): string {
  return db === 0 && key !== '' && key[0] !== ESCAPE ? key : ESCAPE + String.fromCharCode(db) + key;
}

export function parseAddressName(name: string): KeyMark {
  return name[0] === ESCAPE ? { db: name.charCodeAt(1), key: name.slice(2) } : { db: 0, key: name };
}

/** Stands where a request is for no row, or none has come yet. */
export const NO_ADDRESS = new Address(0 as Partition, 0, '');

/** A place in the order of the rows of a partition. */
export type KeyMark = Pick<Address, 'db' | 'key'>;

/** A place in the order of all rows: by partition first. */
export type RowMark = KeyMark & Pick<Address, 'partition'>;

/** Negative if a comes first. This is the order of storage keys: by database, then by key. */
export function compareMarks(a: KeyMark, b: KeyMark): number {
  return a.db - b.db || (a.key < b.key ? -1 : a.key > b.key ? 1 : 0);
}

/** `db` of the elements of a stored database. */
export function elementsOf(db: number): number {
  return db + DB_COUNT;
}

export function isElement({ db }: Pick<Address, 'db'>): boolean {
  return db >= DB_COUNT;
}

/** The client's key to which the row belongs. */
export function ownerKey({ db, key }: KeyMark): string {
  return db < DB_COUNT ? key : key.slice(OWNER_LENGTH_BYTES, nameAt(key));
}

/** Where the collection of an element has its head. */
export function ownerOf(element: KeyMark): KeyMark {
  return { db: element.db - DB_COUNT, key: ownerKey(element) };
}

/** As `ownerOf`, and a comparison, without making a string. */
export function isElementOf({ db, key }: KeyMark, owner: KeyMark): boolean {
  const { length } = owner.key;
  if (db !== elementsOf(owner.db) || nameAt(key) !== OWNER_LENGTH_BYTES + length) return false;
  for (let at = 0; at < length; at++)
    if (key.charCodeAt(OWNER_LENGTH_BYTES + at) !== owner.key.charCodeAt(at)) return false;
  return true;
}

/** The name of an element. */
export function elementName({ key }: KeyMark): string {
  return key.slice(nameAt(key));
}

function elementKey(owner: string, name: string): string {
  const { length } = owner;
  return String.fromCharCode(length >>> 16, (length >>> 8) & 0xff, length & 0xff) + owner + name;
}

/** Where the name starts in the key of an element. */
export function nameAt(key: string): number {
  return OWNER_LENGTH_BYTES + ((key.charCodeAt(0) << 16) | (key.charCodeAt(1) << 8) | key.charCodeAt(2));
}
