import { Readable } from 'node:stream';
import test from 'ava';
import { readFileOptions } from '../../../../../server/cli/file-options.js';
import { crc64 } from '../../../../../server/datatypes/rdb/crc64.js';
import { applyRetention, backupName, isIntact } from '../../../../../server/migration/backups/retention.js';

const BODY = Buffer.from('REDIS0010\xff', 'latin1');
const INTACT = Buffer.concat([BODY, crc64(BODY)]);
const ofDay = (day: number) => backupName(new Date(Date.UTC(2027, 0, day)));
const byteByByte = (bytes: Buffer) => Readable.from(Array.from(bytes, (byte) => Buffer.of(byte)));

test('a backup is not intact if it is cut anywhere, or zeroed', async (t) => {
  t.true(await isIntact(byteByByte(INTACT)));
  for (let length = 0; length < INTACT.length; length++)
    t.false(await isIntact(byteByByte(INTACT.subarray(0, length))));
  t.false(await isIntact(byteByByte(Buffer.alloc(INTACT.length))));
});

test('retention deletes leftovers, and ignores other names and later dates', async (t) => {
  const staying = ['cartwheel-2020-01-01.rdb', ofDay(3), ofDay(5), `${ofDay(6)}.unfinished`, ofDay(7)];
  const names = new Set([...staying, ofDay(2), `${ofDay(4)}.unfinished`]);
  const store = {
    list: async () => [...names],
    read: () => byteByByte(INTACT),
    remove: async (name: string) => void names.delete(name),
  };
  await applyRetention(store, ofDay(5), 2, t.fail);
  t.deepEqual([...names], staying);
});

test('retention deletes nothing beyond a backup that it cannot read', async (t) => {
  const store = {
    list: async () => [1, 2, 3].map(ofDay),
    read: () => byteByByte(INTACT).destroy(new Error('unreadable')),
    remove: async (name: string) => t.fail(name),
  };
  await t.throwsAsync(applyRetention(store, ofDay(3), 2, t.fail), { message: 'unreadable' });
});

test('--keep needs --into and at least one backup', (t) => {
  const errorOf = (line: string) => String(readFileOptions(line.split(' '), {}, 'backup'));
  t.regex(errorOf('--into dir --keep 0'), /at least 1/);
  t.regex(errorOf('file --keep 1'), /needs --into/);
  t.regex(errorOf('file --into dir'), /either a file or --into/);
});
