import test, { type ExecutionContext } from 'ava';
import fc from 'fast-check';
import {
  ARGUMENTS_MAX,
  LINE_BYTES_MAX,
  type RequestLimits,
  RUN_REQUESTS_MAX,
} from '../../../../../server/protocol/resp/limits.js';
import { RequestReader, RequestRun, type RequestSink } from '../../../../../server/protocol/resp/request-reader.js';

const LIMITS: RequestLimits = { bulkBytesMax: 512 * 1024 * 1024, queryBufferBytesMax: 64 * 1024 * 1024 };

/** What came out of a reader: requests as lists of latin1 strings, then what ended it, if anything did. */
interface Heard {
  readonly requests: string[][];
  readonly faults: string[];
}

function readerOf(limits: RequestLimits = LIMITS): { reader: RequestReader; heard: Heard } {
  const heard: Heard = { requests: [], faults: [] };
  const reader = new RequestReader(limits, {
    request: (args) => heard.requests.push(args.map((arg) => arg.toString('latin1'))),
    keep: Buffer.from,
    protocolError: (text) => heard.faults.push(text),
    queryBufferFull: () => heard.faults.push('query buffer full'),
  });
  return { reader, heard };
}

/** Of a taker: what it hears of faults where there should be none. */
function faultless(t: ExecutionContext): Pick<RequestSink, 'keep' | 'protocolError' | 'queryBufferFull'> {
  return { keep: Buffer.from, protocolError: (text) => t.fail(text), queryBufferFull: () => t.fail() };
}

function read(chunks: readonly (string | Buffer)[], limits?: RequestLimits): Heard {
  const { reader, heard } = readerOf(limits);
  for (const chunk of chunks) {
    const lent = Buffer.from(chunk as string, 'latin1');
    reader.feed(lent);
    lent.fill('?');
  }
  return heard;
}

function encode(args: readonly Uint8Array[]): Buffer {
  const parts = args.flatMap((arg) => [Buffer.from(`$${arg.length}\r\n`), arg, Buffer.from('\r\n')]);
  return Buffer.concat([Buffer.from(`*${args.length}\r\n`), ...parts]);
}

/** Streams and the requests in them. */
const VECTORS: readonly [name: string, stream: string, requests: readonly (readonly string[])[]][] = [
  ['one command', '*1\r\n$4\r\nPING\r\n', [['PING']]],
  ['an empty argument', '*2\r\n$4\r\nECHO\r\n$0\r\n\r\n', [['ECHO', '']]],
  ['ends of line inside an argument', '*2\r\n$4\r\nECHO\r\n$6\r\n\r\n*1\r\n\r\n', [['ECHO', '\r\n*1\r\n']]],
  ['every byte', `*1\r\n$256\r\n${bytes256()}\r\n`, [[bytes256()]]],
  ['a pipeline', '*1\r\n$1\r\na\r\n*2\r\n$1\r\nb\r\n$2\r\ncc\r\n*1\r\n$1\r\nd\r\n', [['a'], ['b', 'cc'], ['d']]],
  ['requests for nothing', '*0\r\n*1\r\n$1\r\na\r\n*-1\r\n*-10\r\n*1\r\n$1\r\nb\r\n', [['a'], ['b']]],
  ['inline commands', 'PING\r\nSET a "b c"\n', [['PING'], ['SET', 'a', 'b c']]],
  ['empty lines', '\r\n\n  \r\nPING\n\r\n', [['PING']]],
  ['inline and arrays mixed', 'a\r\n*1\r\n$1\r\nb\r\nc\n*1\r\n$1\r\nd\r\n', [['a'], ['b'], ['c'], ['d']]],
  ['ends of line that nobody looks at', '*1\rx$4\rxPINGxx*1\r\n$1\r\na\r\n', [['PING'], ['a']]],
  ['a NUL in an inline command', 'a\0b c\r\n', [['a\0b', 'c']]],
];

