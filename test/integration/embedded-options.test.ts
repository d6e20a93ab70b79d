/** Options mean the same to `start()` as on the command line. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { PEER_PORT_OFFSET } from '../../cluster/membership/parse-peer.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { SeededRandom } from '../../scripts/harness/seeded-random.js';
import { ALL_OPTIONS } from '../../server/config/config.js';
import { filesOnDisk } from '../../server/config/config-files.js';
import { ConfigError } from '../../server/config/config-lines.js';
import { loadConfig } from '../../server/config/load-config.js';
import { PORT_MIN, PortReservations } from '../../server/embedded/port-reservations.js';
import { type Cluster, type StartOptions, start } from '../../server/embedded/start.js';
import { SEED } from '../run-mode.js';
import { clientTlsOptions, TestAuthority } from './certificates.js';
import { READY_MS, TIMEOUTS, temporaryDir } from './processes.js';

type Value = string | number | boolean | readonly string[];

const PROGRAM = fileURLToPath(new URL('../../program/main.js', import.meta.url));
const SECRET = 'a secret of the test';
/** Tried for each option, in random order, until one is valid. */
const VALUES: readonly Value[] = [
  true,
  false,
  2,
  8,
  2000,
  5000,
  '16mb',
  'two words',
  'wörd',
  'word',
  '7.4.0',
  'KEA',
  'allkeys-lfu',
  'debug',
  'cluster',
  'full',
  'scattered',
  'buffer',
  'siblings',
  'allchannels',
];
/** These name addresses, files or ciphers, or would lock the test out. */
const NOT_RANDOM =
  /port$|bind$|-host$|-address$|file|^tls-|^(dir|storage|peers|seeds|requirepass|user|maxclients|shutdown-drain-ms|write-zones|zone|replace)$/;

async function started(t: ExecutionContext, options: StartOptions): Promise<Cluster> {
  const cluster = await start(options);
  t.teardown(cluster.stop);
  return cluster;
}

function scratchDir(t: ExecutionContext): string {
  const dir = temporaryDir();
  t.teardown(() => removeDir(dir));
  return dir;
}

/** As a shell user would write them. */
function argvOf(options: Readonly<Record<string, Value>>): string[] {
  const textOf = (value: unknown) => (typeof value === 'boolean' ? (value ? 'yes' : 'no') : `${value}`);
  return Object.entries(options).flatMap(([name, value]) =>
    [value].flat().flatMap((one) => [`--${name}`, textOf(one)]),
  );
}

function isValid(options: Readonly<Record<string, Value>>): boolean {
  try {
    loadConfig({ argv: argvOf(options), environment: {}, files: filesOnDisk });
    return true;
  } catch (error) {
    if (error instanceof ConfigError) return false;
    throw error;
  }
}

async function configAt(port: number): Promise<Record<string, unknown>> {
  const words = [await sendCommand(port, 'CONFIG', 'GET', '*')].flat();
  return Object.fromEntries(
    words.flatMap((name, at) => (at % 2 === 0 && name !== 'dir' ? [[name, words[at + 1]]] : [])),
  );
}

