import test from 'ava';
import { Loopback } from './loopback.js';
import { ping, pong } from './ping-pong.js';

test('several addresses share one port', async (t) => {
  const loopback = await Loopback.start(pong);
  const port = await loopback.listener.listen({ bind: ['127.0.0.2', '127.0.0.3'], port: 0, backlog: 10 });
  t.is(await ping('127.0.0.2', port), '+PONG\r\n');
  t.is(await ping('127.0.0.3', port), '+PONG\r\n');
  await loopback.stop();
});
