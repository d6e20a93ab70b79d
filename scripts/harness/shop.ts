/** The keys and the traffic of a small shop, so that the console has something to show. */
import { Redis } from 'ioredis';
import { siblings } from '../../server/client/ioredis.js';
import { pause } from './processes/wait.js';

const SESSIONS = 20_000;
const BATCH = 500;
const ROUND_MS = 10;

export class Shop {
  readonly #clients: readonly Redis[];
  #isOpen = true;

  /** Opens three connections to `port`: one for traffic and two that will block in `BLPOP`. */
  constructor(port: number) {
    this.#clients = [0, 1, 2].map(() => new Redis({ port, host: '127.0.0.1' }).on('error', () => undefined));
  }

  async fill(): Promise<void> {
    const [client] = this.#clients;
    for (let first = 0; first < SESSIONS; first += BATCH) {
      const ids = Array.from({ length: BATCH }, (_, at) => first + at);
      await client.mset(ids.flatMap((id) => [`session:${id}`, JSON.stringify({ user: id, theme: 'dark' })]));
      await client.zadd('best-sellers', ...ids.slice(0, 200).flatMap((id) => [id % 977, `product:${id}`]));
      await client.rpush('jobs:mail', ...ids.slice(0, 30).map((id) => `welcome ${id}`));
      await client.hset(`product:${first}`, { name: 'Teapot', price: '19.90', stock: first });
    }
    await client.set('page:home', '<h1>Teapots</h1>'.repeat(4000));
    await client.xgroup('CREATE', 'orders', 'billing', '0', 'MKSTREAM');
    for (let order = 0; order < 120; order++) await client.xadd('orders', '*', 'order', order, 'sum', '19.90');
    await client.xreadgroup('GROUP', 'billing', 'worker-1', 'COUNT', 7, 'STREAMS', 'orders', '>');
    await client.set('cart:42', '["milk"]');
    const carts = siblings(client);
    const { token } = await carts.read('cart:42');
    for (const more of ['bread', 'eggs']) await carts.write('cart:42', `["milk", "${more}"]`, token);
  }

  /** Generates traffic until `close` is called. Ignores failed requests, which are expected when a node is killed. */
  async work(): Promise<void> {
    const [client, ...workers] = this.#clients;
    for (const worker of workers) worker.blpop('jobs:invoices', 0).catch(() => undefined);
    for (let round = 0; this.#isOpen; round++) {
      const session = (): string => `session:${Math.floor(SESSIONS * Math.random() ** 4)}`;
      const visitors = Math.round(6 + 3 * Math.sin(round / 900));
      await Promise.allSettled([
        ...Array.from({ length: visitors }, () => client.get(session())),
        client.set(session(), JSON.stringify({ round })),
        client.incr('visits'),
        client.hgetall('product:0'),
      ]);
      await pause(ROUND_MS);
    }
  }

  close(): void {
    this.#isOpen = false;
    for (const client of this.#clients) client.disconnect();
  }
}
