/** Stores of three nodes that sync a write at two of them before they answer, each with a client that waits for its replies. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { infoFields } from '../../harness/processes/ask.js';
import { startAll } from '../../harness/processes/local-nodes.js';
import { freePorts } from '../../harness/processes/ports.js';
import { RedisServer } from '../../harness/processes/redis-server.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { requestOf } from '../background/request-pipe.js';
import { makeSide } from './arena.js';
import { Talk } from './talk.js';

const NODES = 3;
const READY_MS = 60_000;
const GRPC_HEAD_BYTES = 5;

/** `get` is for a key that has this value. Both reject if the answer is another. */
export interface RivalClient {
  set(key: string, value: string): Promise<unknown>;
  get(key: string, value: string): Promise<unknown>;
  close(): void;
}

export interface Rival {
  readonly name: string;
  readonly pids: () => readonly (number | undefined)[];
  readonly ready: () => Promise<unknown>;
  readonly open: () => Promise<RivalClient>;
  readonly kill: () => void;
}

export async function cartwheelRival(name: string, nodeArgs: readonly string[], folder: string): Promise<Rival> {
  const { nodes } = await makeSide(
    'side',
    { name: name.replaceAll(' ', '-'), nodeCount: NODES, nodeArgs },
    folder,
    undefined,
  );
  return {
    name,
    pids: () => nodes.map(({ pid }) => pid),
    async ready() {
      await startAll(nodes, READY_MS);
      for (const { port } of nodes) {
        const isServed = async () => (await infoFields(port, 'dynamo')).get('strict_state') !== 'turning' || 'not yet';
        await waitUntil('keys are served', READY_MS, isServed);
      }
    },
    open: () => respClient(nodes[0].port, '', ''),
    kill() {
      for (const node of nodes) node.signal('SIGKILL');
    },
  };
}

/** A `GET` asks the master alone, which may have been replaced. And `WAIT` does not wait for the replica's disk. */
export async function redisRival(folder: string): Promise<Rival> {
  const ports = await freePorts(NODES);
  const servers = ports.map((port, at) => {
    const dir = join(folder, `redis-${at}`);
    mkdirSync(dir);
    const role = at === 0 ? ['--repl-diskless-sync-delay', '0'] : ['--replicaof', '127.0.0.1', `${ports[0]}`];
    return RedisServer.launch(port, dir, ['--appendonly', 'yes', '--appendfsync', 'always', ...role]);
  });
  const isLinked = async (port: number): Promise<true | string> =>
    (await infoFields(port, 'replication')).get('master_link_status') === 'up' || 'no link';
  return {
    name: 'Redis, WAIT 1, appendfsync always',
    pids: () => servers.map(({ pid }) => pid),
    async ready() {
      await Promise.all(servers.map((server) => server.ready(READY_MS)));
      for (const port of ports.slice(1)) await waitUntil('a replica follows', READY_MS, () => isLinked(port));
    },
    open: () => respClient(ports[0], requestOf('WAIT', '1', '0'), ':[12]\r\n'),
    kill() {
      for (const server of servers) server.kill();
    },
  };
}

/** Undefined: there is no `etcd` in the path. */
export async function etcdRival(folder: string): Promise<Rival | undefined> {
  if (spawnSync('etcd', ['--version']).status !== 0) return undefined;
  const urls = (await freePorts(2 * NODES)).map((port) => `http://127.0.0.1:${port}`);
  const [forClients, forPeers] = [urls.slice(0, NODES), urls.slice(NODES)];
  const members = forPeers.map((url, at) => {
    const options = {
      name: `m${at}`,
      'data-dir': join(folder, `etcd-${at}`),
      'listen-client-urls': forClients[at],
      'advertise-client-urls': forClients[at],
      'listen-peer-urls': url,
      'initial-advertise-peer-urls': url,
      'initial-cluster': forPeers.map((each, number) => `m${number}=${each}`).join(),
    };
    return spawn(
      'etcd',
      Object.entries(options).map(([name, value]) => `--${name}=${value}`),
      { stdio: 'ignore' },
    );
  });
  const answers = (): Promise<true | string> => {
    const client = grpcClient(forClients[0]);
    return client
      .set('ready', 'yes')
      .then(() => true as const, String)
      .finally(client.close);
  };
  return {
    name: 'etcd',
    pids: () => members.map(({ pid }) => pid),
    ready: () => waitUntil('etcd answers', READY_MS, answers),
    open: async () => grpcClient(forClients[0]),
    kill() {
      for (const member of members) member.kill('SIGKILL');
    },
  };
}

/** `behind` is sent with each `SET`; `itsAnswer` is a pattern. */
async function respClient(port: number, behind: string, itsAnswer: string): Promise<RivalClient> {
  const talk = await Talk.open(port);
  const done = new RegExp(`^\\+OK\r\n${itsAnswer}$`);
  return {
    set: (key, value) => talk.ask(requestOf('SET', key, value) + behind, done),
    get: (key, value) => talk.ask(requestOf('GET', key), `$${value.length}\r\n${value}\r\n`),
    close: () => talk.close(),
  };
}

/** The first fields of a `PutRequest` are key and value, that of a `RangeRequest` the key. Each is shorter than 128 bytes here. */
function grpcClient(url: string): RivalClient {
  const session = connect(url).on('error', () => undefined);
  const call = (method: string, fields: readonly string[], expected: string): Promise<void> =>
    new Promise((resolve, reject) => {
      const message = fields.map((text, at) => String.fromCharCode(((at + 1) << 3) | 2, text.length) + text).join('');
      const body = Buffer.from('\0'.repeat(GRPC_HEAD_BYTES) + message, 'latin1');
      body.writeUInt32BE(message.length, 1);
      const stream = session.request({
        ':method': 'POST',
        ':path': `/etcdserverpb.KV/${method}`,
        'content-type': 'application/grpc',
        te: 'trailers',
      });
      let [answer, status]: unknown[] = [''];
      stream.setEncoding('latin1').on('data', (text: string) => {
        answer += text;
      });
      stream.on('trailers', (trailers) => {
        status = trailers['grpc-status'];
      });
      stream
        .on('error', reject)
        .on('end', () =>
          status === '0' && `${answer}`.includes(expected) ? resolve() : reject(new Error(`etcd: status ${status}`)),
        );
      stream.end(body);
    });
  return {
    set: (key, value) => call('Put', [key, value], ''),
    get: (key, value) => call('Range', [key], value),
    close: () => session.destroy(),
  };
}
