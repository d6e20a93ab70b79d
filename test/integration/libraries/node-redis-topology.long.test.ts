/** Tests how node-redis's `createCluster` uses the cluster topology, including behind address translation. */
import net from 'node:net';
import test from 'ava';
import { createCluster } from 'redis';
import { cluster } from '../shared-cluster.js';

/** A TCP proxy in front of a node that imitates address translation. */
class NatProxy {
  accepted = 0;
  readonly #sockets = new Set<net.Socket>();
  readonly #server: net.Server;

  private constructor(private readonly target: number) {
    this.#server = net.createServer((outside) => {
      this.accepted++;
      const inside = net.connect(this.target, '127.0.0.1');
      for (const socket of [outside, inside]) {
        this.#sockets.add(socket);
        socket.on('error', () => this.close());
      }
      outside.pipe(inside).pipe(outside);
    });
  }

  static async start(target: number): Promise<NatProxy> {
    const proxy = new NatProxy(target);
    await new Promise<void>((resolve) => proxy.#server.listen(0, '127.0.0.1', resolve));
    return proxy;
  }

  get address(): { host: string; port: number } {
    const bound = this.#server.address();
    return { host: '127.0.0.1', port: typeof bound === 'object' && bound !== null ? bound.port : 0 };
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }
}

test.serial('node-redis: with nodeAddressMap, each node is reached through its mapped address', async (t) => {
  const proxies = await Promise.all(cluster.ports.map((port) => NatProxy.start(port)));
  t.teardown(() => {
    for (const proxy of proxies) proxy.close();
  });
  const byAddress = new Map(cluster.ports.map((port, at) => [`127.0.0.1:${port}`, proxies[at]]));
  const lookedUp = new Set<string>();
  const client = createCluster({
    rootNodes: proxies.slice(0, 1).map(({ address }) => ({ socket: address })),
    nodeAddressMap: (address) => {
      lookedUp.add(address);
      return byAddress.get(address)?.address;
    },
  });
  client.on('error', (error: Error) => t.log(error.message));
  await client.connect();
  t.teardown(() => client.destroy());
  const keys = Array.from({ length: 60 }, (_, k) => `mapped:${k}`);
  for (const key of keys) t.is(await client.set(key, key), 'OK');
  for (const key of keys) t.is(await client.get(key), key);
  t.deepEqual([...lookedUp].sort(), [...byAddress.keys()].sort(), 'the addresses of CLUSTER SLOTS');
  t.true(proxies.every(({ accepted }) => accepted > 0));
});

test.serial('node-redis: with minimizeConnections, the client connects to a node on first use', async (t) => {
  const client = createCluster({
    rootNodes: cluster.ports.map((port) => ({ socket: { host: '127.0.0.1', port } })),
    minimizeConnections: true,
  });
  await client.connect();
  t.teardown(() => client.destroy());
  t.is(client.masters.filter((node) => node.client !== undefined).length, 0);
  t.is(await client.set('one', 'v'), 'OK');
  t.is(client.masters.filter((node) => node.client !== undefined).length, 1);
});
