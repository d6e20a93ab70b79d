import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { LINE_BYTES_MAX, type RequestLimits, RUN_REQUESTS_MAX } from '../../../../../server/protocol/resp/limits.js';
import { RequestMemory } from '../../../../../server/protocol/resp/request-bytes.js';
import { RequestReader, type RequestSink } from '../../../../../server/protocol/resp/request-reader.js';
import { RequestRun } from '../../../../../server/protocol/resp/request-run.js';

const ARGUMENTS_MAX = 1024 * 1024;
const LIMITS: RequestLimits = {
  argumentsMax: ARGUMENTS_MAX,
  bulkBytesMax: 512 * 1024 * 1024,
  queryBufferBytesMax: 64 * 1024 * 1024,
};

/** A reader's output: the parsed requests as latin1 strings, and the error that stopped it, if any. */
interface ReaderOutput {
  readonly requests: string[][];
  readonly errors: string[];
}

function readerOf(limits: RequestLimits = LIMITS): { reader: RequestReader; output: ReaderOutput } {
  const output: ReaderOutput = { requests: [], errors: [] };
  const reader = new RequestReader(limits, {
    request: (args) => output.requests.push(args.map((arg) => arg.toString('latin1'))),
    keep: Buffer.from,
    protocolError: (text) => output.errors.push(text),
    queryBufferFull: () => output.errors.push('query buffer full'),
  });
  return { reader, output };
}

/** Returns sink callbacks that fail the test on any error. */
function failOnError(t: ExecutionContext): Pick<RequestSink, 'keep' | 'protocolError' | 'queryBufferFull'> {
  return { keep: Buffer.from, protocolError: (text) => t.fail(text), queryBufferFull: () => t.fail() };
}

function read(chunks: readonly (string | Buffer)[], limits?: RequestLimits): ReaderOutput {
  const { reader, output } = readerOf(limits);
  for (const chunk of chunks) {
    const borrowed = Buffer.from(chunk as string, 'latin1');
    reader.feed(borrowed);
    borrowed.fill('?');
  }
  return output;
}

function encode(args: readonly Uint8Array[]): Buffer {
  const parts = args.flatMap((arg) => [Buffer.from(`$${arg.length}\r\n`), arg, Buffer.from('\r\n')]);
  return Buffer.concat([Buffer.from(`*${args.length}\r\n`), ...parts]);
}

/** Input streams with their expected requests. */
const VECTORS: readonly [name: string, stream: string, requests: readonly (readonly string[])[]][] = [
  ['one command', '*1\r\n$4\r\nPING\r\n', [['PING']]],
  ['an empty argument', '*2\r\n$4\r\nECHO\r\n$0\r\n\r\n', [['ECHO', '']]],
  ['line breaks inside an argument', '*2\r\n$4\r\nECHO\r\n$6\r\n\r\n*1\r\n\r\n', [['ECHO', '\r\n*1\r\n']]],
  ['every byte', `*1\r\n$256\r\n${bytes256()}\r\n`, [[bytes256()]]],
  ['a pipeline', '*1\r\n$1\r\na\r\n*2\r\n$1\r\nb\r\n$2\r\ncc\r\n*1\r\n$1\r\nd\r\n', [['a'], ['b', 'cc'], ['d']]],
  ['empty requests', '*0\r\n*1\r\n$1\r\na\r\n*-1\r\n*-10\r\n*1\r\n$1\r\nb\r\n', [['a'], ['b']]],
  ['inline commands', 'PING\r\nSET a "b c"\n', [['PING'], ['SET', 'a', 'b c']]],
  ['empty lines', '\r\n\n  \r\nPING\n\r\n', [['PING']]],
  ['inline and arrays mixed', 'a\r\n*1\r\n$1\r\nb\r\nc\n*1\r\n$1\r\nd\r\n', [['a'], ['b'], ['c'], ['d']]],
  ['line terminators that are not validated', '*1\rx$4\rxPINGxx*1\r\n$1\r\na\r\n', [['PING'], ['a']]],
  ['a NUL in an inline command', 'a\0b c\r\n', [['a\0b', 'c']]],
];

/**
 * Invalid streams, each with its number of valid requests and the error that redis-server 7.0.15 sends before closing.
 */
