import test from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { bulk, bulks, LiveServer } from '../../commands/live-server.js';

const live = await LiveServer.start({ enableDebugCommand: 'local' });
test.after.always(() => live.stop());

const DEADLINE_MS = 60_000;
const FAR_S = 4102444800;
const integers = (...values: number[]): string =>
  `*${values.length}\r\n${values.map((value) => `:${value}\r\n`).join('')}`;
const MISPLACED = '-ERR Mandatory argument FIELDS is missing or not at the right position\r\n';
const UNEQUAL = '-ERR The `numfields` parameter must match the number of arguments\r\n';
const WRONG_TYPE = '-WRONGTYPE Operation against a key holding the wrong kind of value\r\n';

test.serial('a field has an expiry of its own, which HSET clears and HINCRBY keeps', async (t) => {
  const client = await live.connect();
  const expectReply = async (line: string, reply: string): Promise<void> =>
    void t.is(await client.ask(line), reply, line);
  await expectReply('HSET own a 1 b 2 c 3', ':3\r\n');
  await expectReply(`HEXPIREAT own ${FAR_S} FIELDS 3 a b x`, integers(1, 1, -2));
  await expectReply('HEXPIRETIME own FIELDS 4 a b c x', integers(FAR_S, FAR_S, -1, -2));
  await expectReply('HPEXPIRETIME own FIELDS 1 a', integers(FAR_S * 1000));
  await expectReply('HINCRBY own a 4', ':5\r\n');
  await expectReply('HINCRBYFLOAT own a 0.5', bulk('5.5'));
  await expectReply('HSET own b 7', ':0\r\n');
  await expectReply('HEXPIRETIME own FIELDS 2 a b', integers(FAR_S, -1));
  await expectReply('HPERSIST own FIELDS 3 a b x', integers(1, -1, -2));
  await expectReply('HTTL own FIELDS 2 a x', integers(-1, -2));
  await expectReply('HPEXPIREAT own 1 FIELDS 2 a a', integers(2, -2));
  await expectReply('HGETALL own', bulks('b', '7', 'c', '3'));
  await expectReply('HEXPIRE own 100 FIELDS 1 b', integers(1));
  t.regex(await client.ask('HTTL own FIELDS 1 b'), /^\*1\r\n:(?:9\d|100)\r\n$/);
  t.regex(await client.ask('HPTTL own FIELDS 1 b'), /^\*1\r\n:(?:9\d{4}|100000)\r\n$/);
});

test.serial('NX, XX, GT and LT apply per field, and no expiry counts as infinite', async (t) => {
  const client = await live.connect();
  await client.ask('HSET when a 1 b 2');
  await client.ask(`HEXPIREAT when ${FAR_S} FIELDS 1 a`);
  const steps = [
    ['XX', FAR_S + 1, [1, 0]],
    ['GT', FAR_S, [0, 0]],
    ['gt', FAR_S + 2, [1, 0]],
    ['LT', FAR_S + 3, [0, 1]],
    ['LT', FAR_S + 1, [1, 1]],
    ['NX', FAR_S, [0, 0]],
  ] as const;
  for (const [condition, time, replies] of steps) {
    t.is(await client.ask(`HEXPIREAT when ${time} ${condition} FIELDS 2 a b`), integers(...replies), condition);
  }
  t.is(await client.ask('HEXPIRETIME when FIELDS 2 a b'), integers(FAR_S + 1, FAR_S + 1));
});

