import test from 'ava';
import * as fc from 'fast-check';
import {
  POOLED_BUFFER_BYTES_MAX,
  REPLY_BYTES_INITIAL,
  REPLY_CHUNK_BYTES,
  ZERO_COPY_REPLY_BYTES_MIN,
} from '../../../../../server/protocol/resp/limits.js';
import { ReplyBuffer, type RespVersion } from '../../../../../server/protocol/resp/reply-buffer.js';
import { BufferPool } from '../../../../../server/protocol/resp/reply-memory.js';

type Write = (out: ReplyBuffer) => void;

function text(write: Write, resp: RespVersion = 2): string {
  const out = new ReplyBuffer(new BufferPool());
  out.resp = resp;
  write(out);
  return drain(out).toString('latin1');
}

/** Empties the buffer chunk by chunk, as a socket would, and returns its bytes. */
function drain(out: ReplyBuffer): Buffer {
  const pieces: Buffer[] = [];
  while (out.length > 0) {
    pieces.push(out.first());
    out.dropFirst();
  }
  return Buffer.concat(pieces);
}

/** Each write with its expected RESP2 encoding, and its RESP3 encoding if that differs. */
const REPLIES: readonly [write: Write, resp2: string, resp3?: string][] = [
  [(out) => out.ok(), '+OK\r\n'],
  [(out) => out.simple('PONG'), '+PONG\r\n'],
  [(out) => out.error('ERR syntax error'), '-ERR syntax error\r\n'],
  [(out) => out.error('ERR a\r\nb\nc\r\n\n'), '-ERR a  b c\r\n'],
  [(out) => out.error("ERR got '\xff'", 'latin1'), "-ERR got '\xff'\r\n"],
  [(out) => out.error('ERR ü'), '-ERR \xc3\xbc\r\n'],
  [(out) => out.integer(0), ':0\r\n'],
  [(out) => out.integer(-1), ':-1\r\n'],
  [(out) => out.integer(2147483648), ':2147483648\r\n'],
  [(out) => out.integer(-9223372036854775808n), ':-9223372036854775808\r\n'],
  [(out) => out.bulk(Buffer.from('a\r\nb')), '$4\r\na\r\nb\r\n'],
  [(out) => out.bulk(new Uint8Array(0)), '$0\r\n\r\n'],
  [(out) => out.bulkSlice(Buffer.from('abcdef'), 2, 4), '$2\r\ncd\r\n'],
  [(out) => out.bulkText('äö'), '$4\r\n\xc3\xa4\xc3\xb6\r\n'],
  [(out) => out.nullBulk(), '$-1\r\n', '_\r\n'],
  [(out) => out.nullArray(), '*-1\r\n', '_\r\n'],
  [(out) => out.array(12), '*12\r\n'],
  [(out) => out.map(3), '*6\r\n', '%3\r\n'],
  [(out) => out.set(3), '*3\r\n', '~3\r\n'],
  [(out) => out.push(3), '*3\r\n', '>3\r\n'],
  [(out) => out.double(1.5), '$3\r\n1.5\r\n', ',1.5\r\n'],
  [(out) => out.double(-0), '$2\r\n-0\r\n', ',-0\r\n'],
  [(out) => out.double(Number.POSITIVE_INFINITY), '$3\r\ninf\r\n', ',inf\r\n'],
  [(out) => out.double(Number.NEGATIVE_INFINITY), '$4\r\n-inf\r\n', ',-inf\r\n'],
  [(out) => out.double(Number.NaN), '$3\r\nnan\r\n', ',nan\r\n'],
  [(out) => out.boolean(true), ':1\r\n', '#t\r\n'],
  [(out) => out.boolean(false), ':0\r\n', '#f\r\n'],
  [(out) => out.verbatim('txt', 'hällo'), '$6\r\nh\xc3\xa4llo\r\n', '=10\r\ntxt:h\xc3\xa4llo\r\n'],
  [(out) => out.bigNumber(2n ** 70n), '$22\r\n1180591620717411303424\r\n', '(1180591620717411303424\r\n'],
];

