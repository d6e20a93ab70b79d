import test from 'ava';
import { bulk, LiveServer } from '../live-server.js';

test('commands work with a configured database count above 16', async (t) => {
  const live = await LiveServer.start({ databases: 32 });
  t.teardown(() => live.stop());
  const client = await live.connect();
  for (const [line, reply] of [
    ['SELECT 32', '-ERR DB index is out of range\r\n'],
    ['SELECT 31', '+OK\r\n'],
    ['SET k v', '+OK\r\n'],
    ['MOVE k 17', ':1\r\n'],
    ['SWAPDB 17 3', '+OK\r\n'],
    ['SWAPDB 17 32', '-ERR DB index is out of range\r\n'],
    ['SELECT 3', '+OK\r\n'],
    ['GET k', bulk('v')],
    ['SCAN 0', '*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n'],
    ['FLUSHALL', '+OK\r\n'],
    ['GET k', '$-1\r\n'],
  ] as const) {
    t.is(await client.ask(line), reply, line);
  }
});