/** Streams that end in what redis-server 7.0.15 answers with this error before it closes. */
const FAULTS: readonly [stream: string, requests: number, text: string][] = [
  ['*1\r\nxPING\r\n', 0, "Protocol error: expected '$', got 'x'"],
  ['*1\r\n\r\n', 0, "Protocol error: expected '$', got '\r'"],
  ['*1\r\n\n\r\n', 0, "Protocol error: expected '$', got '\n'"],
  ['*1\r\n\xff\r\n', 0, "Protocol error: expected '$', got '\xff'"],
  ['*3\r\n$4\r\nPING\r\n:3\r\n', 0, "Protocol error: expected '$', got ':'"],
  ['*1\r\n$4\r\nPING\r\n*1\r\n*\r\n', 1, "Protocol error: expected '$', got '*'"],
  ...['a', '', '-', '-0', '00', '01', '+1', '1 ', '99999999999999999999', '-9223372036854775809']
    .map((count) => [`*${count}\r\n`, 0, 'Protocol error: invalid multibulk length'] as const)
    .map(([a, b, c]): [string, number, string] => [a, b, c]),
  ...['-1', '536870913', '', '01', '4 ', '+4', '4xx', '99999999999999999999'].map(
    (length): [string, number, string] => [`PING\r\n*1\r\n$${length}\r\n`, 1, 'Protocol error: invalid bulk length'],
  ),
  ['PING\r\nPING "a\r\n', 1, 'Protocol error: unbalanced quotes in request'],
  ["PING 'a'b\r\n", 0, 'Protocol error: unbalanced quotes in request'],
  ['a'.repeat(LINE_BYTES_MAX + 1), 0, 'Protocol error: too big inline request'],
  [`*${'1'.repeat(LINE_BYTES_MAX)}`, 0, 'Protocol error: too big mbulk count string'],
  [`*1\r\n$${'1'.repeat(LINE_BYTES_MAX)}`, 0, 'Protocol error: too big bulk count string'],
  [`*1\r\nx${'1'.repeat(LINE_BYTES_MAX)}`, 0, 'Protocol error: too big bulk count string'],
];

/** Streams that redis-server waits to hear more of. */
const UNFINISHED = [
  'a'.repeat(LINE_BYTES_MAX),
  `*${'1'.repeat(LINE_BYTES_MAX - 1)}`,
  `*${ARGUMENTS_MAX}\r\n`,
  '*1\r\n$536870912\r\n',
  '*1\r',
  '*a',
  '*1\r\nx',
];

function bytes256(): string {
  return Buffer.from(Array.from({ length: 256 }, (_, i) => i)).toString('latin1');
}

test('requests come out as they were sent: whole, byte by byte, and cut at every point', (t) => {
  for (const [name, stream, requests] of VECTORS) {
    const expected = { requests: requests.map((request) => request.slice()), faults: [] };
    t.deepEqual(read([stream]), expected, name);
    t.deepEqual(read(Array.from(stream)), expected, `${name}, byte by byte`);
    for (let cut = 1; cut < stream.length; cut++) {
      t.deepEqual(read([stream.slice(0, cut), stream.slice(cut)]), expected, `${name}, cut at ${cut}`);
    }
  }
});

test('broken requests are refused in the words of Redis, after the sound ones before them', (t) => {
  for (const [stream, requests, text] of FAULTS) {
    const label = JSON.stringify(stream.slice(0, 40));
    const pieces =
      stream.length < 1000 ? [Array.from(stream), [stream]] : [[stream], [stream.slice(0, 9), stream.slice(9)]];
    for (const chunks of pieces) {
      const heard = read([...chunks, '*1\r\n$4\r\nPING\r\n']);
      t.is(heard.requests.length, requests, label);
      t.deepEqual(heard.faults, [text], label);
    }
  }
});

test('what is not yet broken is waited for', (t) => {
  for (const stream of UNFINISHED) t.deepEqual(read([stream]), { requests: [], faults: [] }, stream.slice(0, 40));
});

test('the limits that the reader was given hold', (t) => {
  const limits = { bulkBytesMax: 8, queryBufferBytesMax: 100 };
  t.deepEqual(read(['*1\r\n$8\r\n12345678\r\n'], limits).requests, [['12345678']]);
  t.deepEqual(read(['*1\r\n$9\r\n'], limits).faults, ['Protocol error: invalid bulk length']);
  t.deepEqual(read([`*${ARGUMENTS_MAX + 1}\r\n`]).faults, [
    `Protocol error: invalid multibulk length: a request has at most ${ARGUMENTS_MAX} arguments`,
  ]);
  const many = '$8\r\n12345678\r\n';
  t.deepEqual(read(['*90\r\n', many.repeat(6)], limits).faults, []);
  t.deepEqual(read(['*90\r\n', many.repeat(6), many], limits).faults, ['query buffer full']);
  t.deepEqual(read(['x'.repeat(101), '\n'], limits).faults, ['query buffer full']);
});