const PROTOCOL_ERRORS: readonly [stream: string, requests: number, text: string][] = [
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

/** Incomplete streams, for which redis-server waits for more input. */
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

test('requests parse the same in one chunk, byte by byte, and split at any offset', (t) => {
  for (const [name, stream, requests] of VECTORS) {
    const expected = { requests: requests.map((request) => request.slice()), errors: [] };
    t.deepEqual(read([stream]), expected, name);
    t.deepEqual(read(Array.from(stream)), expected, `${name}, byte by byte`);
    for (let cut = 1; cut < stream.length; cut++) {
      t.deepEqual(read([stream.slice(0, cut), stream.slice(cut)]), expected, `${name}, cut at ${cut}`);
    }
  }
});

test("malformed requests get Redis's errors, after the valid requests before them", (t) => {
  for (const [stream, requests, text] of PROTOCOL_ERRORS) {
    const label = JSON.stringify(stream.slice(0, 40));
    const pieces =
      stream.length < 1000 ? [Array.from(stream), [stream]] : [[stream], [stream.slice(0, 9), stream.slice(9)]];
    for (const chunks of pieces) {
      const output = read([...chunks, '*1\r\n$4\r\nPING\r\n']);
      t.is(output.requests.length, requests, label);
      t.deepEqual(output.errors, [text], label);
    }
  }
});

test('incomplete input yields neither a request nor an error', (t) => {
  for (const stream of UNFINISHED) t.deepEqual(read([stream]), { requests: [], errors: [] }, stream.slice(0, 40));
});

test('the reader enforces its limits', (t) => {
  const limits = { ...LIMITS, bulkBytesMax: 8, queryBufferBytesMax: 100 };
  t.deepEqual(read(['*1\r\n$8\r\n12345678\r\n'], limits).requests, [['12345678']]);
  t.deepEqual(read(['*1\r\n$9\r\n'], limits).errors, ['Protocol error: invalid bulk length']);
  t.deepEqual(read([`*${ARGUMENTS_MAX + 1}\r\n`]).errors, [
    `Protocol error: invalid multibulk length: a request has at most ${ARGUMENTS_MAX} arguments (proto-max-multibulk-len)`,
  ]);
  const many = '$8\r\n12345678\r\n';
  t.deepEqual(read(['*90\r\n', many.repeat(6)], limits).errors, []);
  t.deepEqual(read(['*90\r\n', many.repeat(6), many], limits).errors, ['query buffer full']);
  t.deepEqual(read(['x'.repeat(101), '\n'], limits).errors, ['query buffer full']);
});

test('random requests parse the same with any chunking', async (t) => {
  const request = fc.array(fc.uint8Array({ maxLength: 40 }), { minLength: 1, maxLength: 5 });
  const cuts = fc.array(fc.nat(), { maxLength: 20 });
  await fc.assert(
    fc.property(fc.array(request, { maxLength: 60 }), cuts, (requests, points) => {
      const stream = Buffer.concat(requests.map(encode));
      const expected = requests.map((args) => args.map((arg) => Buffer.from(arg).toString('latin1')));
      t.deepEqual(read(cutAt(stream, points)), { requests: expected, errors: [] });
    }),
  );
});

test('random bytes never throw, and parse the same with any chunking', async (t) => {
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
  await fc.assert(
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
  const { reader, output } = readerOf();
  const value = Buffer.alloc(1024 * 1024, 'v');
  const stream = encode([Buffer.from('SET'), Buffer.from('k'), value]);
  const before = process.memoryUsage().arrayBuffers;
  let peakBytes = 0;
  for (let i = 0; i < stream.length; i++) {
    reader.feed(stream.subarray(i, i + 1));
    if (i % 100_000 === 0) peakBytes = Math.max(peakBytes, process.memoryUsage().arrayBuffers - before);
  }
  t.deepEqual(
    output.requests[0]?.map((arg) => arg.length),
    [3, 1, value.length],
  );
  t.true(peakBytes < 4 * value.length, `${peakBytes} bytes`);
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

test('a held reader buffers its input and resumes where it stopped', (t) => {
  const requests: string[] = [];
  const reader: RequestReader = new RequestReader(LIMITS, {
    request: (args) => {
      requests.push(String(args[0]));
      reader.hold();
    },
    ...failOnError(t),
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

test('holding and releasing inside the request callback preserves request order', (t) => {
  const requests: string[] = [];
  let waits = true;
  const reader: RequestReader = new RequestReader(LIMITS, {
    request: (args) => {
      requests.push(String(args[0]));
      reader.hold();
      if (!waits) reader.release();
    },
    ...failOnError(t),
  });
  const sent = Array.from({ length: 300 }, (_, i) => `${i}`);
  for (const [i, word] of sent.entries()) {
    // Split the requests into chunks at varying offsets.
    const bytes = i % 7 === 0 ? Buffer.from(`${word}\n`) : encode([Buffer.from(word)]);
    reader.feed(bytes.subarray(0, i % 5));
    reader.feed(bytes.subarray(i % 5));
  }
  waits = false;
  t.true(reader.release());
  t.deepEqual(requests, sent);
  t.is(reader.bufferedBytes, 0);
});

test('a stopped reader emits nothing more, even from the current chunk', (t) => {
  const requests: string[] = [];
  const reader: RequestReader = new RequestReader(LIMITS, {
    request: (args) => {
      requests.push(String(args[0]));
      if (requests.length === 2) reader.stop();
    },
    ...failOnError(t),
  });
  reader.feed(Buffer.from('*1\r\n$1\r\na\r\n'.repeat(5)));
  reader.feed(Buffer.from('*1\r\n$1\r\na\r\n*x\r\n'));
  t.is(requests.length, 2);
});

test('a request with many arguments parses with any chunking, and counts as buffered while incomplete', (t) => {
  const words = Array.from({ length: 20_000 }, (_, at) => (at % 7 === 0 ? '' : `${'x'.repeat(at % 30)}\r\n${at}`));
  const many = encode(words.map((word) => Buffer.from(word)));
  const stream = Buffer.concat([encode([Buffer.from('first')]), many, encode([Buffer.from('behind')])]);
  const { reader } = readerOf();
  reader.feed(many.subarray(0, -1));
  t.is(reader.bufferedBytes, many.length - 1);
  for (const bytes of [997, 65_536, 100_000, stream.length]) {
    const chunks = [];
    for (let at = 0; at < stream.length; at += bytes) chunks.push(stream.subarray(at, at + bytes));
    t.deepEqual(read(chunks), { requests: [['first'], words, ['behind']], errors: [] }, `pieces of ${bytes}`);
  }
});

test('readers that share parsers get their own requests, also if one is fed while another dispatches', async (t) => {
  const requests = fc.array(fc.array(fc.string(), { minLength: 1 }), { minLength: 1 });
  const feeds = fc.array(fc.record({ at: fc.nat(2), bytes: fc.integer({ min: 1, max: 60 }), isNested: fc.boolean() }));
  await fc.assert(
    fc.property(fc.tuple(requests, requests, requests), feeds, (sent, drawn) => {
      const due = [...drawn];
      const unsent = sent.map((all) => Buffer.concat(all.map((args) => encode(args.map((arg) => Buffer.from(arg))))));
      const received = sent.map((): string[][] => []);
      const busy = new Set<number>();
      const feed = ({ at, bytes }: { at: number; bytes: number }): void => {
        if (busy.has(at)) return;
        const chunk = unsent[at].subarray(0, bytes);
        unsent[at] = unsent[at].subarray(bytes);
        busy.add(at);
        readers[at].feed(chunk);
        busy.delete(at);
      };
      const memory = new RequestMemory();
      const readers = received.map((output) => {
        const request = (args: Buffer[]): void => {
          output.push(args.map(String));
          if (due[0]?.isNested) due.splice(0, 1).forEach(feed);
        };
        return new RequestReader(LIMITS, { ...failOnError(t), request, keep: (bytes) => memory.keepInput(bytes) });
      });
      while (due.length > 0) due.splice(0, 1).forEach(feed);
      for (const [at, { length }] of unsent.entries()) feed({ at, bytes: length });
      t.deepEqual(received, sent);
    }),
  );
});

test('the keys of pipelined requests are prefetched before the first request is dispatched', (t) => {
  const output: string[] = [];
  const reader = new RequestReader(LIMITS, {
    request: (args) => output.push(args.join(' ')),
    ...failOnError(t),
    expectKey: (bytes, start, end) => output.push(`soon ${bytes.toString('latin1', start, end)}`),
    fetchKeys: () => output.push('now'),
  });
  reader.feed(Buffer.concat([encode([Buffer.from('GET'), Buffer.from('a')]), encode([Buffer.from('PING')])]));
  reader.feed(
    Buffer.concat(['b', 'cc'].map((key) => encode([Buffer.from('SET'), Buffer.from(key), Buffer.from('v')]))),
  );
  reader.feed(encode([Buffer.from('GET'), Buffer.from('alone')]));
  t.deepEqual(output, [
    'soon a',
    'now',
    'GET a',
    'PING',
    'soon b',
    'soon cc',
    'now',
    'SET b v',
    'SET cc v',
    'GET alone',
  ]);
});

test('RequestRun.slice matches a Buffer slice, also for repeated arguments', async (t) => {
  const word = fc.string({ maxLength: 10, unit: fc.constantFrom('a', 'b', 'G', '\0', 'ÿ') });
  await fc.assert(
    fc.property(fc.array(word, { maxLength: 300 }), fc.nat({ max: 5 }), (all, start) => {
      const chunk = Buffer.from(`${' '.repeat(start)}${all.join('')}`, 'latin1');
      const run = RequestRun.over(chunk, start, chunk.length);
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

test("a repeated argument is interned and does not retain its request's buffer", (t) => {
  const chunk = Buffer.concat([Buffer.from('COMMAND'), Buffer.alloc(1000)]);
  const words = Array.from({ length: 4 }, () => RequestRun.over(chunk, 0, chunk.length).slice(0, 7));
  t.is(words[3], words[2]);
  t.is(words[3]?.buffer.byteLength, 7);
});
