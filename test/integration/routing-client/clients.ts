/** The client of `cartwheel/ioredis` on both versions of ioredis, and proxies between it and the nodes. */
import { createRequire } from 'node:module';
import type { ExecutionContext } from 'ava';
import { Redis, type RedisOptions } from 'ioredis';
import { FaultyProxy } from '../../../scripts/harness/faulty-proxy.js';
import { infoField } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { routingClient } from '../../../server/client/ioredis/routing-client.js';
import { READY_MS } from '../processes.js';

/** Bull depends on ioredis 5. */
const Redis5: typeof Redis = createRequire(createRequire(import.meta.url).resolve('bull'))('ioredis');
export const VERSIONS = [
  ['ioredis 5', routingClient(Redis5)],
  ['ioredis 6', routingClient(Redis)],
] as const;

/** No prefix, which a node could claim. */
export const KEYS = Array.from({ length: 200 }, (_, index) => `counter${index}`);

/** The test fails if the client emits an error. */
export function connect(t: ExecutionContext, Client: typeof Redis, options: RedisOptions): Redis {
  const client = new Client({ host: '127.0.0.1', ...options, replyMapping: 'legacy' });
  t.teardown(() => client.disconnect());
  return client.on('error', (error) => t.fail(error.message));
}

/** One proxy per node, with the option that makes the client use them. */
export async function proxiesFor(t: ExecutionContext, ports: readonly number[], delaysMs: readonly number[] = []) {
  const proxies = await Promise.all(ports.map((port, at) => FaultyProxy.start(port, delaysMs[at])));
  t.teardown(() => Promise.all(proxies.map((proxy) => proxy.close())).then(() => undefined));
  const entries = proxies.map(({ port }, at) => [`127.0.0.1:${ports[at]}`, { host: '127.0.0.1', port }]);
  return { proxies, options: { port: proxies[0].port, natMap: Object.fromEntries(entries) } };
}

/** The share of increments that their node did not have to forward. */
export async function directShare(client: Redis, ports: readonly number[]): Promise<number> {
  const forwarded = async (): Promise<number> =>
    (await Promise.all(ports.map((port) => infoField(port, 'dynamo', 'forwarded')))).reduce(
      (sum, n) => sum + Number(n),
      0,
    );
  const before = await forwarded();
  await Promise.all(KEYS.map((key) => client.incr(key)));
  return 1 - ((await forwarded()) - before) / KEYS.length;
}

export function untilDirect(client: Redis, ports: readonly number[], timeoutMs = READY_MS): Promise<void> {
  return waitUntil('commands go to their leaders', timeoutMs, async () => {
    const share = await directShare(client, ports);
    return share > 0.95 || `only ${share} do`;
  });
}

/** A new key whose master, according to `CLUSTER SLOTS`, has this port. */
export async function keyAt(port: number, prefix: string): Promise<string> {
  const client = new Redis(port, '127.0.0.1');
  let ranges = await client.cluster('SLOTS');
  await waitUntil('the node leads a slot', READY_MS, async () => {
    if (ranges.some(([, , master]) => master[1] === port)) return true;
    ranges = await client.cluster('SLOTS');
    return 'not yet';
  });
  for (let index = 0; ; index++) {
    const slot = await client.cluster('KEYSLOT', `${prefix}${index}`);
    if (!ranges.some(([first, last, master]) => first <= slot && slot <= last && master[1] === port)) continue;
    client.disconnect();
    return `${prefix}${index}`;
  }
}
