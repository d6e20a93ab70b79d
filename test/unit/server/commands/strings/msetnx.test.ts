import test from 'ava';
import { bulk, LiveServer } from '../live-server.js';

test('commands pipelined after MSETNX or BITOP see their effects', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const lines = [
    'MSETNX a 1 b 2',
    'GET a',
    'BITOP OR c a b',
    'GET c',
    'SET a 4',
    'BITOP OR c a b',
    'APPEND c !',
    'GET c',
  ];
  const replies = [':1\r\n', bulk('1'), ':1\r\n', bulk('3'), '+OK\r\n', ':1\r\n', ':2\r\n', bulk('6!')];
  t.is(await client.ask(lines.join('\r\n')), replies.join(''));
});
