import test from 'ava';
import * as fc from 'fast-check';
import {
  decodeDatabaseRequest,
  decodeResponse,
  decodeRow,
  encodeDatabaseRequest,
  encodeResponse,
  encodeRow,
  NOT_STORED,
  ONCE_STORED,
} from '../../../../../cluster/replicated-config/databases/database-message.js';
import { flushed, swapped, UNTOUCHED } from '../../../../../cluster/replicated-config/databases/database-state.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';

const COUNTER = 1_700_000_000_000_000;
const NODE = 'ab'.repeat(20) as NodeId;
/** Database 1 was flushed; 0 and 2 were swapped by the node `abab…`, one counter later. */
const STATE = swapped(flushed(UNTOUCHED, [1], COUNTER), 0, 2, COUNTER + 1, NODE);

/**
 * Written by hand from the diagram in `database-message.ts`. Must never change: other versions send and store exactly
 * these bytes.
 */
const STATE_BYTES = [
  `${'00'.repeat(8)}00401e18240a0600${'00'.repeat(8 * 14)}`,
  '01401e18240a0600',
  'ab'.repeat(20),
  '020100030405060708090a0b0c0d0e0f',
].join('');
const REST_BYTES = '00'.repeat(8 * 112) + Array.from({ length: 112 }, (_, at) => (16 + at).toString(16)).join('');

test('database requests, responses and rows match the documented layout', (t) => {
  t.is(encodeDatabaseRequest({ when: ONCE_STORED, state: STATE }).toString('hex'), `01${STATE_BYTES}${REST_BYTES}`);
  const response = encodeResponse({ verdict: NOT_STORED, counter: COUNTER, state: STATE });
  t.is(response.toString('hex'), `0200401e18240a0600${STATE_BYTES}${REST_BYTES}`);
  const swept = UNTOUCHED.watermarks.map((_, db) => (db === 15 ? COUNTER : 0));
  const sweptBytes = `${'00'.repeat(8 * 15)}00401e18240a0600`;
  t.is(
    encodeRow({ state: STATE, swept }).toString('hex'),
    STATE_BYTES + sweptBytes + REST_BYTES + '00'.repeat(8 * 112),
  );
});

test('database messages decode despite trailing bytes from a later version', (t) => {
  const later = Buffer.from('later');
  const request = { when: ONCE_STORED, state: STATE };
  t.deepEqual(decodeDatabaseRequest(Buffer.concat([encodeDatabaseRequest(request), later])), request);
  const response = { verdict: NOT_STORED, counter: COUNTER, state: STATE };
  t.deepEqual(decodeResponse(Buffer.concat([encodeResponse(response), later])), response);
  const row = { state: STATE, swept: UNTOUCHED.watermarks };
  t.deepEqual(decodeRow(encodeRow(row)), row);
});

test('any of the databases may be flushed, swept and swapped', (t) => {
  const state = swapped(flushed(STATE, [20, 127], COUNTER), 3, 127, COUNTER + 2, NODE);
  const swept = UNTOUCHED.watermarks.map((_, db) => (db === 20 ? COUNTER : 0));
  t.deepEqual(decodeRow(encodeRow({ state, swept })), { state, swept });
  t.deepEqual(decodeDatabaseRequest(encodeDatabaseRequest({ when: ONCE_STORED, state }))?.state, state);
});

test('a row from a version with 16 databases decodes, with defaults for the rest', (t) => {
  const row = decodeRow(Buffer.from(STATE_BYTES + '00'.repeat(8 * 16), 'hex'));
  t.deepEqual(row, { state: STATE, swept: UNTOUCHED.watermarks });
});

test('truncated database messages and invalid permutations are rejected', (t) => {
  const encoded = encodeDatabaseRequest({ when: ONCE_STORED, state: STATE });
  const older = 1 + STATE_BYTES.length / 2;
  for (let length = 0; length < encoded.length; length++) {
    t.is(decodeDatabaseRequest(encoded.subarray(0, length)) === undefined, length !== older, `${length}`);
  }
  const twice = Buffer.from(encoded);
  twice[twice.length - 1] = 3;
  t.is(decodeDatabaseRequest(twice), undefined, 'two indexes map to one database');
  const beyond = Buffer.from(encoded);
  beyond[beyond.length - 1] = 128;
  t.is(decodeDatabaseRequest(beyond), undefined, 'there is no such database');
  t.is(decodeResponse(Buffer.alloc(0)), undefined);
});

test('the database decoders never throw on random bytes', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 3000 }), (bytes) => {
      decodeDatabaseRequest(Buffer.from(bytes));
      decodeResponse(Buffer.from(bytes));
      decodeRow(Buffer.from(bytes));
    }),
  );
  t.pass();
});
