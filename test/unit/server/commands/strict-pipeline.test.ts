import test from 'ava';
import { bulk, LiveServer } from './live-server.js';

test('a radius search of a large strict key does not see a later write in its pipeline', async (t) => {
  const nodes = await LiveServer.startCluster(4, { strict: true }, { smallElementsMax: 0 });
  t.teardown(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
  });
  // One node has no replica of the key, so it reads the header and the members in separate requests.
  for (const node of nodes) {
    const client = await node.connect();
    for (const search of ['GEORADIUS k 0 0 1 km', 'GEORADIUSBYMEMBER k a 1 km']) {
      await client.ask('GEOADD k 0 0 a 9 9 b');
      t.is(await client.ask(`${search}\r\nDEL k`), `*1\r\n${bulk('a')}:1\r\n`);
    }
  }
});
