/** What a collection type provides to be read from and written in the RDB format. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import type { NodeReply } from '../../protocol/resp/node-reply.js';
import type { PayloadWriter } from './payload-writer.js';
import type { RdbReader } from './rdb-reader.js';
import type { ValueForm } from './value-form.js';

/** The RDB versions of Redis 7.0, 7.4 and 8.8. */
export const RDB_VERSION = { redis70: 10, redis74: 12, redis88: 14 } as const;

/**
 * Kinds of data that an RDB version may be unable to represent. The indexes are sent between nodes, so the list is
 * append-only.
 */
export const LOSSES = ['field-ttls', 'released-entries', 'idempotency', 'array', 'siblings'] as const;
export type Loss = (typeof LOSSES)[number];

export type Words = readonly (Buffer | string)[];

export interface RdbCodec {
  /** Set for a type that Redis has in a module. Its values are identified by this, and not by `reads`. */
  readonly module?: ModuleType;
  reads(form: ValueForm): boolean;
  /** The type byte has already been read. Throws `MalformedData`. */
  skip(reader: RdbReader, form: ValueForm): void;
  /** Validates a value. Throws `MalformedData`, `TooLong` or `UnsupportedValue`. */
  decode(reader: RdbReader, form: ValueForm, nowMs: number): Work<DecodedValue>;
  /** Uses the oldest format that loses nothing, or else the newest that `version` allows. */
  encoder(version: number, nowMs: number): RdbEncoder;
  /** Set if `DUMP … CURSOR` returns even a large value in one piece. */
  readonly isDumpedWhole?: true;
  /** Builds the payload of a value that is in memory. By default, `encoder` sees its elements twice. */
  payload?(source: DumpSource, version: number, nowMs: number): Work<VersionedPayload>;
  /** Without it, an import writes even a large value with one `RESTORE`. */
  readonly steps?: ImportSteps;
}

export interface ModuleType {
  /** The nine characters that name the type in RDB data. */
  readonly name: string;
  /** The encodings that can be read. The first is written. */
  readonly versions: readonly number[];
  /** Describes the other encodings, if there is more to say than their number. */
  readonly otherVersions?: string;
  /** For reports: what the values are called, and the module that a server needs for them. */
  readonly plural: string;
  readonly module: string;
  /**
   * Returns an idempotent command that writes `bytes` into an existing value. `offset` counts through all strings of
   * the encoded value.
   */
  loadChunk?(key: Buffer, offset: number, bytes: Buffer): Words;
}

/** A valid value, which is never held in memory as objects if it is large. */
export interface DecodedValue {
  /** Number of elements, including expired ones and duplicates. */
  readonly count: number;
  /** Whether every element has expired. */
  readonly isExpired: boolean;
  /** Yields the unexpired elements. List elements are unnamed until they are written. */
  each(): Iterable<Element>;
}

/** Encodes a collection without holding it. A first pass finds what the header needs, and a second one writes. */
export interface RdbEncoder {
  survey(element: Element): void;
  /** Writes the type byte and the header, and returns what the payload will lack. */
  begin(to: PayloadWriter): readonly Loss[];
  write(to: PayloadWriter, element: Element): void;
  /** Returns the RDB version for the footer. */
  end(to: PayloadWriter): number;
}

export interface DumpSource {
  /** The type's own object, if the collection is loaded. */
  readonly loaded?: unknown;
  readonly each: () => Iterable<Element>;
}

export interface VersionedPayload {
  /** The payload as consecutive buffers. */
  readonly pieces: readonly Buffer[];
  readonly losses: readonly Loss[];
}

/** A key whose value is still RDB-encoded. `value` starts behind the type byte. */
export interface EncodedKey extends ValueForm {
  readonly name: Buffer;
  readonly value: Buffer;
}

/** Divides a large value into commands of bounded size, so that its node keeps serving other clients. */
export interface ImportSteps {
  /** Smaller values are written with a single `RESTORE`. */
  readonly bytesMin: number;
  /** The command that counts the items, if adding one is not idempotent, or a step could undo a client's addition. */
  readonly lengthCommand?: string;
  /** Rejects with `MalformedData`, or with the failure of a step. */
  write(key: EncodedKey, target: StepTarget): Promise<void>;
}

/** The key that is being imported. `length` is the number of items that a step adds. */
export interface StepTarget {
  nowMs(): number;
  /** The first step, which creates the key. */
  begin(payload: Buffer, length?: number): Promise<void>;
  /** A further step. Several commands run as one transaction. */
  add(commands: readonly Words[], length?: number): Promise<void>;
  /** Sends an idempotent command. Rejects if it fails, unless the error matches `tolerated`. */
  call(words: Words, tolerated?: RegExp): Promise<NodeReply>;
}
