/** What every cluster client must be able to do: scan, load a function, and outlive a node. */
import type { ExecutionContext } from 'ava';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS, type TestCluster, waitUntilCaughtUp } from '../processes.js';

const KEYS = Array.from({ length: 60 }, (_, at) => `key:${at}`).sort();
const LIBRARY =
  "#!lua name=reads\nredis.register_function('read', function(keys) return redis.call('GET', keys[1]) end)";
const USER = { username: 'app', password: 'password' };

export interface ClusterClient {
  /** Scans all masters. */
  scan(): Promise<string[]>;
  /** Sends `FUNCTION LOAD` without `REPLACE` to all masters. */
  load(library: string): Promise<unknown>;
  call(name: string, key: string): Promise<unknown>;
  close(): void;
}

export type Connect = (address: { host: string; port: number }, user: typeof USER) => Promise<ClusterClient>;

/** The client starts at the first node. The node at index `victim` is left dead. */
export async function checkClusterClient(
  t: ExecutionContext,
  cluster: TestCluster,
  victim: number,
  connect: Connect,
): Promise<void> {
  const [first] = cluster.ports;
  const others = cluster.ports.toSpliced(victim, 1);
  const setScope = (ports: number[], scope: string) =>
    Promise.all(ports.map((port) => sendCommand(port, 'CONFIG', 'SET', 'scan-scope', scope)));
  await waitUntilCaughtUp(cluster.ports);
  await sendCommand(first, 'ACL', 'SETUSER', USER.username, 'on', `>${USER.password}`, '~key:*', '+@all', '-@admin');
  await sendCommand(first, 'MSET', ...KEYS.flatMap((key) => [key, key]));
  const client = await connect({ host: '127.0.0.1', port: first }, USER);
  t.teardown(async () => {
    client.close();
    await setScope(others, 'auto');
    await sendCommand(others[0], 'FUNCTION', 'FLUSH');
    await sendCommand(others[0], 'ACL', 'DELUSER', USER.username);
  });
  const scan = async () => [...new Set(await client.scan())].sort();
  const read = () => Promise.all(KEYS.map((key) => client.call('read', key)));

  for (const scope of ['auto', 'cluster', 'node']) {
    await setScope(cluster.ports, scope);
    t.deepEqual(await scan(), KEYS, `scan-scope ${scope}`);
  }
  await client.load(LIBRARY);
  t.deepEqual(await read(), KEYS);

  await cluster.node(victim).kill();
  for (const step of [read, scan]) {
    await waitUntil(`a ${step.name} finds all keys after the failover`, READY_MS, () =>
      step().then((found) => `${found}` === `${KEYS}` || `found ${found}`, String),
    );
  }
}
