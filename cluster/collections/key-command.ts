/** A command on one key, as the server hands it to the executor. */

import assert from 'node:assert/strict';
import type { Random } from '../ports/random.js';
import type { CollectionType, Element } from '../versioning/collection.js';
import type { DataType, GapNeed, OrderNeed } from './data-type.js';
import type { LiveValue } from './live-value.js';
import type { MayTake, PopTurn } from './pop-turn.js';
import type { DotSource } from './rollback-log.js';

/** Cursors of name-ordered scans lie in [NAME_CURSOR_MIN, 2 * NAME_CURSOR_MIN). */
export const NAME_CURSOR_MIN = 2 ** 48;

export function isNameCursor(cursor: number): boolean {
  return cursor >= NAME_CURSOR_MIN && cursor < 2 * NAME_CURSOR_MIN;
}

export interface ScanRequest {
  readonly cursor: number;
  readonly count: number;
}

/** Turns the elements of a collection into pieces of a response. It sees them twice, in name order. */
export interface DumpEncoder {
  survey(elements: readonly Element[]): void;
  encode(elements: readonly Element[]): void;
  /** Returns what was encoded since the last call. */
  take(isLast: boolean): Buffer;
}

export const DUMP_ID_BYTES = 8;

/**
 * One piece of a dump (`collection-dumps.ts`). The first has number 0. Later ones have the `id` that `begin` was given.
 */
export interface DumpNeed {
  readonly kind: 'dump';
  readonly id: string;
  readonly number: number;
  begin(type: CollectionType, nowMs: number, id: string): DumpEncoder | undefined;
}

/** Which part of a many-row collection must be in memory. */
export type Need =
  /** Only the combined clock of all rows, and no elements. */
  | { readonly kind: 'clock' }
  /** The rows that a deletion removes singly (`row-removal.ts`). The clock must be known already. */
  | { readonly kind: 'removal' }
  /**
   * The named elements, or only the count if `names` is empty. `isLookup`: the command neither writes nor depends on
   * the count.
   */
  | { readonly kind: 'names'; readonly names: readonly string[]; readonly isLookup: boolean }
  /** The head of a paged collection (`FIRST_PAGE_NAME`), and the pages that a run has missed. */
  | { readonly kind: 'pages'; readonly names: readonly string[] }
  | ({ readonly kind: 'scan' } & ScanRequest)
  /** A few elements, and an estimate of the count. */
  | { readonly kind: 'sample' }
  /** The command may access any element. A list or stream may still have an unloaded middle (the gap). */
  | { readonly kind: 'any' }
  | GapNeed
  | OrderNeed
  | DumpNeed
  | { readonly kind: 'all' };

/** A long computation. It yields now and then, so that other requests can run. */
export type Work<T> = Generator<undefined, T, undefined>;

/** Runs work to its end without pausing. */
export function runToCompletion<T>(work: Work<T>): T {
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
  }
}

/** `bytes` is empty if the dump is not possible here, or has been dropped. */
export interface DumpPiece {
  readonly number: number;
  readonly bytes: Buffer;
}

export interface KeyContext extends DotSource {
  readonly nowMs: number;
  readonly random: Random;
  /**
   * The position of the key's leader in the preference list, offset by its site's number. Leaders at different sites,
   * or on different sides of a network partition, have different positions.
   */
  readonly position: number;
  readonly valueBytesMax: number;
  /** See `Sizes`. */
  readonly keyAndNameBytesMax?: number | undefined;
  /** Whether the key holds a many-row collection. */
  readonly isManyRows: boolean;
  /** The checksum of its rows before this batch, if they have been counted. */
  readonly rowChecksum?: number | undefined;
  /** The pieces that the batch has read, by `DumpNeed.id`. */
  readonly pieces?: ReadonlyMap<string, DumpPiece> | undefined;
}

export interface KeyCommand {
  /** The command, encoded for forwarding. */
  readonly bytes: Buffer;
  readonly argumentCount: number;
  /** Undefined if the command accepts any collection type. */
  readonly type: DataType | undefined;
  /**
   * Whether the command only adds elements. Such a write merges with any state, so it runs even without a read quorum.
   */
  readonly merges: boolean;
  /** Whether the command may visit every element. */
  readonly visitsAll: boolean;
  /** Whether its need is an `OrderNeed`. */
  readonly readsOrder?: boolean | undefined;
  /** Whether its need is of the kind `pages`. */
  readonly selectsPages?: boolean | undefined;
  /** Set for the pop of a blocking command. The key's leader then passes `mayTake` to `run`. */
  readonly turn?: PopTurn | undefined;
  need(): Need;
  /**
   * Returns the reply. A command that fails rolls back its writes. `live` is undefined if the key holds another type.
   */
  run(live: LiveValue | undefined, key: KeyContext, mayTake?: MayTake): Buffer | Work<Buffer>;
}

/** A command, in decoded or encoded form. */
export type CommandRequest = KeyCommand | Buffer;

export function requestBytes(request: CommandRequest): Buffer {
  return 'bytes' in request ? request.bytes : request;
}

/** The server's commands and data types. */
export interface CommandSet {
  readonly types: ReadonlyMap<CollectionType | undefined, DataType>;
  /** Throws `MalformedFields`. */
  decode(bytes: Buffer): KeyCommand;
}

export function dataTypeOf({ types }: CommandSet, name: CollectionType): DataType {
  const type = types.get(name);
  assert(type !== undefined, `no data type is registered for ${name}`);
  return type;
}
