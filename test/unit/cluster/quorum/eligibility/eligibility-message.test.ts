import test from 'ava';
import * as fc from 'fast-check';
import { MalformedFields } from '../../../../../cluster/bytes/byte-fields.js';
import {
  encodeHintCount,
  encodeNote,
  encodeReach,
  HINT_COUNT_QUERY,
  readEligibilityMessage,
} from '../../../../../cluster/quorum/eligibility/eligibility-message.js';
import { EligibilityTable } from '../../../../../cluster/quorum/eligibility/eligibility-table.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';

const NODE = 'ab'.repeat(20) as NodeId;
const MEMBERS = Buffer.alloc(16, 7);

function noteOf(entry: { epoch: number; revoked: number; caughtUp: number }, isLast = true): Buffer {
  const table = new EligibilityTable();
  table.merge({ node: NODE, ...entry });
  return encodeNote(table, MEMBERS, isLast);
}

test('eligibility messages survive encoding and decoding', async (t) => {
  const number = fc.maxSafeNat().map((value) => Math.max(1, value));
  await fc.assert(
    fc.property(fc.record({ epoch: number, revoked: number, caughtUp: number }), fc.boolean(), (entry, isLast) => {
      const eligibility = [{ node: NODE, ...entry }];
      t.deepEqual(readEligibilityMessage(noteOf(entry, isLast)), {
        kind: 'note',
        isLast,
        members: MEMBERS,
        eligibility,
      });
    }),
  );
  t.deepEqual(readEligibilityMessage(encodeReach(NODE)), { kind: 'reach', node: NODE });
  t.deepEqual(readEligibilityMessage(HINT_COUNT_QUERY), { kind: 'owed' });
});

test('the eligibility message encoding is stable', (t) => {
  const node = 'ab'.repeat(20);
  const members = '07'.repeat(16);
  t.is(
    noteOf({ epoch: 3, revoked: 2, caughtUp: 1 }).toString('hex'),
    `0101${members}01000000${node}030000000000000002000000000000000100000000000000`,
  );
  t.is(encodeReach(NODE).toString('hex'), `02${node}`);
  t.is(HINT_COUNT_QUERY.toString('hex'), '03');
  t.is(encodeHintCount(258).toString('hex'), '02010000');
});

test('an unknown or huge hint count is encoded as the maximum', (t) => {
  t.deepEqual(encodeHintCount(undefined), Buffer.alloc(4, 0xff));
  t.deepEqual(encodeHintCount(2 ** 40), Buffer.alloc(4, 0xff));
});

test('truncated, overlong and unknown eligibility messages are rejected', (t) => {
  for (const encoded of [noteOf({ epoch: 3, revoked: 2, caughtUp: 1 }), encodeReach(NODE), HINT_COUNT_QUERY]) {
    for (let length = 0; length < encoded.length; length++) {
      t.throws(() => readEligibilityMessage(encoded.subarray(0, length)), { instanceOf: MalformedFields });
    }
    t.throws(() => readEligibilityMessage(Buffer.concat([encoded, Buffer.of(0)])), { instanceOf: MalformedFields });
  }
  t.throws(() => readEligibilityMessage(Buffer.of(9)), { instanceOf: MalformedFields });
});
