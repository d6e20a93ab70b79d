/** `cartwheel/ioredis` runs no write twice when a node other than its home closes a link, stops or dies. */
import anyTest, { type ExecutionContext, type TestFn } from 'ava';
import type { Redis } from 'ioredis';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import { infoField, sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { byMode } from '../../run-mode.js';
import { clientTlsOptions, TestAuthority, tlsArgs } from '../certificates.js';
import { READY_MS, TestCluster, waitUntilCaughtUp } from '../processes.js';
import { connect, KEYS, keyAt, untilDirect, VERSIONS } from './clients.js';

const test = (anyTest as TestFn).serial;
const authority = await TestAuthority.make();
const [certificate, tlsPorts] = await Promise.all([authority.issue('node'), freePorts(4)]);
const cluster = await TestCluster.start({
  nodeCount: 4,
  args: ['--partitions', '32', '--transfer-settle-ms', '1000'],
  argsOf: (index) => tlsArgs(tlsPorts[index], authority, certificate),
});
const [port, otherPort] = cluster.ports;
const WORKERS = 16;
const KILLS = byMode(2, 20);
/** Longer than a node waits for a client to close its side. */
const BUSY_MS = 4_000;
const INCREMENT = "return redis.call('incr', KEYS[1])";

anyTest.after.always(async () => {
  await cluster.close();
  authority.close();
});

/** Each increments the key three times without waiting, and returns the results or errors. */
const WRITES: readonly ((client: Redis, key: string) => Promise<unknown[]>)[] = [
  (client, key) => Promise.all([1, 2, 3].map(() => client.incr(key).catch((error) => error))),
  (client, key) => Promise.all([1, 2, 3].map(() => client.eval(INCREMENT, 1, key).catch((error) => error))),
  (client, key) => client.pipeline().incr(key).incr(key).incr(key).exec().then(resultsOf),
  (client, key) => {
    const transaction = client.multi().incr(key).incr(key).incr(key);
    return transaction.exec().then(resultsOf, (error) => [error, error, error]);
  },
];

function resultsOf(replies: [Error | null, unknown][] | null): unknown[] {
  return (replies ?? []).map(([error, value]) => error ?? value);
}

/** Omits the writes that the client did not send, because they had to follow a lost one. */
function codesOf(errors: readonly string[]): string[] {
  const sent = errors.filter((message) => !message.startsWith('TRYAGAIN the command has not run'));
  return [...new Set(sent.map((message) => message.split(' ')[0]))];
}

/** Writes during `disturb` and checks each reply and final value against a ledger. Returns the errors. */
async function underLoad(
  t: ExecutionContext,
  name: string,
  disturb: (direct: () => Promise<void>, errors: readonly string[]) => Promise<unknown>,
) {
  const clients = VERSIONS.map(([, Client]) => connect(t, Client, { port }));
  const errors: string[] = [];
  let isRunning = true;
  const work = async (client: Redis, key: string, write: (typeof WRITES)[number]): Promise<void> => {
    let [least, most] = [0, 0];
    while (isRunning) {
      for (const result of await write(client, key)) {
        most++;
        if (result instanceof Error) {
          errors.push(result.message);
          continue;
        }
        const value = Number(result);
        if (!(least < value && value <= most)) t.fail(`${key} became ${value}, not ${least + 1} to ${most}`);
        least = value;
      }
    }
    const value = Number(await client.get(key));
    t.true(least <= value && value <= most, `${key} ended as ${value}, not ${least} to ${most}`);
  };
  const workers: Promise<void>[] = [];
  for (const [version, client] of clients.entries()) {
    await untilDirect(client, cluster.ports);
    for (let at = 0; at < WORKERS; at++) {
      const key = await keyAt(at < WORKERS / 2 ? otherPort : port, `${name}${version}-${at}-`);
      workers.push(work(client, key, WRITES[at % WRITES.length]));
    }
  }
  const direct = () =>
    waitUntil('both clients write on a link', READY_MS, async () => {
      const list = `${await sendCommand(otherPort, 'CLIENT', 'LIST')}`;
      return (list.match(/cmd=(incr|eval|exec)/g) ?? []).length >= clients.length || list;
    });
  await direct()
    .then(() => disturb(direct, errors))
    .finally(() => {
      isRunning = false;
    });
  await Promise.all(workers);
  return errors;
}

const killLinks = () => sendCommand(otherPort, 'CLIENT', 'KILL', 'TYPE', 'normal');

test('CLIENT KILL of busy or paused links costs no error and no duplicate', async (t) => {
  const errors = await underLoad(t, 'killed', async (direct) => {
    for (let count = 0; count < KILLS; count++) await killLinks().then(direct);
    await sendCommand(otherPort, 'CLIENT', 'PAUSE', `${READY_MS}`, 'WRITE');
    const blocked = async (count: string) =>
      (await infoField(otherPort, 'clients', 'blocked_clients')) === count || 'no';
    await waitUntil('the links are paused', READY_MS, () => blocked('2'));
    await killLinks();
    await sendCommand(otherPort, 'CLIENT', 'UNPAUSE');
  });
  t.deepEqual(errors, []);
});

test('a link that timed out while the application was busy costs no error and no duplicate', async (t) => {
  const key = await keyAt(otherPort, 'idle-');
  const variants = [{ port }, { port: tlsPorts[0], tls: clientTlsOptions(authority, certificate) }];
  const clients = VERSIONS.flatMap(([, Client]) => variants.map((options) => connect(t, Client, options)));
  for (const client of clients) await untilDirect(client, cluster.ports);
  await sendCommand(otherPort, 'CONFIG', 'SET', 'timeout', '1');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_000 + BUSY_MS);
  await Promise.all(clients.flatMap((client) => KEYS.map(() => client.incr(key))));
  await sendCommand(otherPort, 'CONFIG', 'SET', 'timeout', '0');
  t.is(await clients[0].get(key), `${clients.length * KEYS.length}`);
});

test('a graceful restart costs no error and no duplicate', async (t) => {
  t.deepEqual(await underLoad(t, 'restarted', () => cluster.restart(1, [])), []);
  await waitUntilCaughtUp(cluster.ports);
});

test('after a freeze, writes in flight fail with INDOUBT, and none runs twice', async (t) => {
  const errors = await underLoad(t, 'frozen', async (_, seen) => {
    cluster.node(1).signal('SIGSTOP');
    await waitUntil('a client gives up the node', READY_MS, async () => seen.length > 0 || 'not yet');
    cluster.node(1).signal('SIGCONT');
  });
  t.deepEqual(codesOf(errors), ['INDOUBT']);
});

test('after a crash, writes in flight fail with INDOUBT, and none runs twice', async (t) => {
  const errors = await underLoad(t, 'crashed', () => cluster.node(1).kill());
  await cluster.revive(1);
  await waitUntilCaughtUp(cluster.ports);
  t.deepEqual(codesOf(errors), ['INDOUBT']);
});

test('a leave costs no error and no duplicate', async (t) => {
  t.deepEqual(await underLoad(t, 'left', () => cluster.leave(cluster.node(1))), []);
});
