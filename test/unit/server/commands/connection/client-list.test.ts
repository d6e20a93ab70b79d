import test from 'ava';
import { LiveServer } from '../live-server.js';

for (const protocolVersionMax of [15, 16]) {
  test(`client-list-scope cluster adds the clients of nodes that speak protocol ${protocolVersionMax}`, async (t) => {
    const cluster = await LiveServer.startCluster(3, { protocolVersionMax });
    t.teardown(() => Promise.all(cluster.map((live) => live.stop())));
    const clients = await Promise.all(cluster.map((live) => live.connect()));
    for (const [at, each] of clients.entries()) await each.ask(`CLIENT SETNAME worker${at}`);
    const [client] = clients;
    const names = async (filters = '') => (await client.ask(`CLIENT LIST ${filters}`)).match(/worker\d/g)?.sort();
    t.deepEqual(await names(), ['worker0']);
    await client.ask('CONFIG SET client-list-scope cluster');
    t.deepEqual(await names(), ['worker0', 'worker1', 'worker2']);
    t.deepEqual(await names('SKIPME yes'), ['worker1', 'worker2']);
    t.deepEqual(await names(`ID ${(await client.ask('CLIENT ID')).slice(1, -2)}`), ['worker0']);
    t.regex(await client.ask('CLIENT LIST NAME worker2'), /^\$\d+\r\nid=[1-9]\d+ [^\n]*name=worker2[^\n]*\n\r\n$/);
  });
}
