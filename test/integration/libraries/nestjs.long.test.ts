/** Tests NestJS microservices over the Redis transport, each connected to a different node. */
import { ClientProxyFactory, type ClientRedis, Transport } from '@nestjs/microservices';
import test, { type ExecutionContext } from 'ava';
import { firstValueFrom, timeout, toArray } from 'rxjs';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { Stock, startStock } from './nestjs-service.js';

const VICTIM = 0;
/**
 * NestJS does not await its `PUBLISH`. If ioredis gave up on one that is in flight at the kill, the rejection would be
 * unhandled.
 */
const RETRIES = { retryAttempts: 100_000, retryDelay: 50, maxRetriesPerRequest: null };
/** Timeout after which a request is retried. */
const RETRY_MS = 1000;

function optionsFor(index: number) {
  return { host: '127.0.0.1', port: cluster.node(index).port, ...RETRIES };
}

/**
 * Waits until the given number of services have subscribed. A service reports that it is listening too early, so this
 * polls the channel that it subscribes to last.
 */
async function untilSubscribed(services: number): Promise<void> {
  await waitUntil('all services have subscribed', READY_MS, async () => {
    const reply = await sendCommand(cluster.node(1).port, 'PUBSUB', 'NUMSUB', 'sold');
    return (Array.isArray(reply) && reply[1] === services) || String(reply);
  });
}

/** Starts a service and returns its live list of sold goods. */
async function serve(t: ExecutionContext, index: number): Promise<readonly string[]> {
  const service = await startStock(optionsFor(index));
  t.teardown(() => service.close());
  await service.listen();
  return service.get(Stock).sold;
}

function connect(t: ExecutionContext, index: number): ClientRedis {
  const client = ClientProxyFactory.create({ transport: Transport.REDIS, options: optionsFor(index) });
  t.teardown(() => client.close());
  return client as ClientRedis;
}

test.serial('NestJS: a service answers a client of another node, with one value, several, or an error', async (t) => {
  await serve(t, 0);
  await untilSubscribed(1);
  const client = connect(t, 1);
  t.is(await firstValueFrom(client.send('count', ['tea', 'milk'])), 2);
  const goods = Array.from({ length: 100 }, (_, k) => `good ${k}`);
  t.deepEqual(await firstValueFrom(client.send({ command: 'list' }, goods).pipe(toArray())), goods);
  await t.throwsAsync(firstValueFrom(client.send('count', ['unicorn'])), {
    any: true,
    message: 'there are no unicorns',
  });
  const answers = goods.map((_, k) => firstValueFrom(client.send('count', goods.slice(k))));
  t.deepEqual(
    await Promise.all(answers),
    goods.map((_, k) => goods.length - k),
  );
});

test.serial('NestJS: an event reaches the services at all nodes', async (t) => {
  const sold = [await serve(t, 0), await serve(t, 2)];
  await untilSubscribed(2);
  const client = connect(t, 1);
  for (const name of ['tea', 'milk']) await firstValueFrom(client.emit('sold', name), { defaultValue: undefined });
  await waitUntil(
    'all services have received the events',
    READY_MS,
    () => sold.every(({ length }) => length === 2) || sold.join(),
  );
  t.deepEqual(sold, [
    ['tea', 'milk'],
    ['tea', 'milk'],
  ]);
});

test.serial('NestJS: a service responds again after its node is killed and restarted', async (t) => {
  await serve(t, VICTIM);
  const client = connect(t, 1);
  /** Requests published while the service is disconnected are lost, so retry. */
  const answers = () =>
    waitUntil('the service responds', READY_MS, async () => {
      const answer = client.send('count', ['tea']).pipe(timeout(RETRY_MS));
      return (await firstValueFrom(answer)) === 1 || 'otherwise';
    });
  await answers();
  await cluster.node(VICTIM).kill();
  await cluster.revive(VICTIM);
  await answers();
  t.pass();
});
