import { readFileSync } from 'node:fs';
import test from 'ava';
import * as fc from 'fast-check';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { FRAME_HEADER_BYTES } from '../../../../cluster/wire/frames.js';
import { AS_LEADER, keyError } from '../../../../cluster/wire/limits.js';
import {
  appendClosing,
  appendForwardTogether,
  appendFrame,
  appendGet,
  appendGetReply,
  appendPut,
  appendPutHinted,
  appendPutReply,
  CLOSING_CODES,
  DECLINED,
  FORWARD,
  FORWARD_REPLY,
  GetFields,
  GetReplyFields,
  MESSAGES,
  PING,
  PONG,
  PutFields,
  PutHintedFields,
  QUERY,
  readClosing,
} from '../../../../cluster/wire/messages.js';
import { OutBuffer } from '../../../../cluster/wire/out-buffer.js';
import { appendPutTogether, expectRowKeys, RowGroupFields, rowGroupBytes } from '../../../../cluster/wire/row-group.js';
import { addressAt } from '../../address-at.js';
import { GOLDEN, KEY, OBJECT } from './golden.js';

function appended(append: (out: OutBuffer) => void): Buffer {
  const out = new OutBuffer();
  append(out);
  return Buffer.from(out.bytes.subarray(0, out.length));
}

const TARGET = 'aa'.repeat(20) as NodeId;
const BODY = FRAME_HEADER_BYTES;
const ROWS = { addresses: [addressAt(255, 15, KEY), addressAt(0, 0, 'k')], objects: [OBJECT, OBJECT], isAtomic: true };

test('messages encode to the golden bytes', (t) => {
  const rows: [Buffer, (out: OutBuffer) => void][] = [
    [GOLDEN.put, (out) => appendPut(out, 1, addressAt(255, 15, KEY), 1, OBJECT, OBJECT.length)],
    [GOLDEN.putHinted, (out) => appendPutHinted(out, 5, TARGET, addressAt(255, 15, KEY), 1, OBJECT, OBJECT.length)],
    [GOLDEN.putTogether, (out) => appendPutTogether(out, 5, TARGET, ROWS, rowGroupBytes(ROWS), 1)],
    [GOLDEN.putReply, (out) => appendPutReply(out, 1, 0)],
    [GOLDEN.get, (out) => appendGet(out, 2, addressAt(255, 15, KEY), 0xdeadbeef)],
    [GOLDEN.getReplyNothing, (out) => appendGetReply(out, 2, false, undefined, 0)],
    [GOLDEN.getReplySame, (out) => appendGetReply(out, 2, true, undefined, 0)],
    [GOLDEN.getReplyObject, (out) => appendGetReply(out, 2, false, OBJECT, OBJECT.length)],
    [GOLDEN.forward, (out) => appendFrame(out, FORWARD, 3, Buffer.from('do this'))],
    [GOLDEN.forwardTogether, (out) => appendForwardTogether(out, 3, 2, Buffer.from('do this'))],
    [GOLDEN.forwardReply, (out) => appendFrame(out, FORWARD_REPLY, 3, Buffer.from('done'))],
    [GOLDEN.query, (out) => appendFrame(out, QUERY, 4, Buffer.from('how many'))],
    [GOLDEN.declined, (out) => appendFrame(out, DECLINED, 4, undefined)],
    [GOLDEN.ping, (out) => appendFrame(out, PING, 7, undefined)],
    [GOLDEN.pong, (out) => appendFrame(out, PONG, 7, undefined)],
    [GOLDEN.closing, (out) => appendClosing(out, 'stopping', 'the node stops')],
  ];
  for (const [golden, append] of rows) t.deepEqual(appended(append), golden);
});

test('the golden bytes decode to the expected fields', (t) => {
  const put = new PutFields();
  t.is(put.read(GOLDEN.put, BODY, GOLDEN.put.length, 256), undefined);
  t.like(put, { address: addressAt(255, 15, KEY), durability: 1, object: OBJECT });
  const hinted = new PutHintedFields();
  t.is(hinted.read(GOLDEN.putHinted, BODY, GOLDEN.putHinted.length, 256), undefined);
  t.is(hinted.target, TARGET);
  t.like(hinted.put, { address: addressAt(255, 15, KEY), durability: 1, object: OBJECT });
  const together = new RowGroupFields();
  t.is(together.read(GOLDEN.putTogether, BODY, GOLDEN.putTogether.length, 256), undefined);
  t.like(together, { target: TARGET, durability: 1, ...ROWS });
  const get = new GetFields();
  t.is(get.read(GOLDEN.get, BODY, GOLDEN.get.length, 256), undefined);
  t.like(get, { address: addressAt(255, 15, KEY), fingerprint: 0xdeadbeef });
  const reply = new GetReplyFields();
  t.is(reply.read(GOLDEN.getReplySame, BODY, GOLDEN.getReplySame.length), undefined);
  t.like(reply, { same: true, object: undefined });
  t.is(reply.read(GOLDEN.getReplyNothing, BODY, GOLDEN.getReplyNothing.length), undefined);
  t.like(reply, { same: false, object: undefined });
  t.is(reply.read(GOLDEN.getReplyObject, BODY, GOLDEN.getReplyObject.length), undefined);
  t.like(reply, { same: false, object: OBJECT });
  t.is(readClosing(GOLDEN.closing, BODY, GOLDEN.closing.length), 'stopping: the node stops');
});

