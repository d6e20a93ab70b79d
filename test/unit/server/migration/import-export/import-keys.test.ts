import test from 'ava';
import type { NodeClient, NodeReply } from '../../../../../server/client/node-client.js';
import { encodeString } from '../../../../../server/datatypes/rdb/rdb-writer.js';
import { dumped } from '../../../../../server/datatypes/rdb/value-payload.js';
import { WRITTEN_TYPES } from '../../../../../server/datatypes/rdb/value-types.js';
import { KeyImport } from '../../../../../server/migration/import-export/import-keys.js';

const THERE = new Error('BUSYKEY Target key name already exists.');

test('a key whose write was in doubt counts as written, and one that was there stays', async (t) => {
  const replies = new Map<string, NodeReply[]>([
    ['doubted', [new Error('INDOUBT the write may still persist'), THERE]],
    ['refused at first', [new Error('NOREPLICAS too few'), THERE]],
    ['there', [THERE]],
    ['new', [Buffer.from('OK')]],
  ]);
  const asked: string[] = [];
  const client = {
    call: async (command: string, name: Buffer): Promise<NodeReply> => {
      if (command === 'DUMP') return [dumped({ type: 'string', words: [Buffer.from('v')] }), 0, [], []];
      if (command !== 'RESTORE') return null;
      asked.push(String(name));
      return replies.get(String(name))?.shift() ?? new Error('ERR it was asked too often');
    },
  };
  const keys = new KeyImport(client as unknown as NodeClient, false);
  const value = encodeString(Buffer.from('v'));
  for (const name of replies.keys()) {
    await keys.take({
      kind: 'key',
      db: 0,
      name: Buffer.from(name),
      type: WRITTEN_TYPES.string,
      version: 10,
      value: Buffer.concat(value),
      expiryMs: 0,
    });
  }
  await keys.end();
  t.is(asked.length, 6);
  t.is(keys.counts.written, 2);
  t.is(keys.counts.kept, 2);
  t.deepEqual(keys.examples, []);
});

test('strings go on many at a time after nodes were slow for a moment', async (t) => {
  const replies = new Map<string, NodeReply[]>([
    ['EMPTY', [new Error('TRYAGAIN not all nodes have reported'), Buffer.from('1'), null]],
    ['FILL', [new Error('INDOUBT the write may still persist'), 0]],
  ]);
  const asked: string[] = [];
  const call = async (command: string, word: Buffer | string): Promise<NodeReply> => {
    asked.push(command === 'DYNAMO' ? String(word) : command);
    return replies.get(String(word))?.shift() ?? null;
  };
  const keys = new KeyImport({ call } as unknown as NodeClient, false);
  const value = Buffer.concat(encodeString(Buffer.from('v')));
  for (const name of ['first', 'second']) {
    await keys.take({
      kind: 'key',
      db: 0,
      name: Buffer.from(name),
      type: WRITTEN_TYPES.string,
      version: 10,
      value,
      expiryMs: 0,
    });
    await keys.end();
  }
  t.deepEqual(asked, ['EMPTY', 'EMPTY', 'FILL', 'RESTORE', 'FILL']);
  t.is(keys.counts.written, 2);
});
