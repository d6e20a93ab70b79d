/**
 * Persists a node's cluster view in rows of the storage kind `membership`.
 *
 * ```
 *   key               value
 *   format            u16, u64   layout version of these rows; optionally, when the directory was empty, in ms
 *   folder            6 bytes    random data directory id; if peers know a different one, the node's disk was lost
 *   node              20 bytes   id of the node that owns the directory
 *   entering          u8 1       exists from adopting a log until this node's own `join` is in it
 *   e, dot (14)       an event, see `event.ts`
 *   h, node id (20)   an ownership record, see `ownership.ts`
 * ```
 *
 * The metadata row `neighbours` exists if the cluster was founded with that placement. Its u8 is 1 while the choice is
 * tentative, and 0 afterwards. Earlier releases would report it as damaged among the rows above.
 * The metadata row `lineage` has the cluster's lineage, see `lineage.ts`.
 */

import { pagesOf } from '../background/store-pages.js';
import { readU64, writeU64 } from '../bytes/words.js';
import type { Log } from '../ports/log.js';
import { type Store, StoreError, type StoreWrite } from '../ports/store.js';
import type { NodeId } from '../ring/ring.js';
import { kindRange, STORAGE_KIND, storageKey, storedKey } from '../storage/disk/layout.js';
import { readRow, writeRows } from '../storage/disk/store-calls.js';
import { DOT_BYTES, ID_BYTES, type MembershipEvent, readEvent, writeDot } from './event.js';
import type { FoundingScheme } from './founding-scheme.js';
import { LINEAGE_BYTES } from './lineage.js';
import { DIR_ID_BYTES, encodeOwnership, type Ownership, readOwnership } from './ownership.js';

const FORMAT = 1;
const FORMAT_BYTES = 2;
const DATED_FORMAT_BYTES = FORMAT_BYTES + 8;
const SCAN_ROWS = 1_000;
const EVENT_PREFIX = 'e';
const OWNERSHIP_PREFIX = 'h';
const KEY = {
  format: rowKey('format'),
  dirId: rowKey('folder'),
  node: rowKey('node'),
  entering: rowKey('entering'),
  neighbours: storageKey(STORAGE_KIND.meta, 0, 0, 'neighbours'),
  lineage: storageKey(STORAGE_KIND.meta, 0, 0, 'lineage'),
} as const;

/** The membership state loaded from disk. */
export interface StoredMembership {
  readonly dirId: string | undefined;
  /** When the node started on the empty directory, if known. */
  readonly createdMs: number | undefined;
  /** The id of the node that wrote the state. Undefined if its first start was interrupted. */
  readonly node: NodeId | undefined;
  readonly isJoining: boolean;
  readonly founding: FoundingScheme;
  readonly lineage: string | undefined;
  readonly events: readonly MembershipEvent[];
  readonly ownerships: readonly Ownership[];
}

/** Rows that are written together or not at all. */
export interface MembershipWrite {
  readonly dirId?: string;
  /** Written only together with `dirId`. */
  readonly createdMs?: number | undefined;
  readonly node?: NodeId;
  readonly isJoining?: boolean;
  readonly founding?: FoundingScheme;
  readonly lineage?: string;
  readonly events?: readonly MembershipEvent[];
  readonly ownerships?: readonly Ownership[];
  readonly removed?: readonly MembershipEvent[];
}

export class MembershipRows {
  constructor(
    private readonly store: Store,
    private readonly partitionCount: number,
  ) {}

  /**
   * Reads all rows. A damaged row counts as missing. Rejects with `StoreError`, also if a later version has written
   * them.
   */
  async load(log: Log): Promise<StoredMembership> {
    const events: MembershipEvent[] = [];
    const ownerships: Ownership[] = [];
    let dirId: string | undefined;
    let createdMs: number | undefined;
    let node: NodeId | undefined;
    let isJoining = false;
    const { from, to } = kindRange(STORAGE_KIND.membership);
    for await (const row of rowsOf(this.store, from, to)) {
      const name = storedKey(row.key);
      if (row.value.length === 0) log.warn({ row: printable(name) }, 'a membership row is damaged');
      else if (name === 'format') createdMs = readFormat(row.value);
      else if (name === 'folder') dirId = row.value.toString('hex');
      else if (name === 'node' && row.value.length === ID_BYTES) node = row.value.toString('hex') as NodeId;
      else if (name === 'entering') isJoining = true;
      else {
        const error = name.startsWith(EVENT_PREFIX)
          ? keep(events, readEvent(row.value))
          : keep(ownerships, readOwnership(row.value, this.partitionCount));
        if (error !== undefined) log.warn({ row: printable(name), reason: error }, 'a membership row is damaged');
      }
    }
    const neighbours = await readRow(this.store, KEY.neighbours);
    const lineage = await readRow(this.store, KEY.lineage);
    return {
      lineage: lineage?.length === LINEAGE_BYTES ? lineage.toString('hex') : undefined,
      founding: { scheme: neighbours === undefined ? 'scattered' : 'neighbours', isTentative: neighbours?.[0] === 1 },
      dirId: dirId?.length === 2 * DIR_ID_BYTES ? dirId : undefined,
      createdMs,
      node,
      isJoining,
      events,
      ownerships,
    };
  }

