import test from 'ava';
import type { NodeClient, NodeReply } from '../../../../../server/client/node-client.js';
import { encodeString } from '../../../../../server/datatypes/rdb/rdb-writer.js';
import { STRING_TYPE } from '../../../../../server/datatypes/rdb/value-types.js';
import { KeyImport } from '../../../../../server/migration/import-export/import-keys.js';
import { dumped } from '../../datatypes/rdb/words.js';

const BUSY_KEY = new Error('BUSYKEY Target key name already exists.');

test('BUSYKEY counts as written after an in-doubt write, and otherwise as kept', async (t) => {
  const replies = new Map<string, NodeReply[]>([
    ['doubted', [new Error('INDOUBT the write may still persist'), BUSY_KEY]],
    ['refused at first', [new Error('NOREPLICAS too few'), BUSY_KEY]],
    ['there', [BUSY_KEY]],
    ['new', [Buffer.from('OK')]],
  ]);
  const requests: string[] = [];
  const client = {
    call: async (command: string, name: Buffer): Promise<NodeReply> => {
      if (command === 'DUMP') return [dumped({ type: 'string', words: [Buffer.from('v')] }), 0, [], []];
      if (command !== 'RESTORE') return null;
      requests.push(String(name));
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
      type: STRING_TYPE,
      version: 10,
      value: Buffer.concat(value),
      expiryMs: 0,
    });
  }
  await keys.end();
  t.is(requests.length, 6);
  t.is(keys.counts.written, 2);
  t.is(keys.counts.kept, 2);
  t.deepEqual(keys.examples, []);
});

test('batched string import resumes after transient errors', async (t) => {
  const replies = new Map<string, NodeReply[]>([
    ['EMPTY', [new Error('TRYAGAIN not all nodes have reported'), Buffer.from('1'), null]],
    ['FILL', [new Error('INDOUBT the write may still persist'), 0]],
  ]);
  const requests: string[] = [];
  const call = async (command: string, word: Buffer | string): Promise<NodeReply> => {
    if (command !== 'TIME') requests.push(command === 'DYNAMO' ? String(word) : command);
    return replies.get(String(word))?.shift() ?? null;
  };
  const keys = new KeyImport({ call } as unknown as NodeClient, false);
  const value = Buffer.concat(encodeString(Buffer.from('v')));
  for (const name of ['first', 'second']) {
    await keys.take({
      kind: 'key',
      db: 0,
      name: Buffer.from(name),
      type: STRING_TYPE,
      version: 10,
      value,
      expiryMs: 0,
    });
    await keys.end();
  }
  t.deepEqual(requests, ['EMPTY', 'EMPTY', 'FILL', 'RESTORE', 'FILL']);
  t.is(keys.counts.written, 2);
});
