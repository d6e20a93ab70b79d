import test from 'ava';
import fc from 'fast-check';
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

/** Composed by hand from the drawing in `database-message.ts`. They never change: nodes of other versions send and keep exactly this. */
const STATE_BYTES = [
  `${'00'.repeat(8)}00401e18240a0600${'00'.repeat(8 * 14)}`,
  '01401e18240a0600',
  'ab'.repeat(20),
  '020100030405060708090a0b0c0d0e0f',
].join('');
const REST_BYTES = '00'.repeat(8 * 112) + Array.from({ length: 112 }, (_, at) => (16 + at).toString(16)).join('');

test('a question, an answer and a row are the bytes that were drawn', (t) => {
  t.is(encodeDatabaseRequest({ when: ONCE_STORED, state: STATE }).toString('hex'), `01${STATE_BYTES}${REST_BYTES}`);
  const answer = encodeResponse({ verdict: NOT_STORED, counter: COUNTER, state: STATE });
  t.is(answer.toString('hex'), `0200401e18240a0600${STATE_BYTES}${REST_BYTES}`);
  const swept = UNTOUCHED.watermarks.map((_, db) => (db === 15 ? COUNTER : 0));
  const sweptBytes = `${'00'.repeat(8 * 15)}00401e18240a0600`;
  t.is(
    encodeRow({ state: STATE, swept }).toString('hex'),
    STATE_BYTES + sweptBytes + REST_BYTES + '00'.repeat(8 * 112),
  );
});

test('what was written is read, whatever a later version has put behind it', (t) => {
  const later = Buffer.from('later');
  const question = { when: ONCE_STORED, state: STATE };
  t.deepEqual(decodeDatabaseRequest(Buffer.concat([encodeDatabaseRequest(question), later])), question);
  const answer = { verdict: NOT_STORED, counter: COUNTER, state: STATE };
  t.deepEqual(decodeResponse(Buffer.concat([encodeResponse(answer), later])), answer);
  const row = { state: STATE, swept: UNTOUCHED.watermarks };
  t.deepEqual(decodeRow(encodeRow(row)), row);
});

test('any of the databases may be flushed, swept and swapped', (t) => {
  const state = swapped(flushed(STATE, [20, 127], COUNTER), 3, 127, COUNTER + 2, NODE);
  const swept = UNTOUCHED.watermarks.map((_, db) => (db === 20 ? COUNTER : 0));
  t.deepEqual(decodeRow(encodeRow({ state, swept })), { state, swept });
  t.deepEqual(decodeDatabaseRequest(encodeDatabaseRequest({ when: ONCE_STORED, state }))?.state, state);
});

test('what a node wrote that knew sixteen databases is read, and the others are as they were at first', (t) => {
  const row = decodeRow(Buffer.from(STATE_BYTES + '00'.repeat(8 * 16), 'hex'));
  t.deepEqual(row, { state: STATE, swept: UNTOUCHED.watermarks });
});

test('bytes that are cut off at any place, or name no order of databases, are none', (t) => {
  const whole = encodeDatabaseRequest({ when: ONCE_STORED, state: STATE });
  const older = 1 + STATE_BYTES.length / 2;
  for (let length = 0; length < whole.length; length++) {
    t.is(decodeDatabaseRequest(whole.subarray(0, length)) === undefined, length !== older, `${length}`);
  }
  const twice = Buffer.from(whole);
  twice[twice.length - 1] = 3;
  t.is(decodeDatabaseRequest(twice), undefined, 'a database is meant by two numbers');
  const beyond = Buffer.from(whole);
  beyond[beyond.length - 1] = 128;
  t.is(decodeDatabaseRequest(beyond), undefined, 'there is no such database');
  t.is(decodeResponse(Buffer.alloc(0)), undefined);
});

test('random bytes are read as something or as nothing, and nothing is thrown', (t) => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 3000 }), (bytes) => {
      decodeDatabaseRequest(Buffer.from(bytes));
      decodeResponse(Buffer.from(bytes));
      decodeRow(Buffer.from(bytes));
    }),
  );
  t.pass();
});
