import test from 'ava';
import { Requests } from '../../../../../scripts/bench/load/requests.js';

test("requests use redis-benchmark's key names and the configured share of GETs", (t) => {
  const randomValues = [0.5, 0.69, 0.999, 0.7];
  const requests = new Requests({ keys: 100, valueBytes: 3, getShare: 0.7 }, () => randomValues.shift() ?? 0);
  t.is(requests.next(), '*2\r\n$3\r\nGET\r\n$16\r\nkey:000000000050\r\n');
  t.is(requests.next(), '*3\r\n$3\r\nSET\r\n$16\r\nkey:000000000099\r\n$3\r\nxxx\r\n');
  t.is(requests.put(7), '*3\r\n$3\r\nSET\r\n$16\r\nkey:000000000007\r\n$3\r\nxxx\r\n');
});

test('each listed command has an equal share of the requests', (t) => {
  const randomValues = [0, 0.33, 0, 0.34, 0, 0.67];
  const mix = { keys: 1, valueBytes: 1, getShare: 1, commands: ['incr', 'hset', 'script'] as const };
  const requests = new Requests(mix, () => randomValues.shift() ?? 0);
  const names = mix.commands.map(() => requests.next().split('\r\n')[2]);
  t.deepEqual(names, ['INCR', 'HSET', 'EVAL']);
});
