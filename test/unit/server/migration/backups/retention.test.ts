import { Readable } from 'node:stream';
import test from 'ava';
import { readFileOptions } from '../../../../../server/cli/file-options.js';
import { crc64 } from '../../../../../server/datatypes/rdb/crc64.js';
import {
  backupName,
  isIntact,
  removeSurplus,
  surplusFiles,
} from '../../../../../server/migration/backups/retention.js';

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

test('retention selects leftovers, and ignores other names and later dates', async (t) => {
  const surplus = [ofDay(2), `${ofDay(4)}.unfinished`];
  const names = ['cartwheel-2020-01-01.rdb', ofDay(3), ofDay(5), `${ofDay(6)}.unfinished`, ofDay(7), ...surplus];
  const store = { list: async () => names, read: () => byteByByte(INTACT) };
  t.deepEqual(await surplusFiles(store, ofDay(5), 2, t.fail), surplus);
});

test('retention fails if it cannot read a backup', async (t) => {
  const store = {
    list: async () => [1, 2, 3].map(ofDay),
    read: () => byteByByte(INTACT).destroy(new Error('unreadable')),
  };
  await t.throwsAsync(surplusFiles(store, ofDay(3), 2, t.fail), { message: 'unreadable' });
});

test('retention fails only if it has deleted no backup', async (t) => {
  for (const deletable of [[], [`${ofDay(1)}.unfinished`], [ofDay(2)], [ofDay(3)]]) {
    const surplus = [`${ofDay(1)}.unfinished`, ofDay(2), ofDay(3)];
    const names = new Set(surplus);
    const store = {
      list: async () => [...names],
      remove: async (name: string) => {
        if (!deletable.includes(name)) throw new Error('refused');
        names.delete(name);
      },
    };
    const reported: string[] = [];
    const removing = removeSurplus(store, surplus, (name) => reported.push(name));
    if (deletable[0]?.endsWith('.rdb')) await removing;
    else await t.throwsAsync(removing, { message: /--keep could not be applied/ });
    t.deepEqual(reported, [...names]);
  }
});

test('--keep needs --into and at least one backup', (t) => {
  const errorOf = (line: string) => String(readFileOptions(line.split(' '), {}, 'backup'));
  t.regex(errorOf('--into dir --keep 0'), /at least 1/);
  t.regex(errorOf('file --keep 1'), /needs --into/);
  t.regex(errorOf('file --into dir'), /either a file or --into/);
});