test('every reply type is encoded correctly in RESP2 and RESP3', (t) => {
  for (const [write, resp2, resp3] of REPLIES) {
    t.is(text(write), resp2);
    t.is(text(write, 3), resp3 ?? resp2);
  }
});

test('replies of any number and size are concatenated in order', async (t) => {
  const pool = new BufferPool();
  const reply = fc.oneof(
    fc.nat({ max: REPLIES.length - 1 }).map((i): [Write, string] => [REPLIES[i]?.[0] ?? t.fail, REPLIES[i]?.[1] ?? '']),
    fc.maxSafeInteger().map((n): [Write, string] => [(out) => out.integer(n), `:${n}\r\n`]),
    fc
      .oneof(fc.nat({ max: 20_000 }), fc.nat({ max: 3 * REPLY_CHUNK_BYTES }))
      .map((n): [Write, string] => [(out) => out.bulk(Buffer.alloc(n, 'b')), `$${n}\r\n${'b'.repeat(n)}\r\n`]),
    fc
      .nat({ max: 5_000 })
      .map((n): [Write, string] => [(out) => out.bulkText('t'.repeat(n)), `$${n}\r\n${'t'.repeat(n)}\r\n`]),
    fc.nat({ max: 5_000 }).map((n): [Write, string] => [(out) => out.error('e'.repeat(n)), `-${'e'.repeat(n)}\r\n`]),
  );
  await fc.assert(
    fc.property(fc.array(fc.tuple(reply, fc.nat({ max: 9 })), { maxLength: 100 }), (replies) => {
      const out = new ReplyBuffer(pool);
      const all = new ReplyBuffer(pool);
      const pieces: Buffer[] = [];
      for (const [[write], what] of replies) {
        write(out);
        if (what > 6) continue;
        all.append(out);
        out.clear();
        if (what > 1) continue;
        pieces.push(Buffer.from(all.first()));
        const memory = all.dropFirst();
        if (memory !== undefined) pool.release(memory);
      }
      all.append(out);
      out.clear();
      const expected = replies.map(([[, bytes]]) => bytes).join('');
      const before = Buffer.concat(pieces).length;
      t.is(all.length, expected.length - before);
      t.true(Buffer.concat([...pieces, drain(all)]).toString('latin1') === expected);
      t.is(all.length, 0);
    }),
    { numRuns: 50 },
  );
});

test('small buffers are reused, but large buffers and those still in use are not', (t) => {
  const pool = new BufferPool();
  const out = new ReplyBuffer(pool);
  out.ok();
  const first = out.first().buffer;
  t.is(first.byteLength, REPLY_BYTES_INITIAL);
  out.clear();
  out.ok();
  t.is(out.first().buffer, first);
  t.is(out.dropFirst()?.buffer, first);
  out.ok();
  t.not(out.first().buffer, first);
  out.bulk(Buffer.alloc(POOLED_BUFFER_BYTES_MAX));
  const large = out.first().buffer;
  out.clear();
  for (let i = 0; i < 3; i++) {
    const next = new ReplyBuffer(pool);
    next.ok();
    t.not(next.first().buffer, large);
  }
});

test('a large reply grows in pooled chunks without moving written data', (t) => {
  const pool = new BufferPool();
  const out = new ReplyBuffer(pool);
  const write = (): void => {
    for (let i = 0; i < 20_000; i++) out.bulkText('fifty bytes or so of a reply that goes on and on .');
  };
  write();
  const total = out.length;
  const seen = new Set<ArrayBufferLike>();
  const take = (): void => {
    while (out.length > 0) {
      const piece = out.first();
      t.true(piece.length <= REPLY_CHUNK_BYTES);
      t.true(piece.length >= ZERO_COPY_REPLY_BYTES_MIN || piece.length === out.length);
      const memory = out.dropFirst();
      t.is(memory?.buffer, piece.buffer);
      if (memory !== undefined) pool.release(memory);
      if (memory?.length === REPLY_CHUNK_BYTES) seen.add(memory.buffer);
    }
  };
  take();
  const chunks = seen.size;
  t.true(chunks >= Math.floor(total / REPLY_CHUNK_BYTES) - 1);
  write();
  take();
  t.is(seen.size, chunks);
});

