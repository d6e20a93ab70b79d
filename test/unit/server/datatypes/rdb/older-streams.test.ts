/** Compares the consumer groups of restored Redis 6 streams (RDB type 15), which store no `entries-read`. */
import test from 'ava';
import { Redis } from 'ioredis';
import { appendFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { RdbReader } from '../../../../../server/datatypes/rdb/rdb-reader.js';
import { encodeLength, encodeString } from '../../../../../server/datatypes/rdb/rdb-writer.js';
import { Reference } from '../../../../commands/reference.js';
import { LiveServer } from '../../commands/live-server.js';

const STREAM_TYPE = 15;
const RDB_VERSION = 9;
/** Before, at, between and after the entries `2-0`, `4-0`, `6-0` and `8-0`. */
const POSITIONS = [0, 1, 2, 3, 4, 6, 7, 8, 9];
/** What happened to the stream before it was dumped. */
const HISTORIES = ['XLEN', 'XDEL 2', 'XDEL 4', 'XDEL 8', 'XDEL 2 4 6', 'XDEL 2 4 6 8', 'XTRIM MAXLEN 2'];

const redis = await Reference.open('older-streams');
test.after.always(() => redis.close());

/** Returns the stream's payload in Redis 6's format, with a group at each position. */
async function olderPayload(client: Redis, history: string): Promise<Buffer> {
  const [name, ...args] = history.split(' ');
  await client.del('source');
  for (const ms of [2, 4, 6, 8]) await client.xadd('source', `${ms}-0`, 'f', 'v');
  await client.call(name, 'source', ...args);
  // All formats begin with the entries, their count and the last ID.
  const reader = new RdbReader((await client.dumpBuffer('source')).subarray(1));
  for (let left = 2 * reader.length(); left > 0; left--) reader.skipString();
  for (let left = 3; left > 0; left--) reader.length();
  const groups = POSITIONS.flatMap((ms) => [
    ...encodeString(Buffer.from(`g${ms}`)),
    ...[ms, 0, 0, 0].map(encodeLength),
  ]);
  const start = [Buffer.of(STREAM_TYPE), reader.bytes.subarray(0, reader.at)];
  return appendFooter([...start, encodeLength(POSITIONS.length), ...groups], RDB_VERSION);
}

/** Returns the groups after the restore, after another entry, and after each has read one. */
async function groupsOf(client: Redis, payload: Buffer): Promise<unknown[]> {
  await client.restore('restored', 0, payload, 'REPLACE');
  const restored = await client.xinfo('GROUPS', 'restored');
  await client.xadd('restored', '10-0', 'f', 'v');
  const extended = await client.xinfo('GROUPS', 'restored');
  for (const ms of POSITIONS) await client.xreadgroup('GROUP', `g${ms}`, 'c', 'COUNT', 1, 'STREAMS', 'restored', '>');
  return [restored, extended, await client.xinfo('GROUPS', 'restored')];
}

test('the groups of a Redis 6 stream get the entries-read and lag that Redis gives them', async (t) => {
  const live = await LiveServer.start();
  const ours = new Redis({ port: live.port });
  t.teardown(() => {
    ours.disconnect();
    return live.stop();
  });
  for (const history of HISTORIES) {
    const { payload, groups } = await redis.observe([history, POSITIONS], async (port) => {
      const theirs = new Redis({ port });
      t.teardown(() => theirs.disconnect());
      const bytes = await olderPayload(theirs, history);
      return { payload: bytes.toString('base64'), groups: await groupsOf(theirs, bytes) };
    });
    t.deepEqual(await groupsOf(ours, Buffer.from(payload, 'base64')), groups, history);
  }
});
