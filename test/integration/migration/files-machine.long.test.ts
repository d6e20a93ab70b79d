/** Backup and restore with a real node: its disk, its limits and its TLS port. */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import anyTest, { type TestFn } from 'ava';
import { NODE_PROGRAM, nodeFlags } from '../../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { cartwheel, startFixture } from '../../unit/server/migration/import-export/fixture.js';
import { type CertificateFiles, TestAuthority, tlsArgs } from '../certificates.js';
import { READY_MS, runProgram, TestCluster } from '../processes.js';

const PROGRAM = [process.execPath, ...nodeFlags(), NODE_PROGRAM];
const PASSWORD = 'p@ss:w/o#r%d';
const STRACE = ['-f', '-qq', '-y', '-z', '-E', 'UV_USE_IO_URING=0', '-e', 'trace=/^(mkdir|rename|fsync|fdatasync)'];

interface Context {
  readonly cluster: TestCluster;
  readonly port: number;
  readonly tlsPort: number;
  authority: TestAuthority;
  readonly certificate: CertificateFiles;
}

const test = anyTest as TestFn<Context>;

test.before(async (t) => {
  const authority = await TestAuthority.make();
  t.context.authority = authority;
  const certificate = await authority.issue('node');
  const [tlsPort] = await freePorts(1);
  const args = [...tlsArgs(tlsPort, authority, certificate), '--keyspace', 'bank: strict=yes n=1'];
  const cluster = await TestCluster.start({ nodeCount: 1, args });
  Object.assign(t.context, { cluster, port: cluster.ports[0], tlsPort, certificate });
});

test.after.always(async (t) => {
  await t.context.cluster?.close();
  t.context.authority?.close();
});

function newDir({ cluster }: Context, name: string): string {
  const folder = join(cluster.dir, name);
  mkdirSync(folder);
  return folder;
}

/** The calls that strace recorded, each as its name and its last path. */
function callsIn(trace: string): string[] {
  const calls = readFileSync(trace, 'utf8').matchAll(/(mkdir|rename|sync)\w*\(.*["<](\/[^">]*)[">]/g);
  return Array.from(calls, ([, call, path]) => `${call} ${path}`);
}

test.serial(
  'a backup syncs its content, renames it, and syncs the directory, without a temporary directory',
  async (t) => {
    const folder = newDir(t.context, 'synced');
    const [file, trace] = [join(folder, 'backup.rdb'), join(folder, 'trace')];
    const backup = [...PROGRAM, 'backup', file, '-p', t.context.port];
    t.like(await runProgram('strace', [...STRACE, '-E', 'TMPDIR=/nowhere', '-o', trace, ...backup]), { code: 0 });
    t.deepEqual(callsIn(trace), [`sync ${file}.unfinished`, `rename ${file}`, `sync ${folder}`]);
  },
);

test.serial('a node fsyncs the parent of each directory that it creates', async (t) => {
  const folder = newDir(t.context, 'disk');
  const trace = join(folder, 'trace');
  // The port is in use, so the node ends by itself after it has opened its store.
  await runProgram('strace', [...STRACE, '-o', trace, ...PROGRAM, '--port', t.context.port, '--dir', `${folder}/a/b`]);
  const calls = callsIn(trace);
  for (const path of ['a', 'a/b', 'a/b/store'].map((name) => join(folder, name))) {
    const made = calls.indexOf(`mkdir ${path}`);
    t.true(made >= 0 && calls.includes(`sync ${dirname(path)}`, made), `${path} in ${calls.join('\n')}`);
  }
});

test.serial('a backup that cannot write its entire file fails and leaves no file behind', async (t) => {
  const folder = newDir(t.context, 'full');
  await sendCommand(t.context.port, 'SET', 'long', 'x'.repeat(20_000));
  const backup = [...PROGRAM, 'backup', join(folder, 'backup.rdb'), '-p', t.context.port];
  const { code, errorOutput } = await runProgram('sh', ['-c', 'ulimit -f 4; exec "$@"', 'sh', ...backup]);
  t.deepEqual([code, readdirSync(folder)], [1, []]);
  t.regex(errorOutput, /^cartwheel backup: EFBIG/);
});

test.serial('backup and restore work over TLS with a client certificate and any password', async (t) => {
  const { port, tlsPort, authority, certificate } = t.context;
  const file = join(newDir(t.context, 'tls'), 'backup.rdb');
  await sendCommand(port, 'ACL', 'SETUSER', 'operator', 'on', `>${PASSWORD}`, '~*', '+@all');
  await sendCommand(port, 'SET', 'secure', 'value');
  const tls = ['-p', tlsPort, '--tls', '--cacert', authority.ca, '--cert', certificate.cert, '--key', certificate.key];
  t.regex((await cartwheel('backup', file, ...tls, '--user', 'operator', '--pass', 'wrong')).text, /WRONGPASS/);
  const login = [...tls, '--user', 'operator', '--pass', PASSWORD];
  t.like(await cartwheel('backup', file, ...login), { code: 0 });
  await sendCommand(port, 'FLUSHALL');
  t.like(await cartwheel('import', file, ...login), { code: 0 });
  t.is(await sendCommand(port, 'GET', 'secure'), 'value');
});

test.serial(
  'import into a strict keyspace accepts strings and collections, and reports a key with siblings',
  async (t) => {
    const { port } = t.context;
    const source = await startFixture(t, { reconcile: 'siblings' });
    for (const [key, value] of [
      ['bank:one', 'a'],
      ['bank:two', 'a'],
      ['bank:two', 'b'],
    ])
      await source.ask('SET', key, value);
    await source.ask('HSET', 'bank:hash', 'f', 'v');
    await cartwheel('backup', source.file, '-p', source.port);
    await waitUntil(
      'strict keys are served',
      READY_MS,
      async () => (await sendCommand(port, 'DEL', 'bank:one')) === 0 || 'not yet',
    );
    await sendCommand(port, 'FLUSHALL');
    const { code, text } = await cartwheel('import', source.file, '-p', port);
    t.is(code, 1);
    t.regex(text, /"bank:two": ERR the key has siblings.*\nkeys written: 2\nkeys refused: 1\n/);
    t.deepEqual(
      [await sendCommand(port, 'GET', 'bank:one'), await sendCommand(port, 'HGET', 'bank:hash', 'f')],
      ['a', 'v'],
    );
  },
);

test.serial('a restore reports keys that are evicted or rejected at maxmemory', async (t) => {
  const cache = await TestCluster.start({ nodeCount: 1, args: ['--maxmemory', '2mb'] });
  t.teardown(() => cache.close());
  const [port] = cache.ports;
  const source = await startFixture(t);
  await Promise.all(Array.from({ length: 600 }, (_, at) => source.ask('SET', `key:${at}`, 'x'.repeat(20_000))));
  await cartwheel('backup', source.file, '-p', source.port);
  for (const [policy, expected] of [
    ['volatile-lru', /db 0 "key:\d+": OOM /],
    ['allkeys-lru', /db 0 "key:\d+": it is missing after the import/],
  ] as const) {
    await sendCommand(port, 'CONFIG', 'SET', 'maxmemory-policy', policy);
    const { code, text } = await cartwheel('import', source.file, '-p', port);
    t.is(code, 1, text);
    t.regex(text, expected);
  }
});
