/** `import`, `follow` and `verify` name the data of modules that they leave behind. The sources are synthetic. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import anyTest, { type ExecutionContext } from 'ava';
import RedisParser from 'redis-parser';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { bulk, bulks } from '../../commands/live-server.js';
import { cartwheel, startFixture } from './fixture.js';

const test = anyTest.serial;
const DEADLINE_MS = 60_000;
const CHARS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

const text = (value: string): number[] => [value.length, ...Buffer.from(value)];

function moduleValue(type: string, ...parts: (number | string)[]): number[] {
  const id = Buffer.alloc(8);
  id.writeBigUInt64BE([...type].reduce((sum, char) => (sum << 6n) | BigInt(CHARS.indexOf(char)), 0n) << 10n);
  return [0x81, ...id, ...parts.flatMap((part) => (typeof part === 'string' ? [5, ...text(part)] : [2, part])), 0];
}

const moduleData = (type: string, ...parts: (number | string)[]): number[] => [247, ...moduleValue(type, 1, ...parts)];
const CUCKOO_KEY = [7, ...text('seen'), ...moduleValue('MBbloomCF', 1)];

function fileWith(entries: readonly number[]): Buffer {
  return Buffer.from([...Buffer.from('REDIS0012'), ...entries, 0, ...text('k'), ...text('v'), 255, ...Buffer.alloc(8)]);
}

/** Starts a source that replies by command name, and returns its URL. */
async function startSource(t: ExecutionContext, replies: Readonly<Record<string, string>>): Promise<string> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    const returnReply = ([name, word]: string[]): void => {
      if (word !== 'ACK') socket.write(replies[name] ?? '+OK\r\n', 'latin1');
    };
    const parser = new RedisParser({ returnReply, returnError: () => undefined });
    socket.on('data', (chunk) => parser.execute(chunk)).on('error', () => undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return `redis://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('import names the data of modules, and fails unless it is skipped', async (t) => {
  const { file, port, ask } = await startFixture(t);
  writeFileSync(
    file,
    fileWith([moduleData('ft_index0', 0), moduleData('scdtype00', 0), moduleData('Vk-Search', 9, 0)].flat()),
  );
  const unused = await cartwheel('import', file, '-p', port);
  t.is(unused.code, 0);
  t.notRegex(unused.text, /left behind/);
  for (const [entry, says] of [
    [moduleData('ft_index0', 3, 'books\0'), /left behind: search indexes of RediSearch: "books" and 2 more/],
    [moduleData('Vk-Search', 9, 1, 'section'), /left behind: search indexes of valkey-search/],
    [moduleData('scdtype00', 1, 'words'), /left behind: data of the module type scdtype00/],
    [CUCKOO_KEY, /"seen": its type is MBbloomCF/],
  ] as const) {
    writeFileSync(file, fileWith(entry));
    for (const flags of [[], ['--skip-modules']]) {
      const run = await cartwheel('import', file, '-p', port, ...flags);
      t.is(run.code, 1 - flags.length);
      t.regex(run.text, says);
    }
  }
  t.is(await ask('GET', 'k'), 'v');
});

test('verify names search indexes and module values, even if the user may not list the indexes', async (t) => {
  const { port } = await startFixture(t);
  const INFO = bulk('db0:keys=1\r\nsearch_number_of_indexes:1\r\n');
  const keys = { SCAN: `*2\r\n${bulk('0')}${bulks('seen')}`, TYPE: '+MBbloomCF\r\n', PEXPIRETIME: ':-1\r\n' };
  for (const [list, says] of [
    [bulks('books'), /search index "books"/],
    ['-NOPERM no\r\n', /search indexes that FT._LIST did not name: 1/],
  ] as const) {
    const url = await startSource(t, { INFO, ...keys, FUNCTION: '*0\r\n', 'FT._LIST': list });
    for (const flags of [[], ['--skip-modules']]) {
      const run = await cartwheel('verify', url, '-p', port, '--recheck-delay-ms', 0, ...flags);
      t.is(run.code, 1 - flags.length, run.text);
      t.regex(run.text, says);
      t.regex(run.text, /db 0 "seen"/);
    }
  }
});

for (const flags of [[], ['--skip-modules']]) {
  test(`follow names what the snapshot, the stream and FT._LIST show ${flags}`, async (t) => {
    const { port, ask } = await startFixture(t);
    const entries = [
      moduleData('ft_index0', 1, 'books\0'),
      moduleData('scdtype00', 1),
      flags.length > 0 ? CUCKOO_KEY : [],
    ];
    const snapshot = fileWith(entries.flat()).toString('latin1');
    const commands = [
      'FT.CREATE new',
      'FT._CREATEIFNX brief',
      'FT._DROPINDEXIFX brief',
      'FT.DICTADD words a',
      'SET last 1',
    ];
    const stream = commands.map((line) => bulks(...line.split(' '))).join('');
    const id = 'a'.repeat(40);
    const url = await startSource(t, {
      PSYNC: `+FULLRESYNC ${id} 0\r\n$${snapshot.length}\r\n${snapshot}${stream}`,
      INFO: bulk(`role:master\r\nmaster_replid:${id}\r\nmaster_repl_offset:${stream.length}\r\n`),
      'FT._LIST': bulks('books'),
    });
    const running = cartwheel('follow', url, '-p', port, ...flags);
    await waitUntil('the stream is applied', DEADLINE_MS, async () => (await ask('GET', 'last')) === '1' || 'not yet');
    process.emit('SIGINT', 'SIGINT');
    const { code, text: output } = await running;
    t.is(code, 1 - flags.length, output);
    t.deepEqual(output.match(/(?<=^left behind: ).*/gm)?.sort(), [
      'data of the module type scdtype00',
      'search index "books"',
      'search index "new"',
      'the effect of FT.DICTADD',
      ...flags.map(() => 'the module value "seen" in database 0'),
    ]);
  });
}
