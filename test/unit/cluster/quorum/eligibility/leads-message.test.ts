import test from 'ava';
import fc from 'fast-check';
import { MalformedFields } from '../../../../../cluster/bytes/byte-fields.js';
import {
  ASK_OWED,
  encodeNote,
  encodeOwed,
  encodeReach,
  readLeadsMessage,
} from '../../../../../cluster/quorum/eligibility/leads-message.js';
import { Standings } from '../../../../../cluster/quorum/eligibility/standings.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';

const NODE = 'ab'.repeat(20) as NodeId;
const MEMBERS = Buffer.alloc(16, 7);

function noteOf(standing: { in: number; out: number; whole: number }, isLast = true): Buffer {
  const standings = new Standings();
  standings.take({ node: NODE, ...standing });
  return encodeNote(standings, MEMBERS, isLast);
}

test('what is told is read', (t) => {
  const number = fc.maxSafeNat().map((value) => Math.max(1, value));
  fc.assert(
    fc.property(fc.record({ in: number, out: number, whole: number }), fc.boolean(), (standing, isLast) => {
      const standings = [{ node: NODE, ...standing }];
      t.deepEqual(readLeadsMessage(noteOf(standing, isLast)), { kind: 'note', isLast, members: MEMBERS, standings });
    }),
  );
  t.deepEqual(readLeadsMessage(encodeReach(NODE)), { kind: 'reach', node: NODE });
  t.deepEqual(readLeadsMessage(ASK_OWED), { kind: 'owed' });
});

test('the bytes stay as they are', (t) => {
  const node = 'ab'.repeat(20);
  const members = '07'.repeat(16);
  t.is(
    noteOf({ in: 3, out: 2, whole: 1 }).toString('hex'),
    `0101${members}01000000${node}030000000000000002000000000000000100000000000000`,
  );
  t.is(encodeReach(NODE).toString('hex'), `02${node}`);
  t.is(ASK_OWED.toString('hex'), '03');
  t.is(encodeOwed(258).toString('hex'), '02010000');
});

test('whoever does not know how much it owes says that it may be much', (t) => {
  t.deepEqual(encodeOwed(undefined), Buffer.alloc(4, 0xff));
  t.deepEqual(encodeOwed(2 ** 40), Buffer.alloc(4, 0xff));
});

test('bytes that are cut off, too many or of an unknown kind are refused', (t) => {
  for (const whole of [noteOf({ in: 3, out: 2, whole: 1 }), encodeReach(NODE), ASK_OWED]) {
    for (let length = 0; length < whole.length; length++) {
      t.throws(() => readLeadsMessage(whole.subarray(0, length)), { instanceOf: MalformedFields });
    }
    t.throws(() => readLeadsMessage(Buffer.concat([whole, Buffer.of(0)])), { instanceOf: MalformedFields });
  }
  t.throws(() => readLeadsMessage(Buffer.of(9)), { instanceOf: MalformedFields });
});