test('medium-sized buffers are reused, but shared buffers never enter the pool', (t) => {
  const pool = new BufferPool();
  const out = new ReplyBuffer(pool);
  const value = Buffer.alloc(4 * POOLED_BUFFER_BYTES_MAX, 'v');
  const memoryOfOne = (): Buffer => {
    out.bulk(value);
    const memory = out.dropFirst();
    if (memory === undefined) return t.fail() as never;
    pool.release(memory);
    return memory;
  };
  t.is(memoryOfOne(), memoryOfOne());
  for (const bytes of [REPLY_CHUNK_BYTES, 4 * POOLED_BUFFER_BYTES_MAX]) {
    out.share(Buffer.alloc(bytes, 's'));
    t.is(out.first().length, bytes);
    t.is(out.dropFirst(), undefined);
  }
});

test('a large string is appended without copying and drained in chunks', (t) => {
  const pool = new BufferPool();
  const out = new ReplyBuffer(pool);
  const own = new ReplyBuffer(pool);
  const value = Buffer.alloc(5 * REPLY_CHUNK_BYTES, 'v');
  own.bulk(value);
  const memory = own.first().buffer;
  out.ok();
  out.append(own);
  t.is(own.length, 0);
  t.is(out.first().toString(), '+OK\r\n');
  out.dropFirst();
  t.is(out.first().buffer, memory);
  const pieces: Buffer[] = [];
  let freed: Buffer | undefined;
  while (out.length > 0) {
    t.is(freed, undefined);
    pieces.push(out.first());
    freed = out.dropFirst();
  }
  t.is(freed?.buffer, memory);
  t.is(pieces.length, 6);
  t.true(pieces.every(({ length }) => length <= REPLY_CHUNK_BYTES));
  t.true(Buffer.concat(pieces).equals(Buffer.from(`$${value.length}\r\n${value.toString()}\r\n`)));
});

test('an error with very many line breaks is flattened to one line', (t) => {
  const ends = '\r\n'.repeat(200_000);
  t.is(
    text((out) => out.error(`ERR ${ends}x${ends}`)),
    `-ERR ${' '.repeat(400_000)}x\r\n`,
  );
});

test('an oversized reply stays within the memory limit and is marked overfull', (t) => {
  const outputBytesMax = 100_000;
  const out = new ReplyBuffer(new BufferPool(), { outputBytesMax });
  const value = Buffer.alloc(5_000, 'v');
  for (let i = 0; i < 1_000; i++) {
    out.bulk(value);
    out.array(3);
    t.true(out.length <= outputBytesMax);
    t.true(out.first().buffer.byteLength <= outputBytesMax);
  }
  t.true(out.isOverfull);
  out.clear();
  t.false(out.isOverfull);
  out.bulk(value);
  t.false(out.isOverfull);
  t.is(out.length, value.length + '$5000\r\n\r\n'.length);
});

test('a reply whose chunks together exceed the limit is marked overfull and releases them', (t) => {
  const outputBytesMax = 5 * REPLY_CHUNK_BYTES;
  const pool = new BufferPool();
  const out = new ReplyBuffer(pool, { outputBytesMax });
  while (!out.isOverfull) {
    out.bulk(Buffer.alloc(5_000, 'v'));
    t.true(out.length <= outputBytesMax);
  }
  t.true(out.length < REPLY_CHUNK_BYTES);
  const other = new ReplyBuffer(pool, { outputBytesMax });
  out.clear();
  while (other.length <= outputBytesMax / 2) other.bulk(Buffer.alloc(5_000, 'v'));
  while (out.length <= outputBytesMax / 2) out.bulk(Buffer.alloc(5_000, 'v'));
  out.append(other);
  t.true(out.isOverfull);
  t.is(out.length, 0);
});
