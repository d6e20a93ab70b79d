/** Redis can restore our `FUNCTION DUMP` payloads, and vice versa. */
import test from 'ava';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { RawConnection } from './raw-connection.js';
import { RedisProcess } from './redis-process.js';
import { treeOf } from './reply-tree.js';
import { requestOf } from './request.js';

const redis = await RedisProcess.start();
const live = await LiveServer.start();

test.after.always(async () => {
  await live.stop();
  await redis.stop();
});

/** A long library, which Redis compresses, and a short one. */
const CODES = [40, 1].map((lines, at) => {
  const comments = '-- the same words again and again\n'.repeat(lines);
  return `#!lua name=lib${at}\n${comments}redis.register_function('f${at}', function() return ${at} end)`;
});

for (const [name, from, to] of [
  ['Redis restores our FUNCTION DUMP payload', live.port, redis.port],
  ['FUNCTION RESTORE accepts a payload from Redis', redis.port, live.port],
] as const) {
  test.serial(name, async (t) => {
    const [source, target] = [await RawConnection.open(from), await RawConnection.open(to)];
    t.teardown(() => {
      source.close();
      target.close();
    });
    const send = async (connection: RawConnection, ...words: string[]): Promise<string> =>
      (await connection.exchange(requestOf(words.map((word) => Buffer.from(word, 'latin1'))))).bytes;
    await send(source, 'FUNCTION', 'FLUSH');
    await send(target, 'FUNCTION', 'FLUSH');
    for (const code of CODES) await send(source, 'FUNCTION', 'LOAD', code);
    const payload = String(treeOf(await send(source, 'FUNCTION', 'DUMP')));
    t.is(await send(target, 'FUNCTION', 'RESTORE', payload), '+OK\r\n');
    t.is(await send(target, 'FCALL', 'f0', '0'), ':0\r\n');
    t.is(await send(target, 'FCALL', 'f1', '0'), ':1\r\n');
    t.regex(await send(target, 'FUNCTION', 'RESTORE', payload), /^-ERR Library lib[01] already exists/);
    t.is(await send(target, 'FUNCTION', 'RESTORE', payload, 'REPLACE'), '+OK\r\n');
    await send(target, 'FUNCTION', 'DELETE', 'lib0');
    const other = "#!lua name=other\nredis.register_function('F0', function() return 'other' end)";
    await send(target, 'FUNCTION', 'LOAD', other);
    t.is(await send(target, 'FUNCTION', 'RESTORE', payload, 'REPLACE'), '-ERR Function f0 already exists\r\n');
    t.is(await send(target, 'FUNCTION', 'RESTORE', payload, 'FLUSH'), '+OK\r\n');
    t.is(await send(target, 'FUNCTION', 'DELETE', 'other'), '-ERR Library not found\r\n');
    const damaged = `${payload.slice(0, -1)}${payload.endsWith('x') ? 'y' : 'x'}`;
    t.is(await send(target, 'FUNCTION', 'RESTORE', damaged), '-ERR DUMP payload version or checksum are wrong\r\n');
  });
}
