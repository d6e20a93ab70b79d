import test from 'ava';
import * as fc from 'fast-check';
import { crc64 } from '../../../../../server/datatypes/rdb/crc64.js';
import { type FileEntry, FileParser, UnreadableFile } from '../../../../../server/datatypes/rdb/file-parser.js';
import { encodeString } from '../../../../../server/datatypes/rdb/rdb-writer.js';

const text = (value: string): Buffer => Buffer.concat(encodeString(Buffer.from(value)));
const BODY = Buffer.concat([
  Buffer.from('REDIS0010'),
  Buffer.concat([Buffer.of(250), text('redis-ver'), text('7.0.15')]),
  Buffer.concat([Buffer.of(245), text('#!lua name=lib')]),
  Buffer.concat([Buffer.of(254, 3), Buffer.of(251, 2, 1)]),
  // A slot info record, then module metadata for the next key.
  Buffer.concat([Buffer.of(244, 12, 1, 1), Buffer.of(243, 1, 0, 0, 0, 0, 2, 7, 0)]),
  Buffer.concat([Buffer.of(253, 0, 0, 0, 1, 249, 7, 0), text('k'), text('a value')]),
  // A stream with one group, whose consumer has one entry.
  Buffer.concat([
    Buffer.of(15),
    text('stream'),
    Buffer.of(1),
    text('id'),
    text('entries'),
    Buffer.of(1, 1, 1, 1),
    text('group'),
  ]),
  Buffer.concat([
    Buffer.of(1, 1, 1),
    Buffer.alloc(24),
    Buffer.of(1, 1),
    text('consumer'),
    Buffer.alloc(8),
    Buffer.of(1),
    Buffer.alloc(16),
  ]),
  Buffer.concat([Buffer.of(2), text('set'), Buffer.of(2), text('1'), text('b')]),
  Buffer.of(255),
]);
const FILE = Buffer.concat([BODY, crc64(BODY)]);

function parsed(file: Buffer, chunkBytes: number): FileEntry[] {
  const parser = new FileParser();
  const entries: FileEntry[] = [];
  for (let at = 0; at < file.length; at += chunkBytes) entries.push(...parser.push(file.subarray(at, at + chunkBytes)));
  entries.push(...parser.flush());
  parser.end();
  return entries;
}

test('an RDB file parses to the same entries with any chunk size', (t) => {
  const entries = parsed(FILE, FILE.length);
  t.deepEqual(
    entries.map((entry) => (entry.kind === 'key' ? `${entry.db} ${entry.name} ${entry.expiryMs}` : `${entry.kind}`)),
    ['library', '3 k 16777216000', '3 stream 0', '3 set 0'],
  );
  for (let size = 1; size < FILE.length; size++) t.deepEqual(parsed(FILE, size), entries);
});

test('an RDB file that Valkey saved during a slot import is parsed', (t) => {
  const slots = Buffer.concat([Buffer.of(243), text('migration'), Buffer.of(2, 1, 5, 64, 100, 7)]);
  const file = [Buffer.from('VALKEY080'), slots, Buffer.of(0), text('k'), text('v'), Buffer.of(255), Buffer.alloc(8)];
  t.is(parsed(Buffer.concat(file), 4).length, 1);
});

test('a corrupt or truncated RDB file is rejected with the byte offset', async (t) => {
  await fc.assert(
    fc.property(fc.nat(FILE.length - 1), fc.integer({ min: 1, max: 255 }), (at, change) => {
      const damaged = Buffer.from(FILE);
      damaged[at] ^= change;
      const error = t.throws(() => parsed(damaged, 16), { instanceOf: UnreadableFile });
      t.regex(error?.message ?? '', /^byte \d+: /);
    }),
  );
  for (let length = 0; length < FILE.length; length++) {
    t.throws(() => parsed(FILE.subarray(0, length), 16), { instanceOf: UnreadableFile });
  }
});
