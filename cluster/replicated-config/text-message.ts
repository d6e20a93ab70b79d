import { readFields } from '../bytes/byte-fields.js';
import {
  BYTES,
  type Codec,
  encode,
  fieldsOf,
  mapOf,
  maybe,
  NODE_ID,
  oneOf,
  TEXT,
  U64,
  type ValueOf,
  where,
} from '../bytes/codecs.js';
import { COUNTER_MAX } from '../versioning/hybrid-clock.js';
import type { TextState, TextVersion, VersionStamp } from './text-state.js';

export const ON_DISK = 1;
export const NOT_ON_DISK = 2;

/** When each text was changed, as far as a node knows. */
export interface TextSummary {
  readonly flushedUpTo: number;
  readonly versions: ReadonlyMap<string, VersionStamp>;
}

const STAMP = where(U64, (stamp) => stamp <= COUNTER_MAX, 'the time of a shared text is impossible');
const COPIED: Codec<Buffer> = { write: BYTES.write, read: (from) => Buffer.from(from.bytes()) };
const stamped = { stamp: STAMP, node: NODE_ID };
const VERSION = fieldsOf<TextVersion>({ ...stamped, text: maybe(COPIED) });
const PART = fieldsOf<TextState>({ flushedUpTo: STAMP, versions: mapOf(TEXT, VERSION) });
const SUMMARY = fieldsOf<TextSummary>({ flushedUpTo: STAMP, versions: mapOf(TEXT, fieldsOf(stamped)) });
const QUESTION = oneOf('kind', { 'what else': [1, { summary: SUMMARY }], news: [2, { part: PART }] });

export type TextQuestion = ValueOf<typeof QUESTION>;

export function encodeQuestion(question: TextQuestion): Buffer {
  return encode(QUESTION, question);
}

/** Undefined: the bytes are malformed. */
export function decodeQuestion(bytes: Buffer): TextQuestion | undefined {
  return readFields(bytes, QUESTION.read);
}

export function encodePart(part: TextState): Buffer {
  return encode(PART, part);
}

/** Undefined: the bytes are malformed. */
export function decodePart(bytes: Buffer): TextState | undefined {
  return readFields(bytes, PART.read);
}
