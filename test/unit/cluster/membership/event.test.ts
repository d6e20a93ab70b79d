import test from 'ava';
import * as fc from 'fast-check';
import { makeEvent, readEvent } from '../../../../cluster/membership/event.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { byMode } from '../../../run-mode.js';
import { anyLog } from './membership-fixtures.js';

const A = 'aa'.repeat(20) as NodeId;
const B = 'bb'.repeat(20) as NodeId;
const C = 'cc'.repeat(20) as NodeId;
const DOT = { counter: 1_700_000_000_000_001, incarnation: '010203040506' };
const MEMBER = { id: B, host: 'node-1', port: 7001, peerPort: 17_001, zone: 'east', weight: 2 };
const HEADER = `010203040506${'01401e18240a0600'}${'aa'.repeat(20)}${'bb'.repeat(20)}`;
const ADDRESS = `591b69420200${'06'}${Buffer.from('node-1').toString('hex')}${'04'}${Buffer.from('east').toString('hex')}`;

test('the membership event encoding is stable', (t) => {
  const golden: [string, Parameters<typeof makeEvent>[2]][] = [
    [`0101${HEADER}${ADDRESS}`, { kind: 'found', node: B, member: MEMBER }],
    [`0102${HEADER}${ADDRESS}`, { kind: 'join', node: B, member: MEMBER }],
    [`0103${HEADER}`, { kind: 'leave', node: B }],
    [`0104${HEADER}`, { kind: 'forget', node: B }],
    [`0105${HEADER}`, { kind: 'gone', node: B }],
    [`0106${HEADER}${ADDRESS}${'cc'.repeat(20)}`, { kind: 'replace', node: B, member: MEMBER, replaced: C }],
    [`0107${HEADER}${ADDRESS}`, { kind: 'update', node: B, member: MEMBER }],
    [`0108${HEADER}026d31`, { kind: 'machine', node: B, machine: 'm1' }],
    [`010b${HEADER}`, { kind: 'neighbours', node: B }],
    [`0109${HEADER}`, { kind: 'spread', node: B }],
  ];
  for (const [hex, content] of golden) {
    const event = makeEvent(DOT, A, content);
    t.is(event.bytes.toString('hex'), hex, content.kind);
    t.deepEqual(readEvent(event.bytes), event);
  }
});

test('membership events round-trip, and are rejected if truncated or extended', async (t) => {
  await fc.assert(
    fc.property(anyLog, (events) => {
      for (const event of events) {
        t.deepEqual(readEvent(event.bytes), event);
        for (let length = 0; length < event.bytes.length; length++) {
          t.is(typeof readEvent(event.bytes.subarray(0, length)), 'string');
        }
        t.is(typeof readEvent(Buffer.concat([event.bytes, Buffer.of(0)])), 'string');
      }
    }),
    { numRuns: byMode(5, 20) },
  );
});

test('an event from a later version is kept verbatim but not interpreted', (t) => {
  const { bytes } = makeEvent(DOT, A, { kind: 'leave', node: B });
  for (const at of [0, 1]) {
    const later = Buffer.from(bytes);
    later[at] = 200;
    t.deepEqual(readEvent(later), { dot: DOT, by: A, content: undefined, bytes: later });
  }
});

test('random bytes decode to an event or an error', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 120 }), (bytes) => {
      const read = readEvent(Buffer.from(bytes));
      t.true(typeof read === 'string' || read.bytes.equals(bytes));
    }),
  );
});
