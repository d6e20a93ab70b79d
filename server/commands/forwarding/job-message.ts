/** Codecs for a forwarded job and its result. `cluster/wire/PROTOCOL.md` specifies the format. */

import {
  BYTES,
  type Codec,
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
import { type PortableRecord, RECORD } from './script-record.js';

/** Before protocol 15, a request began with a database number. */
const JOB_FORMAT = 0xffff;

const WATCHED = fieldsOf({ number: U16, db: U8, key: TEXT, state: TEXT, timestamp: maybe(U64), checksum: maybe(TEXT) });

/** With 'host', the script's other keys may have any leader. */
const ANCHOR = fieldsOf({ key: TEXT, role: enumOf(['key', 'prefix', 'host']) });
export type Anchor = ValueOf<typeof ANCHOR>;

const [SOURCES, LIBRARIES, WATCHES] = [listOf(BYTES, U16), listOf(TEXT, U16), listOf(WATCHED, U16)];
const REQUESTS = listOf(listOf(BYTES), U16);
const FORMAT = where(U16, (format) => format === JOB_FORMAT, 'a script of an earlier release');
const USER = maybe(TEXT);
const RESP = enumOf([2, 3]);

export interface PortableJob {
  readonly context: PortableContext;
  readonly resp: 2 | 3;
  /** The classes of keyspace events that the origin expects. */
  readonly eventClasses: string;
  readonly isMonitored: boolean;
  readonly isTracked: boolean;
  /** The requests are a pipeline on one key, which need not be atomic. */
  readonly isSeparable: boolean;
  /** Scripts that the leader may not know yet. */
  readonly sources: readonly Buffer[];
  /** The SHA-1 of the library of each function that is called. */
  readonly libraries: readonly string[];
  readonly watched: readonly ValueOf<typeof WATCHED>[];
  readonly requests: readonly (readonly Buffer[])[];
  /** Takes the place of the keys that the requests declare. */
  readonly anchor: Anchor | undefined;
}

/** HOT PATH. Written out, like `RESULT`, because `fieldsOf` is slow for this many values. */
export const JOB: Codec<PortableJob> = {
  write(to, job) {
    const { selected, db, user, permissions } = job.context;
    USER.write(to.u16(JOB_FORMAT).u16(selected).u8(db), user);
    RESP.write(to.text(permissions), job.resp);
    to.text(job.eventClasses).u8(Number(job.isMonitored)).u8(Number(job.isTracked)).u8(Number(job.isSeparable));
    SOURCES.write(to, job.sources);
    LIBRARIES.write(to, job.libraries);
    WATCHES.write(to, job.watched);
    REQUESTS.write(to, job.requests);
    if (job.anchor !== undefined) ANCHOR.write(to, job.anchor);
  },
  read(from) {
    FORMAT.read(from);
    return {
      context: { selected: from.u16(), db: from.u8(), user: USER.read(from), permissions: from.text() },
      resp: RESP.read(from),
      eventClasses: from.text(),
      isMonitored: FLAG.read(from),
      isTracked: FLAG.read(from),
      isSeparable: FLAG.read(from),
      sources: SOURCES.read(from),
      libraries: LIBRARIES.read(from),
      watched: WATCHES.read(from),
      requests: REQUESTS.read(from),
      anchor: from.isAtEnd() ? undefined : ANCHOR.read(from),
    };
  },
};

export interface JobResult {
  /** Empty if a watched key has changed. A script has a record of its commands. */
  readonly replies: readonly { readonly reply: Buffer; readonly record: PortableRecord | undefined }[];
  readonly outbox: readonly Outgoing[];
  /** The last undeclared keys that the job has written. */
  readonly written: ValueOf<typeof WRITTEN>;
}

const SCRIPT_RECORD = maybe(RECORD);
const REPLIES = listOf<JobResult['replies'][number]>(
  {
    write: (to, { reply, record }) => SCRIPT_RECORD.write(to.bytes(reply), record),
    read: (from) => ({ reply: from.bytes(), record: SCRIPT_RECORD.read(from) }),
  },
  U16,
);
const OUTBOX = listOf(fieldsOf<Outgoing>({ kind: enumOf(['channel', 'shard']), channel: TEXT, message: BYTES }));
const WRITTEN = listOf(fieldsOf({ db: U8, key: TEXT }));

export const RESULT: Codec<JobResult> = {
  write(to, { replies, outbox, written }) {
    REPLIES.write(to, replies);
    OUTBOX.write(to, outbox);
    if (written.length > 0) WRITTEN.write(to, written);
  },
  read: (from) => ({
    replies: REPLIES.read(from),
    outbox: OUTBOX.read(from),
    written: from.isAtEnd() ? [] : WRITTEN.read(from),
  }),
};