test('a truncated put or get is rejected with a reason', (t) => {
  const put = new PutFields();
  const hinted = new PutHintedFields();
  const get = new GetFields();
  const reply = new GetReplyFields();
  for (let end = BODY; end < GOLDEN.putHinted.length; end++) {
    t.is(typeof hinted.read(GOLDEN.putHinted, BODY, end, 256), 'string');
  }
  const together = new RowGroupFields();
  const firstRowEnds = BODY + 21 + 11 + KEY.length + OBJECT.length;
  for (let end = BODY; end < GOLDEN.putTogether.length; end++) {
    const error = together.read(GOLDEN.putTogether, BODY, end, 256);
    t.is(typeof error, end === firstRowEnds ? 'undefined' : 'string', `cut at ${end}`);
    expectRowKeys({ expect: () => undefined, fetch: () => undefined }, GOLDEN.putTogether, BODY, end);
  }
  for (let end = BODY; end < GOLDEN.put.length; end++) t.is(typeof put.read(GOLDEN.put, BODY, end, 256), 'string');
  for (let end = BODY; end < BODY + 7; end++) t.is(typeof get.read(GOLDEN.get, BODY, end, 256), 'string');
  for (let end = BODY; end < GOLDEN.getReplyObject.length; end++) {
    t.is(typeof reply.read(GOLDEN.getReplyObject, BODY, end), 'string');
  }
});

test('fields out of bounds are refused with a reason', (t) => {
  const put = (partition: number, db: number, durability: number, key: string, object: Buffer) => {
    const bytes = appended((out) =>
      appendPut(out, 1, addressAt(partition, db, key), durability, object, object.length),
    );
    return new PutFields().read(bytes, BODY, bytes.length, 128);
  };
  t.is(put(127, 15, 2, 'k'.repeat(65_536), OBJECT), undefined);
  t.is(put(0, 0, 0, '', OBJECT), undefined);
  t.regex(put(128, 0, 0, 'k', OBJECT) ?? '', /partition 128/);
  t.is(
    put(0, 255, 0, 'k'.repeat(131_076), OBJECT),
    undefined,
    'an element key holds both the collection key and the element name',
  );
  t.regex(keyError(128, 67_174_404) ?? '', /key of 67174404/);
  t.regex(put(0, 0, 3, 'k', OBJECT) ?? '', /durability 3/);
  t.regex(put(0, 0, 0, 'k'.repeat(65_537), OBJECT) ?? '', /key of 65537/);
  t.regex(put(0, 0, 0, 'k', Buffer.concat([OBJECT, OBJECT])) ?? '', /trailing bytes/);
  const get = (partition: number, db: number, key: string) => {
    const bytes = appended((out) => appendGet(out, 1, addressAt(partition, db, key), 0));
    return new GetFields().read(bytes, BODY, bytes.length, 128);
  };
  t.is(get(127, 15, 'k'.repeat(65_536)), undefined);
  t.regex(get(128, 0, 'k') ?? '', /partition 128/);
  t.is(get(0, 255, 'k'.repeat(131_076)), undefined);
  t.regex(get(0, 0, 'k'.repeat(65_537)) ?? '', /key of 65537/);
  t.regex(new GetReplyFields().read(Buffer.from([3]), 0, 1) ?? '', /verdict 3/);
  t.regex(new GetReplyFields().read(Buffer.from([1, 0]), 0, 2) ?? '', /trailing bytes/);
});