  /** With `sync` the rows survive a loss of power. Rejects with `StoreError`. */
  write(rows: MembershipWrite, sync: boolean): Promise<void> {
    const { dirId, createdMs, node, isJoining, founding, lineage, events, ownerships, removed } = rows;
    const writes: StoreWrite[] = [];
    if (dirId !== undefined) {
      writes.push({ key: KEY.format, value: encodeFormat(createdMs) });
      writes.push({ key: KEY.dirId, value: Buffer.from(dirId, 'hex') });
    }
    if (node !== undefined) writes.push({ key: KEY.node, value: Buffer.from(node, 'hex') });
    if (isJoining !== undefined) writes.push({ key: KEY.entering, value: isJoining ? Buffer.of(1) : undefined });
    if (founding !== undefined) {
      const value = founding.scheme === 'neighbours' ? Buffer.of(Number(founding.isTentative)) : undefined;
      writes.push({ key: KEY.neighbours, value });
    }
    if (lineage !== undefined) writes.push({ key: KEY.lineage, value: Buffer.from(lineage, 'hex') });
    for (const event of removed ?? []) writes.push({ key: eventKey(event), value: undefined });
    for (const event of events ?? []) writes.push({ key: eventKey(event), value: event.bytes });
    for (const ownership of ownerships ?? []) {
      writes.push({ key: ownershipKey(ownership), value: encodeOwnership(ownership, this.partitionCount) });
    }
    return writeRows(this.store, writes, sync);
  }

  /**
   * Whether the store has any client data, including journal records, hints and quarantined rows. Rejects with
   * `StoreError`.
   */
  async holdsKeys(): Promise<boolean> {
    for (const kind of [STORAGE_KIND.data, STORAGE_KIND.journal, STORAGE_KIND.hint, STORAGE_KIND.aside]) {
      const { from, to } = kindRange(kind);
      for await (const _row of rowsOf(this.store, from, to)) return true;
    }
    return false;
  }
}

async function* rowsOf(store: Store, from: Buffer, to: Buffer): AsyncGenerator<{ key: Buffer; value: Buffer }> {
  for await (const rows of pagesOf(store, { from, to }, SCAN_ROWS)) yield* rows;
}

function encodeFormat(createdMs: number | undefined): Buffer {
  const value = Buffer.alloc(createdMs === undefined ? FORMAT_BYTES : DATED_FORMAT_BYTES);
  value.writeUInt16LE(FORMAT);
  if (createdMs !== undefined) writeU64(value, FORMAT_BYTES, createdMs);
  return value;
}

/** Returns the creation time, if the row has one. Throws `StoreError` for a later layout. */
function readFormat(value: Buffer): number | undefined {
  const format = value.readUInt16LE(0);
  if (format > FORMAT) {
    throw new StoreError(
      `the membership in the data directory has format ${format}; this version reads up to ${FORMAT}: start the newer version`,
    );
  }
  return value.length < DATED_FORMAT_BYTES ? undefined : readU64(value, FORMAT_BYTES);
}

/** Appends a decoded item to the list, or returns the error if decoding failed. */
function keep<T extends object>(list: T[], read: T | string): string | undefined {
  if (typeof read === 'string') return read;
  list.push(read);
  return undefined;
}

function eventKey({ dot }: MembershipEvent): Buffer {
  const bytes = Buffer.alloc(DOT_BYTES);
  writeDot(bytes, 0, dot);
  return rowKey(EVENT_PREFIX + bytes.toString('latin1'));
}

function ownershipKey({ node }: Ownership): Buffer {
  return rowKey(OWNERSHIP_PREFIX + Buffer.from(node, 'hex').toString('latin1'));
}

function rowKey(name: string): Buffer {
  return storageKey(STORAGE_KIND.membership, 0, 0, name);
}

function printable(name: string): string {
  return Buffer.from(name, 'latin1').toString('hex');
}
