/** A command on one key, as the server hands it to the executor. */

import assert from 'node:assert/strict';
import type { Random } from '../ports/random.js';
import type { CollectionType } from '../versioning/collection.js';
import type { DataType, Side } from './data-type.js';
import type { LiveValue } from './live-value.js';
import type { DotSource } from './rollback-log.js';

/** Cursors of name-ordered scans lie in [NAME_CURSOR_MIN, 2 * NAME_CURSOR_MIN). */
export const NAME_CURSOR_MIN = 2 ** 48;

export interface ScanRequest {
  readonly cursor: number;
  readonly count: number;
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
  | ({ readonly kind: 'scan' } & ScanRequest)
  /** A few elements, and an estimate of the count. */
  | { readonly kind: 'sample' }
  /** The command may access any element. A list or stream may still have an unloaded middle (the gap). */
  | { readonly kind: 'any' }
  /** More elements from one end of the unloaded middle of a list or stream. */
  | { readonly kind: 'gap'; readonly side: Side }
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

export interface KeyContext extends DotSource {
  readonly nowMs: number;
  readonly random: Random;
  /**
   * The position of the key's leader in the preference list, offset by its site's number. Leaders at different sites,
   * or on different sides of a network partition, have different positions.
   */
  readonly position: number;
  /** Whether the key holds a many-row collection. */
  readonly isManyRows: boolean;
  /** The checksum of its rows before this batch, if they have been counted. */
  readonly rowChecksum?: number | undefined;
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
  need(): Need;
  /** Returns the reply. A command that fails rolls back its writes. `live` is undefined if the key holds another type. */
  run(live: LiveValue | undefined, key: KeyContext): Buffer | Work<Buffer>;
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
