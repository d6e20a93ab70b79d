/**
 * The three-node stores that strict mode is compared with, each with a non-pipelining client. All acknowledge a write
 * once two nodes have it.
 */

import { spawn, spawnSync } from 'node:child_process';
import { connect } from 'node:http2';
import type { TextClient } from '../../../server/client/node-client.js';
import { Cluster, scratchDir, startRedis } from '../../harness/processes/launcher.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { freePorts } from '../../harness/processes/ports.js';
import { expectReply, infoField, infoFields, openClient, throwIfError } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';

const NODES = 3;
const READY_MS = 60_000;
const GRPC_HEADER_BYTES = 5;

/** `get` expects the key to hold `value`. Both methods reject on an unexpected reply. */
export interface StoreClient {
  set(key: string, value: string): Promise<unknown>;
  get(key: string, value: string): Promise<unknown>;
  close(): void;
}

export interface DurableStore {
  readonly name: string;
  readonly pids: readonly number[];
  readonly open: () => Promise<StoreClient>;
}

export async function cartwheelStore(option: string, value: string): Promise<DurableStore> {
  const { ports, pids } = await Cluster.start(NODES, [`--${option}`, value]);
  for (const port of ports) {
    const isServed = async () => (await infoFields(port, 'dynamo')).get('strict_state') !== 'turning' || 'not yet';
    await waitUntil('keys are served', READY_MS, isServed);
  }
  return { name: `${option} ${value}`, pids, open: () => respClient(ports[0], set) };
}

/**
 * Redis gives weaker guarantees: `GET` reads only the master, which may have been replaced, and `WAIT` does not wait
 * for the replica's fsync.
 */
export async function redisStore(): Promise<DurableStore> {
  const options = ['--appendonly', 'yes', '--appendfsync', 'always', '--repl-diskless-sync-delay', '0'];
  const servers = [await startRedis(options)];
  const [{ port }] = servers;
  while (servers.length < NODES) {
    const replica = await startRedis([...options, '--replicaof', '127.0.0.1', `${port}`]);
    const status = () => infoField(replica.port, 'replication', 'master_link_status');
    await waitUntil('a replica follows', READY_MS, async () => (await status()) === 'up' || 'no link');
    servers.push(replica);
  }
  const pids = servers.flatMap(({ pid }) => pid ?? []);
  return { name: 'Redis, WAIT 1, appendfsync always', pids, open: () => respClient(port, setAndWait) };
}

/** Returns undefined if `etcd` is not on the PATH. */
export async function etcdStore(): Promise<DurableStore | undefined> {
  if (spawnSync('etcd', ['--version']).status !== 0) return undefined;
  const urls = (await freePorts(2 * NODES)).map((port) => `http://127.0.0.1:${port}`);
  const [forClients, forPeers] = [urls.slice(0, NODES), urls.slice(NODES)];
  const members = forPeers.map((url, at) => {
    const options = {
      name: `m${at}`,
      'data-dir': scratchDir(),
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
  const isReady = (): Promise<true | string> => {
    const client = grpcClient(forClients[0]);
    return client
      .set('ready', 'yes')
      .then(() => true as const, String)
      .finally(client.close);
  };
  for (const member of members) onExit(() => member.kill('SIGKILL'));
  await waitUntil('etcd answers', READY_MS, isReady);
  return { name: 'etcd', pids: members.flatMap(({ pid }) => pid ?? []), open: async () => grpcClient(forClients[0]) };
}

async function set(client: TextClient, key: string, value: string): Promise<void> {
  expectReply(await client.call('SET', key, value), 'OK');
}

/** Pipelines `SET` with a `WAIT` that blocks until one replica has the write. */
async function setAndWait(client: TextClient, key: string, value: string): Promise<void> {
  const [, replicas] = await Promise.all([set(client, key, value), client.call('WAIT', '1', '0')]);
  if (throwIfError(replicas) === 0) throw new Error('no replica has acknowledged the write');
}

async function respClient(port: number, write: typeof set): Promise<StoreClient> {
  const connection = await openClient(port);
  return {
    set: (key, value) => write(connection, key, value),
    get: async (key, value) => expectReply(await connection.call('GET', key), value),
    close: () => connection.close(),
  };
}

/**
 * A minimal etcd gRPC client. `PutRequest` starts with key and value, and `RangeRequest` with the key. Each field must
 * be under 128 bytes.
 */
function grpcClient(url: string): StoreClient {
  const session = connect(url).on('error', () => undefined);
  const call = (method: string, fields: readonly string[], expected: string): Promise<void> =>
    new Promise((resolve, reject) => {
      const message = fields.map((text, at) => String.fromCharCode(((at + 1) << 3) | 2, text.length) + text).join('');
      const body = Buffer.from('\0'.repeat(GRPC_HEADER_BYTES) + message, 'latin1');
      body.writeUInt32BE(message.length, 1);
      const stream = session.request({
        ':method': 'POST',
        ':path': `/etcdserverpb.KV/${method}`,
        'content-type': 'application/grpc',
        te: 'trailers',
      });
      let [response, status]: unknown[] = [''];
      stream.setEncoding('latin1').on('data', (text: string) => {
        response += text;
      });
      stream.on('trailers', (trailers) => {
        status = trailers['grpc-status'];
      });
      stream
        .on('error', reject)
        .on('end', () =>
          status === '0' && `${response}`.includes(expected) ? resolve() : reject(new Error(`etcd: status ${status}`)),
        );
      stream.end(body);
    });
  return {
    set: (key, value) => call('Put', [key, value], ''),
    get: (key, value) => call('Range', [key], value),
    close: () => session.destroy(),
  };
}