for (const storage of ['memory', 'rocksdb']) {
  test.serial(
    `with storage ${storage}, random options give the same configuration as on the command line`,
    async (t) => {
      const [random, dir, [port, peerPort]] = [new SeededRandom(SEED), scratchDir(t), await freePorts(2)];
      const options: Record<string, Value> = {
        port,
        'peer-port': peerPort,
        storage,
        logfile: join(dir, 'log'),
        keyspace: ['a: n=1 r=1 w=1', '"b c" reconcile=siblings'],
        user: ['alice on >pw ~a:* +get', 'bob off'],
        save: '',
        hz: 20,
        'rename-command': ['FLUSHALL ""', 'DBSIZE size'],
        'client-output-buffer-limit': 'pubsub 64mb 16mb 30',
      };
      for (const { name } of ALL_OPTIONS.filter((row) => !NOT_RANDOM.test(row.name) && !(row.name in options))) {
        const first = random.below(VALUES.length);
        const value = [...VALUES.slice(first), ...VALUES].find((each) => isValid({ ...options, [name]: each }));
        if (value !== undefined) options[name] = value;
      }
      const observe = async () => [
        await configAt(port),
        await sendCommand(port, 'ACL', 'LIST'),
        await sendCommand(port, 'size'),
      ];
      const child = spawn(process.execPath, [PROGRAM, ...argvOf({ ...options, dir: join(dir, 'plain') })], {
        stdio: 'inherit',
      });
      const ended = once(child, 'close');
      t.teardown(() => child.kill('SIGKILL'));
      await waitUntil('the node responds', READY_MS, async () => (await sendCommand(port, 'PING')) === 'PONG' || 'no');
      const expected = await observe();
      child.kill('SIGKILL');
      await ended;
      await started(t, { dir: storage === 'memory' ? undefined : join(dir, 'embedded'), options });
      t.deepEqual(await observe(), expected);
    },
  );

  test.serial(`with storage ${storage}, a cluster takes options for files, listeners and placement`, async (t) => {
    const [authority, dir, ports] = [await TestAuthority.make(), scratchDir(t), await freePorts(9)];
    t.teardown(() => authority.close());
    const files = await authority.issue('node');
    const tls = clientTlsOptions(authority, files);
    writeFileSync(join(dir, 'secret'), SECRET);
    writeFileSync(join(dir, 'users'), 'user alice on >pw ~* +@all\n');
    const options = (index: number) => ({
      ...TIMEOUTS,
      port: 0,
      'peer-port': 0,
      'tls-port': ports[index],
      'console-port': ports[3 + index],
      'sentinel-port': ports[6 + index],
      'tls-cert-file': files.cert,
      'tls-key-file': files.key,
      'tls-ca-cert-file': authority.ca,
      'tls-cluster': true,
      'cluster-secret-file': join(dir, 'secret'),
      aclfile: join(dir, 'users'),
      partitions: 16,
      zone: `zone-${index % 2}`,
      'write-zones': 2,
      machine: `machine-${index}`,
      weight: 1 + index,
    });
    const { nodes } = await started(t, { nodes: 3, dir: storage === 'memory' ? undefined : dir, options });
    for (const [index, { url }] of nodes.entries()) {
      const redis = new Redis(url, { tls, username: 'alice', password: 'pw' });
      t.teardown(() => redis.disconnect());
      t.is(await redis.incr('n'), index + 1);
      const [response] = await once(
        get(`https://127.0.0.1:${ports[3 + index]}/readyz`, { ...tls, agent: false }),
        'response',
      );
      t.is(response.resume().statusCode, 200);
      const sentinel = new Redis({ host: '127.0.0.1', port: ports[6 + index], tls, enableReadyCheck: false });
      t.teardown(() => sentinel.disconnect());
      t.is(await sentinel.ping(), 'PONG');
    }
  });
}

test.serial('port 0 means a free port, or none beside a Unix socket', async (t) => {
  const { port } = await started(t, { options: { port: 0 } });
  t.is(await sendCommand(port, 'PING'), 'PONG');
  const [cwd, dir] = [process.cwd(), scratchDir(t)];
  process.chdir(dir);
  const starting = started(t, { options: { port: 0, unixsocket: 'redis.sock' } });
  process.chdir(cwd);
  const { url } = await starting;
  t.regex(url, /^unix:\/\/\/.+\/redis\.sock$/);
  const redis = new Redis(url);
  t.teardown(() => redis.disconnect());
  t.is(await redis.ping(), 'PONG');
});

test.serial('a node joins another through its usual peer port', async (t) => {
  const reservations = new PortReservations();
  let port = PORT_MIN;
  while (!(await reservations.reserveAll([port, port + PEER_PORT_OFFSET]))) port++;
  await reservations.release();
  const shared = { ...TIMEOUTS, 'cluster-secret': SECRET, partitions: 16 };
  await started(t, { options: { ...shared, port } });
  await sendCommand(port, 'SET', 'k', 'v');
  const joined = await started(t, { options: { ...shared, seeds: `127.0.0.1:${port + PEER_PORT_OFFSET}` } });
  t.is(await infoField(joined.port, 'dynamo', 'nodes_reachable'), '2');
  t.is(await sendCommand(joined.port, 'GET', 'k'), 'v');
});