test.serial('field expiry commands reject invalid arguments with the errors of Redis', async (t) => {
  const client = await live.connect();
  await client.ask('SET text v');
  const refusals = {
    'HEXPIRE text x FIELDS 1 a': WRONG_TYPE,
    'HTTL text FIELD 1 a': WRONG_TYPE,
    'HEXPIRE none x FIELDS 1 a': '-ERR value is not an integer or out of range\r\n',
    'HEXPIRE none -1 FIELDS 1 a': '-ERR invalid expire time, must be >= 0\r\n',
    'HEXPIRE none 70368744178 FIELDS 1 a': "-ERR invalid expire time in 'hexpire' command\r\n",
    'HPEXPIREAT none 70368744177664 FIELDS 1 a': "-ERR invalid expire time in 'hpexpireat' command\r\n",
    'HEXPIRE none 1 1 a b': '-ERR unknown argument: 1\r\n',
    'HEXPIRE none 1 ZZ FIELDS 1 a': '-ERR unknown argument: ZZ\r\n',
    'HTTL none FIELD 1 a': MISPLACED,
    'HEXPIRE none 1 FIELDS 0 a': '-ERR Parameter `numFields` should be greater than 0\r\n',
    'HEXPIRE none 1 FIELDS 2 a': '-ERR wrong number of arguments\r\n',
    'HEXPIRE none 1 NX FIELDS 1': '-ERR FIELDS requires at least numfields and one field argument\r\n',
    'HTTL none FIELDS x a': '-ERR Number of fields must be a positive integer\r\n',
    'HPERSIST none FIELDS 1 a b': UNEQUAL,
    'HEXPIRE none 1 FIELDS a': "-ERR wrong number of arguments for 'hexpire' command\r\n",
    'HEXPIRE none 1 FIELDS 2 a b': integers(-2, -2),
    'HTTL none FIELDS 1 a': integers(-2),
    'HPERSIST none FIELDS 1 a': integers(-2),
    'EXISTS none': ':0\r\n',
  };
  for (const [line, reply] of Object.entries(refusals)) t.is(await client.ask(line), reply, line);
});

test.serial('an expired field is removed, and the hash is removed with its last field', async (t) => {
  const client = await live.connect();
  const expectReply = async (line: string, reply: string): Promise<void> =>
    void t.is(await client.ask(line), reply, line);
  await client.ask('FLUSHALL');
  await client.ask('HSET partly a 1 b 2');
  await client.ask('HSET wholly a 1 b 2');
  await client.ask('HSET saved a 1');
  await client.ask('HEXPIRE partly 50 FIELDS 1 a');
  await client.ask('HEXPIRE wholly 50 FIELDS 2 a b');
  await client.ask('HEXPIRE saved 50 FIELDS 1 a');
  // Field expiries do not affect the TTL of the key itself.
  await expectReply('TTL wholly', ':-1\r\n');
  await expectReply('PERSIST wholly', ':0\r\n');
  await expectReply(`EXPIREAT saved ${FAR_S} NX`, ':1\r\n');
  await expectReply('EXPIRETIME saved', `:${FAR_S}\r\n`);
  await expectReply('RENAME saved kept', '+OK\r\n');
  await expectReply('EXPIRETIME kept', `:${FAR_S}\r\n`);
  await expectReply('HSET kept b 2', ':1\r\n');
  const many = Array.from({ length: 600 }, (_, index) => `field${index}`);
  await expectReply(`HSET large ${many.map((field) => `${field} v`).join(' ')}`, ':600\r\n');
  await expectReply(`HEXPIRE large 50 FIELDS 600 ${many.join(' ')}`, integers(...many.map(() => 1)));
  await expectReply('DEBUG CLOCK-AHEAD 60000', '+OK\r\n');
  const isExpired = async (): Promise<true | string> =>
    (await client.ask('HEXISTS partly a')) === ':0\r\n' || 'not yet';
  await waitUntil('the node applies the clock offset', DEADLINE_MS, isExpired);
  await expectReply('HGETALL partly', bulks('b', '2'));
  await expectReply('HLEN partly', ':1\r\n');
  await expectReply('HTTL partly FIELDS 1 a', integers(-2));
  await expectReply('HGETALL wholly', '*0\r\n');
  await expectReply('EXISTS wholly', ':0\r\n');
  await expectReply('TYPE wholly', '+none\r\n');
  await expectReply('DEL wholly', ':0\r\n');
  await expectReply('HGETALL kept', bulks('b', '2'));
  await expectReply('EXPIRETIME kept', `:${FAR_S}\r\n`);
  await expectReply('HLEN large', ':0\r\n');
  const isGone = async (): Promise<true | string> => (await client.ask('EXISTS large')) === ':0\r\n' || 'still there';
  await waitUntil('the large hash is gone', DEADLINE_MS, isGone);
  await expectReply('HSET wholly c 3', ':1\r\n');
  await expectReply('HGETALL wholly', bulks('c', '3'));
  await expectReply('TTL wholly', ':-1\r\n');
  await expectReply('DEBUG CLOCK-AHEAD 0', '+OK\r\n');
});