test('a row group round-trips, and its keys are announced for prefetching', async (t) => {
  const binary = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
  const address = fc
    .tuple(fc.nat(255), fc.nat(127), binary)
    .map(([partition, db, key]) => addressAt(partition, db, key));
  await fc.assert(
    fc.property(fc.array(address, { minLength: 1, maxLength: 8 }), fc.nat(2), fc.nat(7), (addresses, d, flags) => {
      const [isAtomic, isFromLeader] = [(flags & 1) === 1, (flags & 2) === 2];
      const rows = { addresses, objects: addresses.map(() => OBJECT), isAtomic, isFromLink: (flags & 4) === 4 };
      const target = addresses.length % 2 === 0 ? TARGET : undefined;
      const bytes = appended((out) =>
        appendPutTogether(out, 1, target, rows, rowGroupBytes(rows), isFromLeader ? d | AS_LEADER : d),
      );
      const fields = new RowGroupFields();
      t.is(fields.read(bytes, BODY, bytes.length, 256), undefined);
      t.deepEqual({ ...fields }, { target, durability: d, isFromLeader, ...rows });
      const announced: string[] = [];
      const expect = (db: number, from: Buffer, start: number, end: number) =>
        announced.push(`${db} ${from.toString('latin1', start, end)}`);
      expectRowKeys({ expect, fetch: () => undefined }, bytes, BODY, bytes.length);
      t.deepEqual(
        announced,
        addresses.map(({ db, key }) => `${db} ${key}`),
      );
    }),
  );
});

test('rows with fields out of bounds are refused with a reason', (t) => {
  const read = (partition: number, db: number, d: number, key: string, object: Buffer) => {
    const rows = { addresses: [addressAt(partition, db, key)], objects: [object], isAtomic: true };
    const bytes = appended((out) => appendPutTogether(out, 1, undefined, rows, rowGroupBytes(rows), d));
    return new RowGroupFields().read(bytes, BODY, bytes.length, 128) ?? '';
  };
  t.is(read(127, 127, 2, 'k'.repeat(65_536), OBJECT), '');
  t.regex(read(128, 0, 0, 'k', OBJECT), /partition 128/);
  t.regex(read(0, 0, 3, 'k', OBJECT), /durability 3/);
  t.regex(read(0, 0, 0, 'k'.repeat(65_537), OBJECT), /key of 65537/);
  t.regex(read(0, 0, 0, 'k', Buffer.concat([OBJECT, OBJECT])), /trailing bytes/);
});

test('PUT and GET_REPLY round-trip for any key, and omit the record trailer', async (t) => {
  const binary = fc.uint8Array({ maxLength: 80 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
  await fc.assert(
    fc.property(
      fc.nat(255),
      fc.nat(15),
      fc.nat(2),
      binary,
      fc.constantFrom(0, 8, 100),
      (partition, db, d, key, tail) => {
        const record = Buffer.concat([OBJECT, Buffer.alloc(tail, 0xdd)]);
        const out = new OutBuffer();
        appendPut(out, 9, addressAt(partition, db, key), d, record, OBJECT.length);
        const end = out.length;
        appendGetReply(out, 10, false, record, OBJECT.length);
        const put = new PutFields();
        t.is(put.read(out.bytes, BODY, end, 256), undefined);
        t.like(put, { address: addressAt(partition, db, key), durability: d, object: OBJECT });
        const reply = new GetReplyFields();
        t.is(reply.read(out.bytes, end + BODY, out.length), undefined);
        t.deepEqual(reply.object, OBJECT);
      },
    ),
  );
});

test('a closing reason from an untrusted peer is sanitized for the log', (t) => {
  const bytes = appended((out) => appendClosing(out, 'busy', `\u001b[2J\n${'x'.repeat(1000)}`));
  const text = readClosing(bytes, BODY, bytes.length);
  t.regex(text, /^busy: \?\[2J\?x+$/);
  t.true(text.length < 420);
  t.is(readClosing(Buffer.from([200, 0, 65]), 0, 3), 'code 200: A');
  t.is(readClosing(Buffer.from([200]), 0, 1), 'no reason given');
});

test('PROTOCOL.md has a row for each kind and each closing code', (t) => {
  // A formatter may pad the cells.
  const oneSpace = (text: string) => text.replace(/ +/g, ' ');
  const text = oneSpace(readFileSync('cluster/wire/PROTOCOL.md', 'utf8'));
  for (const { kind, name, from, body } of MESSAGES) {
    t.true(text.includes(oneSpace(`| ${kind} | ${name} | ${from} | ${body} |`)), name);
  }
  for (const [name, code] of Object.entries(CLOSING_CODES)) t.true(text.includes(`| ${code} | ${name} |`), name);
  t.is(new Set(MESSAGES.map(({ kind }) => kind)).size, MESSAGES.length);
});
