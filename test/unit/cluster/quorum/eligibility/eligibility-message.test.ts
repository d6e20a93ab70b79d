import test from 'ava';
import fc from 'fast-check';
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

function noteOf(standing: { epoch: number; revoked: number; caughtUp: number }, isLast = true): Buffer {
  const standings = new EligibilityTable();
  standings.merge({ node: NODE, ...standing });
  return encodeNote(standings, MEMBERS, isLast);
}

test('what is told is read', (t) => {
  const number = fc.maxSafeNat().map((value) => Math.max(1, value));
  fc.assert(
    fc.property(fc.record({ epoch: number, revoked: number, caughtUp: number }), fc.boolean(), (standing, isLast) => {
      const eligibility = [{ node: NODE, ...standing }];
      t.deepEqual(readEligibilityMessage(noteOf(standing, isLast)), {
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

test('the bytes stay as they are', (t) => {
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

test('whoever does not know how much it owes says that it may be much', (t) => {
  t.deepEqual(encodeHintCount(undefined), Buffer.alloc(4, 0xff));
  t.deepEqual(encodeHintCount(2 ** 40), Buffer.alloc(4, 0xff));
});

test('bytes that are cut off, too many or of an unknown kind are refused', (t) => {
  for (const whole of [noteOf({ epoch: 3, revoked: 2, caughtUp: 1 }), encodeReach(NODE), HINT_COUNT_QUERY]) {
    for (let length = 0; length < whole.length; length++) {
      t.throws(() => readEligibilityMessage(whole.subarray(0, length)), { instanceOf: MalformedFields });
    }
    t.throws(() => readEligibilityMessage(Buffer.concat([whole, Buffer.of(0)])), { instanceOf: MalformedFields });
  }
  t.throws(() => readEligibilityMessage(Buffer.of(9)), { instanceOf: MalformedFields });
});
