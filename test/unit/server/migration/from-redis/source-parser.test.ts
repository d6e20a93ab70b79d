import test from 'ava';
import * as fc from 'fast-check';
import { type SourceEvent, SourceParser, wordsOf } from '../../../../../server/migration/from-redis/source-parser.js';

const MARK = 'f0'.repeat(20);
const FILE = 'REDIS0010 any bytes\r\n+and $3 more';
const COMMANDS = [
  ['SELECT', '0'],
  ['SET', 'key', 'a\r\nb'],
  ['PING'],
  ['MSET', ...Array.from({ length: 12 }, (_, at) => `k${at}`)],
  ['Append', 'key', ''],
];
const SENT = COMMANDS.map(
  (words) => `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`,
);

/** The start of each replication stream, with the expected parse results. */
const STREAMS: readonly (readonly [head: string, offset: number, reply: string, file: string])[] = [
  [`+OK\r\n+FULLRESYNC abc 100\r\n\n\n$${FILE.length}\r\n${FILE}`, 100, '+FULLRESYNC abc 100', FILE],
  [`+OK\r\n\n+FULLRESYNC abc 7\r\n\n$EOF:${MARK}\r\n${FILE}${MARK}`, 7, '+FULLRESYNC abc 7', FILE],
  ['+OK\r\n+CONTINUE def\r\n', 40, '+CONTINUE def', ''],
];

for (const [preamble, offset, reply, file] of STREAMS) {
  test(`the stream after ${reply} parses the same with any chunking`, async (t) => {
    const bytes = Buffer.from(preamble + SENT.join(''), 'latin1');
    const ends = SENT.map((_, at) => offset + SENT.slice(0, at + 1).join('').length);
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 0, max: bytes.length })), (cuts) => {
        const at = [0, ...cuts.sort((a, b) => a - b), bytes.length];
        const parser = new SourceParser(offset);
        const events = at.slice(1).flatMap((end, index) => parser.push(bytes.subarray(at[index], end)));
        t.deepEqual(
          events.flatMap((event) => (event.kind === 'reply' ? [event.text] : [])),
          ['+OK', reply],
        );
        t.is(events.flatMap((event) => (event.kind === 'file' ? [event.bytes.toString('latin1')] : [])).join(''), file);
        t.is(events.filter(({ kind }) => kind === 'file ended').length, file === '' ? 0 : 1);
        const commands = events.filter((event) => event.kind === 'command');
        t.deepEqual(
          commands.map((command) => wordsOf(command).map(String)),
          COMMANDS,
        );
        t.deepEqual(
          commands.map(({ name, end }) => [name, end]),
          COMMANDS.map(([name], index) => [name.toLowerCase(), ends[index]]),
        );
      }),
    );
  });
}

test('input that is not a replication stream is rejected', (t) => {
  const after = (preamble: string): (() => SourceEvent[]) => {
    return () => new SourceParser().push(Buffer.from(`+CONTINUE\r\n${preamble}`));
  };
  t.throws(after('GET / HTTP/1.1\r\n'), { message: /not a RESP array/ });
  t.throws(after('*1\r\n+PING\r\n'), { message: /not a bulk string/ });
  t.throws(after('*x\r\n'), { message: /not a number/ });
  t.throws(() => new SourceParser().push(Buffer.from('+FULLRESYNC a 1\r\n-ERR no memory\r\n')), {
    message: /no memory/,
  });
  t.throws(() => new SourceParser().push(Buffer.from('+FULLRESYNC a 1\r\n$EOF:short\r\n')), {
    message: /invalid snapshot length/,
  });
});
