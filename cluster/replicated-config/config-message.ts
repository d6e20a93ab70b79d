import { readFields } from '../bytes/byte-fields.js';
import {
  BYTES,
  type Codec,
  encode,
  fieldsOf,
  mapOf,
  maybe,
  oneOf,
  TEXT,
  U64,
  type ValueOf,
  where,
} from '../bytes/codecs.js';
import { NODE_ID } from '../ring/node-id-codec.js';
import { COUNTER_MAX } from '../versioning/hybrid-clock.js';
import type { ConfigState, EntryVersion, VersionStamp } from './config-state.js';

export const ON_DISK = 1;
export const NOT_ON_DISK = 2;

/** The version stamps of a node's entries, without their values. */
export interface ConfigSummary {
  readonly flushedUpTo: number;
  readonly versions: ReadonlyMap<string, VersionStamp>;
}

const STAMP = where(U64, (stamp) => stamp <= COUNTER_MAX, 'a replicated config entry has an impossible timestamp');
const COPIED: Codec<Buffer> = { write: BYTES.write, read: (from) => Buffer.from(from.bytes()) };
const stamped = { stamp: STAMP, node: NODE_ID };
const VERSION = fieldsOf<EntryVersion>({ ...stamped, text: maybe(COPIED) });
export const CONFIG_PART = fieldsOf<ConfigState>({ flushedUpTo: STAMP, versions: mapOf(TEXT, VERSION) });
export const CONFIG_SUMMARY = fieldsOf<ConfigSummary>({ flushedUpTo: STAMP, versions: mapOf(TEXT, fieldsOf(stamped)) });
const REQUEST = oneOf('kind', { 'list others': [1, { summary: CONFIG_SUMMARY }], news: [2, { part: CONFIG_PART }] });

export type ConfigRequest = ValueOf<typeof REQUEST>;

export function encodeConfigRequest(request: ConfigRequest): Buffer {
  return encode(REQUEST, request);
}

/** Returns undefined if the bytes are malformed. */
export function decodeConfigRequest(bytes: Buffer): ConfigRequest | undefined {
  return readFields(bytes, REQUEST.read);
}

export function encodePart(part: ConfigState): Buffer {
  return encode(CONFIG_PART, part);
}

/** Returns undefined if the bytes are malformed. */
export function decodePart(bytes: Buffer): ConfigState | undefined {
  return readFields(bytes, CONFIG_PART.read);
}
