import { ClusterScanCursor, GlideClusterClient, Logger } from '@valkey/valkey-glide';
import test from 'ava';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { type Connect, checkClusterClient } from './cluster-client-checks.js';

const ignore = (): void => undefined;

const CLIENTS: Record<string, Connect> = {
  async ioredis(address, redisOptions) {
    const client = new Cluster([address], { redisOptions, slotsRefreshTimeout: READY_MS }).on('error', ignore);
    await client.ping();
    return {
      scan: async () => (await Promise.all(client.nodes('master').map((node) => node.scanStream().toArray()))).flat(2),
      load: (library) => Promise.all(client.nodes('master').map((node) => node.function('LOAD', library))),
      call: (name, key) => client.fcall(name, 1, key),
      close: () => client.disconnect(),
    };
  },

  async 'node-redis'(socket, defaults) {
    const client = createCluster({ rootNodes: [{ socket }], defaults }).on('error', ignore);
    await client.connect();
    const masters = () => Promise.all(client.masters.map((master) => client.nodeClient(master)));
    return {
      async scan() {
        const found: string[] = [];
        for (const master of await masters()) for await (const keys of master.scanIterator()) found.push(...keys);
        return found;
      },
      load: async (library) => Promise.all((await masters()).map((master) => master.functionLoad(library))),
      call: (name, key) => client.fCall(name, { keys: [key] }),
      close: () => client.destroy(),
    };
  },

  async GLIDE(address, credentials) {
    Logger.init('off');
    const timeouts = { requestTimeout: READY_MS, advancedConfiguration: { connectionTimeout: READY_MS } };
    const client = await GlideClusterClient.createClient({ addresses: [address], credentials, ...timeouts });
    return {
      async scan() {
        const found: string[] = [];
        for (let cursor = new ClusterScanCursor(); !cursor.isFinished();) {
          const [next, keys] = await client.scan(cursor);
          found.push(...keys.map(String));
          cursor = next;
        }
        return found;
      },
      load: (library) => client.functionLoad(library),
      call: (name, key) => client.fcall(name, [key], []),
      close: () => client.close(),
    };
  },
};

for (const [name, connect] of Object.entries(CLIENTS)) {
  test.serial(`${name}: the cluster client scans, loads a function and outlives its startup node`, (t) =>
    checkClusterClient(t, cluster, 0, connect),
  );
}
