/**
 * HOT PATH. An operation is an update that computes a new value and a response from the current value, such as `APPEND`
 * or `SETBIT`. It is sent as its code in `operations.ts` plus encoded arguments, and runs as a job at the key's leader.
 */
import { FieldReader, type FieldWriter } from '../bytes/byte-fields.js';
import {
  changed,
  refused,
  TOMBSTONE,
  type UpdatedKey,
  type UpdateEnv,
  type UpdateOutcome,
  unchanged,
  WRONG_TYPE,
} from './update-kind.js';

/**
 * How far an operation's write is backdated. Almost every write reaches all replicas within this time, and tombstones
 * are kept longer.
 */
const BACKDATE_US = 500_000;

export interface OperationUpdate {
  readonly kind: 'operate';
  readonly code: number;
  readonly args: Buffer;
  /** A relative TTL, which replaces the expiry in `args`. */
  readonly ttlMs?: number | undefined;
  /**
   * The command whose keyspace events to emit, if the name of the invoked command does not determine them. Not sent on
   * the wire.
   */
  readonly notifyAs?: { readonly for: string; readonly expiry: string; readonly expiryMs: number };
}

export interface Operation {
  /** Returns the maximum length of the resulting value. Throws `MalformedFields` if the arguments are invalid. */
  bytesMax(args: Buffer): number;
  /** Pure. Returns the response in `previous`, in an operation-specific encoding. */
  apply(state: UpdatedKey, args: Buffer, env: UpdateEnv, ttlMs?: number): UpdateOutcome;
}

/** The result of an operation on a string. */
export type StringOutcome =
  /** The operation fails without writing. The text is Redis's error message without the error code. */
  | { readonly refusal: string }
  | {
      /** The new value, which keeps the key's expiry, or undefined to leave the key unchanged. */
      readonly written: Buffer | 'deleted' | undefined;
      readonly response: Buffer | undefined;
    };

/**
 * Defines an operation on a key's newest string value (undefined for a missing key). The result replaces all siblings.
 * `read` decodes the arguments, and `bytesMax` returns the maximum length of the result.
 */
export function stringOperation<A>(
  read: (reader: FieldReader) => A,
  bytesMax: (args: A) => number,
  compute: (value: Buffer | undefined, args: A) => StringOutcome,
): Operation {
  return {
    bytesMax(args) {
      const reader = new FieldReader(args);
      const bytes = bytesMax(read(reader));
      reader.end();
      return bytes;
    },
    apply({ live: [newest] }, args) {
      if (newest?.kind !== undefined) return refused(WRONG_TYPE);
      const outcome = compute(newest?.value, read(new FieldReader(args)));
      if ('refusal' in outcome) return refused(outcome.refusal);
      const { written, response } = outcome;
      if (written === undefined) return unchanged(response);
      const expiryMs = newest?.expiryMs ?? 0;
      const value = written === 'deleted' ? TOMBSTONE : { tombstone: false, expiryMs, value: written };
      return { ...changed(response, [value]), backdateUs: BACKDATE_US };
    },
  };
}

export function operate(code: number, args: FieldWriter): OperationUpdate {
  return { kind: 'operate', code, args: args.finish() };
}
