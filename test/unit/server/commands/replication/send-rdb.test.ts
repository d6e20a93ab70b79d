/** Tests the RDB stream that a node sends to `redis-cli --rdb`, other tools and Redis replicas. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { FileParser } from '../../../../../server/datatypes/rdb/file-parser.js';
import { LiveServer, type RawClient } from '../live-server.js';

const MARK_CHARS = 40;
const KEYS = 3_000;
/** Guards against hangs. This is not a performance requirement. */
const DEADLINE_MS = 120_000;

let dir: string;
let server: LiveServer;

test.before(async () => {
  dir = mkdtempSync(join(tmpdir(), 'cartwheel-sync-'));
  server = await LiveServer.start({ dir });
  const client = await server.connect();
  const line = (at: number): string => `SET key:${at} ${'v'.repeat(at % 300)}.\r\n`;
  client.socket.write(Array.from({ length: KEYS }, (_, at) => line(at)).join(''));
  await client.ask('SELECT 3');
  await client.ask('SADD members a b c');
  await client.ask(`FUNCTION LOAD "#!lua name=lib\\nredis.register_function('f', function() return 1 end)"`);
});
test.after.always(async () => {
  await server.stop();
  rmSync(dir, { recursive: true });
});

/** Counts the keys and function libraries in an RDB file. */
function counts(file: string): { readonly keys: number; readonly libraries: number } {
  const parser = new FileParser();
  const entries = [...parser.push(Buffer.from(file, 'latin1')), ...parser.flush()];
  parser.end();
  const keys = entries.filter(({ kind }) => kind === 'key').length;
  return { keys, libraries: entries.length - keys };
}

/** Extracts the RDB file between the two EOF markers. */
function markedFile(reply: string): string {
  const [, mark = '', file = ''] = /^\$EOF:(.{40})\r\n(.*)$/s.exec(reply) ?? [];
  return file.endsWith(mark) && mark !== '' ? file.slice(0, -MARK_CHARS) : `no file: ${reply.slice(0, 100)}`;
}

async function connectWithReplconf(...words: string[]): Promise<RawClient> {
  const client = await server.connect();
  for (const each of words) await client.ask(`REPLCONF ${each}`);
  return client;
}

test('an rdb-only client gets all databases and libraries, terminated by an EOF marker', async (t) => {
  const client = await connectWithReplconf('capa eof', 'rdb-only 1');
  t.deepEqual(counts(markedFile(await client.askLast('SYNC'))), { keys: KEYS + 1, libraries: 1 });
  const other = await connectWithReplconf('capa eof capa psync2', 'rdb-only 1');
  const [, , rest = ''] = /^\+FULLRESYNC ([0-9a-f]{40}) 0\r\n(.*)$/s.exec(await other.askLast('PSYNC ? -1')) ?? [];
  t.deepEqual(counts(markedFile(rest)), { keys: KEYS + 1, libraries: 1 });
});

test('a client without capa eof gets a length-prefixed RDB, and no temporary file remains', async (t) => {
  const client = await connectWithReplconf('rdb-only 1');
  const [, length, file = ''] = /^\$(\d+)\r\n(.*)$/s.exec(await client.askLast('SYNC')) ?? [];
  t.is(file.length, Number(length));
  t.deepEqual(counts(file), { keys: KEYS + 1, libraries: 1 });
  t.deepEqual(readdirSync(dir), []);
});

test('rdb-filter-only selects only the libraries, or nothing', async (t) => {
  const client = await connectWithReplconf('capa eof', 'rdb-only 1', 'rdb-filter-only functions');
  t.deepEqual(counts(markedFile(await client.askLast('SYNC'))), { keys: 0, libraries: 1 });
  const other = await connectWithReplconf('capa eof', 'rdb-only 1', 'rdb-filter-only ""');
  t.deepEqual(counts(markedFile(await other.askLast('SYNC'))), { keys: 0, libraries: 0 });
  t.is(
    await other.ask.call(await server.connect(), 'REPLCONF rdb-filter-only keys'),
    '-ERR Unsupported rdb-filter-only option: keys\r\n',
  );
});

test('SYNC and PSYNC require ACL permission', async (t) => {
  const admin = await server.connect();
  t.is(await admin.ask('ACL SETUSER reader on >pw ~* +@all -@admin'), '+OK\r\n');
  t.is(await admin.ask('ACL SETUSER copier on >pw +psync +replconf +echo'), '+OK\r\n');
  const reader = await server.connect();
  await reader.ask('AUTH reader pw');
  t.regex(await reader.ask('REPLCONF rdb-only 1'), /^-NOPERM /);
  t.regex(await reader.ask('SYNC'), /^-NOPERM /);
  const copier = await server.connect();
  await copier.ask('AUTH copier pw');
  for (const words of ['capa eof', 'rdb-only 1']) t.is(await copier.ask(`REPLCONF ${words}`), '+OK\r\n');
  const reply = await copier.askLast('PSYNC ? -1');
  t.is(counts(markedFile(reply.slice(reply.indexOf('$')))).keys, KEYS + 1);
});

test('other clients are served during an RDB transfer, even if the receiver stalls or disconnects', async (t) => {
  const client = await connectWithReplconf('capa eof', 'rdb-only 1');
  client.socket.pause();
  client.socket.write('SYNC\r\n');
  const other = await server.connect();
  for (let at = 0; at < 20; at++) t.is(await other.ask(`STRLEN key:${at}`), `:${at + 1}\r\n`);
  client.close();
  t.is(await other.ask('PING'), '+PONG\r\n');
});

test.serial('a replica gets changes only after it has acknowledged the file', async (t) => {
  const replica = await connectWithReplconf('capa eof', 'version 8.0.0');
  let received = '';
  replica.socket.on('data', (text) => {
    received += text;
  });
  replica.socket.write('SYNC\r\n');
  const [, mark = ''] = await waitForData(/^\$EOF:(.{40})\r\n/);
  const end = new RegExp(`${mark}.*${mark}`, 's');
  await waitForData(end);
  const other = await server.connect();
  await other.ask('SET early 1');
  for (let at = 0; at < 20; at++) t.regex(await other.ask('INFO replication'), /slave0:.*state=send_bulk/);
  t.true(received.endsWith(mark));
  replica.socket.write('REPLCONF ACK 0\r\nnonsense\r\n');
  await waitForData(/RESTORE\r\n\$5\r\nearly/);
  t.regex(await other.ask('INFO replication'), /slave0:.*,offset=0,.*master_repl_offset:[1-9]/s);
  await other.ask('DEL early');
  t.regex(await other.ask('CLIENT LIST'), / flags=S .* cmd=sync /);
  await other.ask('SELECT 5');
  await other.ask('SET of-a-new-database 1 PXAT 4102444800000');
  await waitForData(/SELECT\r\n\$1\r\n5\r\n.*RESTORE\r\n.*of-a-new-database\r\n\$13\r\n4102444800000\r\n/s);
  await other.ask('DEL of-a-new-database');
  await waitForData(/DEL\r\n\$17\r\nof-a-new-database\r\n/);
  t.notRegex(received, /-ERR|NaN/);
  await other.ask('FLUSHDB');
  await replica.ended();

  async function waitForData(what: RegExp): Promise<RegExpExecArray> {
    await waitUntil(`${what}`, DEADLINE_MS, () => what.test(received) || received.slice(-200));
    return what.exec(received) as RegExpExecArray;
  }
});
