/** Compares the invalidation messages of `CLIENT TRACKING` with Redis. */
import test, { type ExecutionContext } from 'ava';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { type AllowedDifference, allowedDifferences } from './allowed-differences.js';
import type { Case } from './case.js';
import { Comparison } from './comparison.js';
import { RawConnection } from './raw-connection.js';
import { Reference } from './reference.js';

/** A `PING` follows each write, because the invalidation arrives after the write's reply. */
const cases: readonly Case[] = [
  ['HELLO 3', 'CLIENT TRACKING ON', 'SET k v', 'GET k', 'SET k w', 'PING', 'SET k x', 'PING', 'GET k', 'DEL k', 'PING'],
  ['HELLO 3', 'CLIENT TRACKING ON', 'MGET k k2', 'MSET k 1 k2 2', 'PING', 'HGETALL k3', 'HSET k3 a b', 'PING'],
  [
    'HELLO 3',
    'CLIENT TRACKING ON OPTIN',
    'GET k',
    'SET k v',
    { raw: 'CLIENT CACHING YES\r\nGET k\r\nGET k2\r\n' },
    'MSET k2 w k w',
    'CLIENT CACHING YES',
    'GET k',
    'SET k x',
    { raw: 'CLIENT CACHING YES\r\nMULTI\r\nGET k\r\nGET k2\r\nEXEC\r\nGET k3\r\n' },
    'MSET k x k2 x k3 x',
  ],
  ['HELLO 3', 'CLIENT TRACKING ON OPTOUT', { raw: 'CLIENT CACHING NO\r\nGET k\r\nGET k2\r\n' }, 'MSET k v k2 v'],
  ['HELLO 3', 'CLIENT TRACKING ON NOLOOP', 'GET k', 'SET k v', 'PING', 'GET k', 'INCR k2', 'PING'],
  ['HELLO 3', 'CLIENT TRACKING ON NOLOOP', 'HGETALL k', 'HSET k a b', 'PING', 'GET k2', 'INCR k2', 'PING'],
  ['HELLO 3', 'CLIENT TRACKING ON', { raw: 'MULTI\r\nGET k\r\nEXEC\r\n' }, 'SET k v', 'PING'],
  ['HELLO 3', 'CLIENT TRACKING ON', 'EVAL "return redis.call(\'GET\', KEYS[1])" 1 k', 'SET k v', 'PING'],
  [
    'HELLO 3',
    'CLIENT TRACKING ON',
    'SET k v',
    'GET k',
    'PEXPIRE k 1',
    'PING',
    'CLIENT TRACKING OFF',
    'SET k w',
    'PING',
  ],
  ['HELLO 3', 'CLIENT TRACKING ON', 'GET k', 'FLUSHALL', 'GET k', 'FLUSHDB'],
  ['CLIENT TRACKING ON', 'GET k', 'SET k v', 'PING'],
];

const FLUSH_ORDER: AllowedDifference = {
  reason: "the invalidation follows the reply to a client's own flush, as for its other writes",
  when: /^FLUSH/,
  normalize: (reply) => reply.replace(/^(>.*)(\+OK\r\n)$/s, '$2$1'),
};

test('invalidation messages match Redis in content and order', async (t) => {
  const redis = await Reference.open('tracking');
  const live = await LiveServer.start();
  t.teardown(() => Promise.all([live.stop(), redis.close()]));
  const comparison = new Comparison({ reference: redis, allowed: [...allowedDifferences, FLUSH_ORDER] }, live.port);
  const found: string[] = [];
  for (const steps of cases) found.push(...(await comparison.differences(steps, 2, true)));
  t.is(found.length, 0, found.join('\n\n'));
});

/** Starts a new server. Returns a function that sends a command and returns all bytes received. */
async function startClient(t: ExecutionContext): Promise<(line: string) => Promise<string>> {
  const live = await LiveServer.start();
  const client = await RawConnection.open(live.port);
  t.teardown(() => {
    client.close();
    return live.stop();
  });
  return async (line) => (await client.exchange(Buffer.from(`${line}\r\n`))).bytes;
}

test('undeclared keys that a script reads are tracked', async (t) => {
  const send = await startClient(t);
  await send('HELLO 3');
  await send('CLIENT TRACKING ON');
  await send(`EVAL "return redis.call('GET', 'k')" 0`);
  t.is(await send('SET k v'), '+OK\r\n>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n');
});

test('the oldest keys are invalidated when the tracking table is full', async (t) => {
  const send = await startClient(t);
  await send('HELLO 3');
  await send('CONFIG SET tracking-table-max-keys 2');
  await send('CLIENT TRACKING ON');
  t.deepEqual([await send('GET a'), await send('GET b')], ['_\r\n', '_\r\n']);
  t.is(await send('GET c'), '_\r\n>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n');
  t.regex(await send('INFO stats'), /tracking_total_keys:2\r\ntracking_total_items:2\r\n/);
});
