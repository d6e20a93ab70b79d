import test from 'ava';
import { requestOf } from '../../../../commands/request.js';
import { bulk, LiveServer } from '../live-server.js';

const MIB = 1024 * 1024;
const MAX = 200_000;
const LONG = Buffer.alloc(4 * MIB, 'x');

const refused = `-ERR value is ${LONG.length} bytes long; at most ${MAX} are allowed (value-max-len)\r\n`;

function request(...words: (string | Buffer)[]): Buffer {
  return requestOf(words.map((word) => (typeof word === 'string' ? Buffer.from(word) : word)));
}

test('an oversized value is rejected by its length without affecting neighbouring requests', async (t) => {
  const live = await LiveServer.start({ valueMaxLen: MAX });
  t.teardown(() => live.stop());
  const client = await live.connect();
  const refusedWrites = [
    ['SET', 'k', LONG],
    ['set', 'k', LONG, 'no such option'],
    ['SETNX', 'n', LONG],
    ['GETSET', 'k', LONG],
    ['SETEX', 'k', 'no number', LONG],
    ['PSETEX', 'k', '100', LONG],
    ['MSET', 'l', 'short', 'k', LONG],
    ['MSETNX', 'l', LONG, 'm', 'short'],
  ];
  for (const words of refusedWrites) {
    client.socket.write(Buffer.concat([request('SET', 'k', 'v'), request(...words), request('GET', 'k')]));
    t.is(await client.ask('EXISTS l m n'), `+OK\r\n${refused}${bulk('v')}:0\r\n`, String(words[0]));
  }
  client.socket.write(Buffer.concat([request('MULTI'), request('SET', 'k', LONG), request('SET', 'k', 'w')]));
  t.is(await client.ask('EXEC'), `+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n${refused}+OK\r\n`);
  client.socket.write(request('SET', 'k', LONG, 'a', 'b', 'c', 'd'));
  t.is(await client.ask('GET k'), `${refused}${bulk('w')}`);
});
