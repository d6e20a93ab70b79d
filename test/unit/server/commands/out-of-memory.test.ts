import test from 'ava';
import { bulk, LiveServer } from './live-server.js';

const VALUE = 'v'.repeat(50_000);
/** Enough writes to fill maxmemory twice. */
const WRITES = 320;
const OOM = "-OOM command not allowed when used memory > 'maxmemory'.\r\n";

test('at maxmemory with no evictable keys, only commands that need more memory are rejected', async (t) => {
  const live = await LiveServer.start({ maxmemory: 8 * 1024 * 1024, maxmemoryPolicy: 'volatile-lfu' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  const replies: string[] = [];
  for (let i = 0; i < WRITES && replies.at(-1) !== OOM; i++) replies.push(await client.ask(`SET k${i} ${VALUE}`));
  t.deepEqual([...new Set(replies)], ['+OK\r\n', OOM]);
  t.is(await client.ask('INCR n'), OOM);
  t.is(await client.ask('STRLEN k1'), ':50000\r\n');
  t.regex(await client.ask('OBJECT FREQ k1'), /^:[1-9]\d*\r\n$/);
  for (let i = 0; i < 40; i++) t.is(await client.ask(`DEL k${i}`), ':1\r\n');
  let reply = OOM;
  while (reply === OOM) reply = await client.ask('SET k1 again');
  t.is(reply, '+OK\r\n');
});

test.serial('at maxmemory, transactions and scripts remain all-or-nothing', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  let isFull = false;
  Object.defineProperty(live.server.node.evictor, 'isOutOfMemory', { get: () => isFull });
  const runWhileFull = async (line: string): Promise<string> => {
    isFull = true;
    const reply = await client.ask(line);
    isFull = false;
    return reply;
  };
  await client.ask('RPUSH from a b c');
  const move = 'MULTI\r\nRPOP from\r\nLPUSH to x\r\nEXEC';
  t.is(
    await runWhileFull(move),
    `+OK\r\n${'+QUEUED\r\n'.repeat(2)}-EXECABORT Transaction discarded because of: ${OOM.slice(1)}`,
  );
  t.is(
    await runWhileFull('MULTI\r\nLLEN from\r\nLLEN to\r\nEXEC'),
    `+OK\r\n${'+QUEUED\r\n'.repeat(2)}*2\r\n:3\r\n:0\r\n`,
  );
  const script = "return redis.call('lpush', 'to', redis.call('rpop', 'from'))";
  t.is(await runWhileFull(`EVAL "${script}" 2 from to`), ':1\r\n');
  t.is(await client.ask('LPOP to'), bulk('c'));
  t.regex(await runWhileFull(`EVAL "redis.call('lpush', 'to', 'x')" 1 to`), /^-OOM /);
});
