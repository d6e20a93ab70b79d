/** Codecs for a forwarded job and its result. `cluster/wire/PROTOCOL.md` specifies the format. */

import {
  BYTES,
  enumOf,
  FLAG,
  fieldsOf,
  listOf,
  maybe,
  TEXT,
  U8,
  U16,
  U64,
  type ValueOf,
  where,
} from '../../../cluster/bytes/codecs.js';
import type { PortableContext } from '../../net/connection/job-context.js';
import type { Outgoing } from '../../net/connection/transaction.js';
import { RECORD } from './script-record.js';

/** Before protocol 15, a request began with a database number. */
export const JOB_FORMAT = 0xffff;

const WATCHED = fieldsOf({ number: U16, db: U8, key: TEXT, state: TEXT, timestamp: maybe(U64), checksum: maybe(TEXT) });

export const JOB = fieldsOf({
  format: where(U16, (format) => format === JOB_FORMAT, 'a script of an earlier release'),
  context: fieldsOf<PortableContext>({ selected: U16, db: U8, user: maybe(TEXT), permissions: TEXT }),
  resp: enumOf([2, 3]),
  /** The classes of keyspace events that the origin expects. */
  eventClasses: TEXT,
  isMonitored: FLAG,
  isTracked: FLAG,
  /** The requests are a pipeline on one key, which need not be atomic. */
  isSeparable: FLAG,
  /** Scripts that the leader may not know yet. */
  sources: listOf(BYTES, U16),
  /** The SHA-1 of the library of each function that is called. */
  libraries: listOf(TEXT, U16),
  watched: listOf(WATCHED, U16),
  requests: listOf(listOf(BYTES), U16),
});
export type PortableJob = ValueOf<typeof JOB>;

export const RESULT = fieldsOf({
  /** Empty if a watched key has changed. A script has a record of its commands. */
  replies: listOf(fieldsOf({ reply: BYTES, record: maybe(RECORD) }), U16),
  outbox: listOf(fieldsOf<Outgoing>({ kind: enumOf(['channel', 'shard']), channel: TEXT, message: BYTES })),
});
export type JobResult = ValueOf<typeof RESULT>;
