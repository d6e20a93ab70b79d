/**
 * A change that computes from what is there, and answers: `APPEND`, `SETBIT` and their like. It travels as the code of its row
 * in `operations.ts` and its arguments as bytes. It runs at the node that coordinates the key, after a read of R replicas.
 */
import { FieldReader, type FieldWriter } from '../bytes/byte-fields.js';
import {
  type Applying,
  type ChangeOutcome,
  changed,
  type Held,
  refused,
  TOMBSTONE,
  unchanged,
  WRONG_TYPE,
} from './held.js';

/** Hardly any write takes longer to reach all replicas. Deletions are remembered for longer. */
const UNDER_WAY_US = 500_000;

export interface Operate {
  readonly kind: 'operate';
  readonly code: number;
  readonly args: Buffer;
  /** Which command has the same events, where the name of the one that was called does not say it. Not sent. */
  readonly stands?: { readonly for: string; readonly expiryMs: number };
}

export interface Operation {
  /** The length of the longest value that can come of it. Throws `MalformedFields` if these are not its arguments. */
  bytesMax(args: Buffer): number;
  /** Pure. The answer is `previous`, in a form of the operation's own. */
  apply(held: Held, args: Buffer, applying: Applying): ChangeOutcome;
}

/** The result of an operation on a string. */
export type StringOutcome =
  /** Nothing is written. The text is Redis's, without its code. */
  | { readonly refusal: string }
  | {
      /** The new value, which keeps the expiry. Undefined: the key stays as it is. */
      readonly written: Buffer | 'deleted' | undefined;
      readonly answer: Buffer | undefined;
    };

/**
 * An operation on the newest value (undefined: the key is missing). It replaces all siblings. `read` reads the arguments,
 * `bytesMax` is the longest that the value can become.
 */
export function onString<A>(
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
      const { written, answer } = outcome;
      if (written === undefined) return unchanged(answer);
      const expiryMs = newest?.expiryMs ?? 0;
      const value = written === 'deleted' ? TOMBSTONE : { tombstone: false, expiryMs, value: written };
      return { ...changed(answer, [value]), datedBackUs: UNDER_WAY_US };
    },
  };
}

export function operate(code: number, args: FieldWriter): Operate {
  return { kind: 'operate', code, args: args.finish() };
}