test('a stream of requests comes out the same however it is cut', (t) => {
  const request = fc.array(fc.uint8Array({ maxLength: 40 }), { minLength: 1, maxLength: 5 });
  const cuts = fc.array(fc.nat(), { maxLength: 20 });
  fc.assert(
    fc.property(fc.array(request, { maxLength: 60 }), cuts, (requests, points) => {
      const stream = Buffer.concat(requests.map(encode));
      const expected = requests.map((args) => args.map((arg) => Buffer.from(arg).toString('latin1')));
      t.deepEqual(read(cutAt(stream, points)), { requests: expected, faults: [] });
    }),
  );
});

test('random bytes never throw, and mean the same however they are cut', (t) => {
  const likely = fc.constantFrom(
    '*',
    '$',
    '1',
    '2',
    '0',
    '-',
    '\r\n',
    '\r\n',
    '\n',
    'PING',
    '"',
    "'",
    '*1\r\n$1\r\na\r\n',
  );
  const unlikely = fc.uint8Array({ maxLength: 8 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
  const stream = fc.array(fc.oneof({ weight: 5, arbitrary: likely }, unlikely), { maxLength: 60 });
  fc.assert(
    fc.property(stream, fc.array(fc.nat(), { maxLength: 10 }), (parts, points) => {
      const bytes = Buffer.from(parts.join(''), 'latin1');
      t.deepEqual(read(cutAt(bytes, points)), read([bytes]));
    }),
    { numRuns: 1000 },
  );
});

function cutAt(stream: Buffer, points: readonly number[]): Buffer[] {
  const offsets = points.map((point) => point % (stream.length + 1)).sort((a, b) => a - b);
  return [0, ...offsets].map((start, i) => stream.subarray(start, offsets[i] ?? stream.length));
}

test('a huge announced argument allocates nothing until its bytes come', (t) => {
  const { reader } = readerOf();
  const before = process.memoryUsage();
  reader.feed(Buffer.from(`*${ARGUMENTS_MAX}\r\n$536870912\r\nabc`));
  const after = process.memoryUsage();
  t.true(after.external + after.heapUsed - before.external - before.heapUsed < 1024 * 1024);
  t.true(reader.bufferedBytes < 100);
});

test('a request that trickles in a byte at a time costs time and memory in proportion to its bytes', (t) => {
  const { reader, heard } = readerOf();
  const value = Buffer.alloc(1024 * 1024, 'v');
  const stream = encode([Buffer.from('SET'), Buffer.from('k'), value]);
  const before = process.memoryUsage().arrayBuffers;
  let mostBytes = 0;
  for (let i = 0; i < stream.length; i++) {
    reader.feed(stream.subarray(i, i + 1));
    if (i % 100_000 === 0) mostBytes = Math.max(mostBytes, process.memoryUsage().arrayBuffers - before);
  }
  t.deepEqual(
    heard.requests[0]?.map((arg) => arg.length),
    [3, 1, value.length],
  );
  t.true(mostBytes < 4 * value.length, `${mostBytes} bytes`);
});

test('small pieces between large ones do not keep large blocks alive', (t) => {
  const { reader } = readerOf();
  const before = process.memoryUsage().arrayBuffers;
  reader.feed(Buffer.from('*1\r\n$400000000\r\n'));
  for (let i = 0; i < 400; i++) {
    reader.feed(Buffer.allocUnsafeSlow(4096));
    reader.feed(Buffer.allocUnsafeSlow(1));
  }
  t.true(process.memoryUsage().arrayBuffers - before < 3 * 400 * 4097);
});

test('a reader that holds keeps the rest, and goes on where it stopped', (t) => {
  const requests: string[] = [];
  const reader: RequestReader = new RequestReader(LIMITS, {
    request: (args) => {
      requests.push(String(args[0]));
      reader.hold();
    },
    ...faultless(t),
  });
  const sent = Array.from({ length: 1000 }, (_, i) => `${i}`);
  const stream = Buffer.concat(
    sent.map((word, i) => (i % 3 === 0 ? Buffer.from(`${word}\n`) : encode([Buffer.from(word)]))),
  );
  for (const chunk of cutAt(stream, [1000, 3000, 3001, 7000])) reader.feed(chunk);
  for (let rounds = 0; reader.holding; rounds++) {
    t.true(rounds < 1000);
    const before = requests.length;
    reader.release();
    t.true(requests.length - before <= RUN_REQUESTS_MAX + 1);
  }
  t.deepEqual(requests, sent);
  t.is(reader.bufferedBytes, 0);
});

test('whoever holds and lets go within a request has what waits read after it, in its order', (t) => {
  const requests: string[] = [];
  let waits = true;
  const reader: RequestReader = new RequestReader(LIMITS, {
    request: (args) => {
      requests.push(String(args[0]));
      reader.hold();
      if (!waits) reader.release();
    },
    ...faultless(t),
  });
  const sent = Array.from({ length: 300 }, (_, i) => `${i}`);
  for (const [i, word] of sent.entries()) {
    // One request a chunk, two, or one and a half.
    const bytes = i % 7 === 0 ? Buffer.from(`${word}\n`) : encode([Buffer.from(word)]);
    reader.feed(bytes.subarray(0, i % 5));
    reader.feed(bytes.subarray(i % 5));
  }
  waits = false;
  t.true(reader.release());
  t.deepEqual(requests, sent);
  t.is(reader.bufferedBytes, 0);
});

test('a reader that was stopped says nothing more, even within a run of requests', (t) => {
  const requests: string[] = [];
  const reader: RequestReader = new RequestReader(LIMITS, {
    request: (args) => {
      requests.push(String(args[0]));
      if (requests.length === 2) reader.stop();
    },
    ...faultless(t),
  });
  reader.feed(Buffer.from('*1\r\n$1\r\na\r\n'.repeat(5)));
  reader.feed(Buffer.from('*1\r\n$1\r\na\r\n*x\r\n'));
  t.is(requests.length, 2);
});

test('many arguments come out as they went in, however the stream is cut, and count from their arrival', (t) => {
  const words = Array.from({ length: 20_000 }, (_, at) => (at % 7 === 0 ? '' : `${'x'.repeat(at % 30)}\r\n${at}`));
  const many = encode(words.map((word) => Buffer.from(word)));
  const stream = Buffer.concat([encode([Buffer.from('first')]), many, encode([Buffer.from('behind')])]);
  const { reader } = readerOf();
  reader.feed(many.subarray(0, -1));
  t.is(reader.bufferedBytes, many.length - 1);
  for (const bytes of [997, 65_536, 100_000, stream.length]) {
    const chunks = [];
    for (let at = 0; at < stream.length; at += bytes) chunks.push(stream.subarray(at, at + bytes));
    t.deepEqual(read(chunks), { requests: [['first'], words, ['behind']], faults: [] }, `pieces of ${bytes}`);
  }
});

test('the keys of requests that came at once are told before the first of them is handed on', (t) => {
  const heard: string[] = [];
  const reader = new RequestReader(LIMITS, {
    request: (args) => heard.push(args.join(' ')),
    ...faultless(t),
    keys: {
      expect: (bytes, start, end) => heard.push(`soon ${bytes.toString('latin1', start, end)}`),
      fetch: () => heard.push('now'),
    },
  });
  reader.feed(Buffer.concat([encode([Buffer.from('GET'), Buffer.from('a')]), encode([Buffer.from('PING')])]));
  reader.feed(
    Buffer.concat(['b', 'cc'].map((key) => encode([Buffer.from('SET'), Buffer.from(key), Buffer.from('v')]))),
  );
  reader.feed(encode([Buffer.from('GET'), Buffer.from('alone')]));
  t.deepEqual(heard, [
    'soon a',
    'now',
    'GET a',
    'PING',
    'soon b',
    'soon cc',
    'now',
    'SET b v',
    'SET cc v',
    'now',
    'GET alone',
  ]);
});

test('arguments are what a slice of a Buffer is, however often they come', (t) => {
  const word = fc.string({ maxLength: 10, unit: fc.constantFrom('a', 'b', 'G', '\0', 'ÿ') });
  fc.assert(
    fc.property(fc.array(word, { maxLength: 300 }), fc.nat({ max: 5 }), (all, start) => {
      const chunk = Buffer.from(`${' '.repeat(start)}${all.join('')}`, 'latin1');
      const run = new RequestRun(chunk, start, chunk.length);
      let at = 0;
      const given = all.map((text) => {
        const argument = run.slice(at, at + text.length);
        at += text.length;
        return argument;
      });
      t.is(run.length, at);
      t.true(given.every((argument) => Buffer.isBuffer(argument)));
      t.deepEqual(
        given.map((argument) => argument.toString('latin1')),
        all,
      );
    }),
  );
});

test('a word that comes again is made once, and keeps no request in memory', (t) => {
  const chunk = Buffer.concat([Buffer.from('COMMAND'), Buffer.alloc(1000)]);
  const words = Array.from({ length: 4 }, () => new RequestRun(chunk, 0, chunk.length).slice(0, 7));
  t.is(words[3], words[2]);
  t.is(words[3]?.buffer.byteLength, 7);
});
