/** Files that are damaged, lack a checksum, or hold more than an RDB part. */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import anyTest, { type ExecutionContext } from 'ava';
import { savedPath } from '../../../../commands/saved/saved-values.js';
import { cartwheel, type Fixture, type Run, startFixture } from './fixture.js';

const test = anyTest.serial;
const COMMAND = Buffer.from('*3\r\n$3\r\nSET\r\n$4\r\nlate\r\n$3\r\nnew\r\n');

interface Prepared extends Fixture {
  /** A file with two keys, which the server no longer has. */
  readonly whole: Buffer;
  run(bytes: Buffer, ...options: string[]): Promise<Run>;
}

async function prepare(t: ExecutionContext): Promise<Prepared> {
  const fixture = await startFixture(t);
  const { ask, file, port } = fixture;
  await ask('MSET', 'first', 'balance=1000', 'second', 'balance=2000');
  await cartwheel('export', file, '-p', port);
  await ask('FLUSHALL');
  const run = (bytes: Buffer, ...options: string[]): Promise<Run> => {
    writeFileSync(file, bytes);
    return cartwheel('import', file, '-p', port, ...options);
  };
  return { ...fixture, whole: readFileSync(file), run };
}

test('a file with any byte changed, or truncated anywhere, writes nothing', async (t) => {
  const { whole: intact, run, ask } = await prepare(t);
  for (let at = 0; at < intact.length; at++) {
    const changed = Buffer.from(intact);
    changed[at] ^= 1;
    for (const bytes of [changed, intact.subarray(0, at)]) {
      const { code, text } = await run(bytes);
      t.is(code, 1, `byte ${at}`);
      t.regex(text, /byte \d+: .*Nothing was written/);
    }
  }
  t.deepEqual(await ask('KEYS', '*'), []);
});

test('the message says what is wrong with a file', async (t) => {
  const { whole: intact, run } = await prepare(t);
  const damages: readonly (readonly [bytes: Buffer, says: RegExp])[] = [
    [Buffer.from('REDIS0015\x1d and more'), /byte 9: values of type 29 are not known/],
    [Buffer.from('something else'), /byte 0: not an RDB file/],
    [Buffer.from('RED'), /byte 0: not an RDB file/],
    [COMMAND, /byte 0: not an RDB file, but an append-only file/],
    [intact.subarray(0, -12), /byte \d+: the file is truncated/],
    [Buffer.concat([intact.subarray(0, -8), Buffer.alloc(8, 1)]), /the checksum of the whole file is wrong/],
    [Buffer.concat([intact, COMMAND]), /followed by 32 bytes of commands: this is an append-only file/],
    [Buffer.concat([intact, intact]), /followed by \d+ bytes of unknown content/],
    [Buffer.concat([intact, Buffer.alloc(200_000)]), /followed by 200000 bytes of unknown content/],
  ];
  for (const [bytes, message] of damages) {
    for (const options of [[], ['--check']]) {
      const { code, text } = await run(bytes, ...options);
      t.is(code, 1);
      t.regex(text, message);
    }
  }
});

test('--damaged says that the values it wrote may be wrong', async (t) => {
  const { whole: intact, run } = await prepare(t);
  const { code, text } = await run(
    Buffer.from(intact.toString('latin1').replace('=1000', '=9000'), 'latin1'),
    '--damaged',
  );
  t.is(code, 1);
  t.regex(text, /keys written: 2\n.*may be damaged too/);
});

test('--damaged imports the RDB part of an append-only file, and fails', async (t) => {
  const { whole: intact, run, ask } = await prepare(t);
  const { code, text } = await run(Buffer.concat([intact, COMMAND]), '--damaged');
  t.deepEqual([code, await ask('MGET', 'first', 'late')], [1, ['balance=1000', null]]);
  t.regex(text, /Only the RDB part was loaded/);
});

test('a file without a checksum is imported with a warning', async (t) => {
  const { whole: intact, run } = await prepare(t);
  const { code, text } = await run(Buffer.concat([intact.subarray(0, -8), Buffer.alloc(8)]));
  t.is(code, 0);
  t.regex(text, /keys written: 2\n.*has no checksum/);
});

test('the EOF marker that redis-cli leaves on standard output is accepted', async (t) => {
  const { whole: intact, run } = await prepare(t);
  t.deepEqual(await run(Buffer.concat([intact, Buffer.alloc(40, 'a1')])), { code: 0, text: 'keys written: 2\n' });
});

test('importing an AOF base file fails if an incremental file has later writes', async (t) => {
  const { run, file } = await prepare(t);
  const base = Buffer.concat([Buffer.from('REDIS0010\xfa\x08aof-base\xc0\x01\xff', 'latin1'), Buffer.alloc(8)]);
  writeFileSync(`${file}.1.incr.aof`, '');
  const current = await run(base);
  t.is(current.code, 0);
  t.regex(current.text, /lacks the later writes/);
  writeFileSync(`${file}.1.incr.aof`, COMMAND);
  const outdated = await run(base);
  t.is(outdated.code, 1);
  t.regex(outdated.text, /not loaded: .*\.1\.incr\.aof/);
});

test('a directory is refused as such, and --damaged is not suggested for a file without keys', async (t) => {
  const { run, file, port } = await prepare(t);
  t.regex((await cartwheel('import', dirname(file), '-p', port)).text, /is a directory, not an RDB file/);
  t.regex((await run(COMMAND)).text, /Nothing was written\n$/);
});

test('a module value is reported and fails the import', async (t) => {
  const { run } = await prepare(t);
  const { code, text } = await run(readFileSync(savedPath('redis', 'rdb')));
  t.is(code, 1);
  t.regex(text, /db 0 "vectors": its type is vectorset/);
});
