import test from 'ava';
import type { NodeClient, NodeReply } from '../../../../../server/client/node-client.js';
import { appendFooter } from '../../../../../server/datatypes/rdb/payload.js';
import { KeyExport } from '../../../../../server/migration/import-export/export-keys.js';
import { KeyImport } from '../../../../../server/migration/import-export/import-keys.js';
import { dumped } from '../../datatypes/rdb/words.js';

const KEYS = 100;
const VALUE_BYTES = 256 * 1024;
const VALUE = [dumped({ type: 'string', words: [Buffer.alloc(VALUE_BYTES, 'v')] }), 0, [], []];

function fakeNode(handle: (...words: string[]) => NodeReply | Promise<NodeReply>): NodeClient {
  return { call: async (...words: string[]) => handle(...words) } as unknown as NodeClient;
}

test('an export limits concurrent requests for large values', async (t) => {
  const inFlightCounts: number[] = [];
  let inFlight = 0;
  const node = fakeNode((command, argument) => {
    if (command === 'FUNCTION') return appendFooter([]);
    if (command === 'DYNAMO') return [];
    if (command === 'SELECT') return argument === '0' ? Buffer.from('OK') : new Error('ERR DB index is out of range');
    if (command === 'DBSIZE') return KEYS;
    if (command === 'SCAN') return [Buffer.from('0'), Array.from({ length: KEYS }, (_, at) => Buffer.from(`k${at}`))];
    inFlightCounts.push(++inFlight);
    return new Promise((resolve) =>
      setImmediate(() => {
        inFlight--;
        resolve(VALUE);
      }),
    );
  });
  let bytes = 0;
  const keys = new KeyExport(node, async ({ length }) => {
    bytes += length;
  });
  await keys.run(() => undefined);
  t.is(keys.written, KEYS);
  t.true(bytes > KEYS * VALUE_BYTES);
  t.true(Math.max(...inFlightCounts) <= 64);
  t.true(Math.max(...inFlightCounts.slice(64)) <= 32);
});

test('an export retries after CLUSTERDOWN', async (t) => {
  let isMissing = true;
  const node = fakeNode((command, argument) => {
    if (command === 'FUNCTION') return appendFooter([]);
    if (command === 'DYNAMO') return [];
    if (command === 'SELECT') return argument === '0' ? Buffer.from('OK') : new Error('ERR DB index is out of range');
    if (command === 'DBSIZE') return 1;
    if (command === 'SCAN') return [Buffer.from('0'), [Buffer.from('k')]];
    const reply = isMissing ? new Error('CLUSTERDOWN too few replicas answered') : VALUE;
    isMissing = false;
    return reply;
  });
  const keys = new KeyExport(node, async () => undefined);
  await keys.run(() => undefined);
  t.is(keys.written, 1);
});

test('an import reports a library that fails to load', async (t) => {
  const keys = new KeyImport(
    fakeNode(() => new Error('ERR Error compiling function: it makes no sense')),
    false,
  );
  await keys.take({ kind: 'library', code: Buffer.from('#!lua name=lib\nnonsense') });
  await keys.end();
  t.is(keys.counts.librariesRefused, 1);
  t.deepEqual(keys.examples, ['"#!lua name=lib": ERR Error compiling function: it makes no sense']);
});
