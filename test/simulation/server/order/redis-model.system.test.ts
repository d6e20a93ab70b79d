import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { RedisProcess } from '../../../commands/redis-process.js';
import { byMode, SEED } from '../../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../../fixtures/test-timeout.js';
import { Prng } from '../../world/prng.js';
import { itemsOf } from '../client.js';
import { checkHistory } from './history-checker.js';
import { Instant } from './instant.js';
import { type Data, ModelDatabase, type Words } from './model-database.js';
import type { Operation } from './operation.js';
import { commandsFrom, EXPIRING, MEMBERS, randomCommands } from './random-commands.js';
import { MISSING, normalized, run } from './redis-model.js';

const KEYS = ['one', 'two', 'three'];
const COMMANDS_PER_ROUND = 50;
const TTL_MS_MAX = 8;
/** The position of the first field in `HPTTL key FIELDS count field…`. */
const FIELDS_AT = 4;

async function startRedis(t: ExecutionContext): Promise<Redis> {
  t.timeout(TEST_TIMEOUT_MS);
  const server = await RedisProcess.start([], process.env.REDIS_8_SERVER);
  t.teardown(() => server.stop());
  const redis = new Redis(server.port, '127.0.0.1', { protocol: 2 });
  t.teardown(() => redis.disconnect());
  return redis;
}

test('the model gives the replies of Redis, and aborts the same watchers', async (t) => {
  const redis = await startRedis(t);
  const random = new Prng(SEED);
  for (let left = byMode(200, 2_000); left > 0; left--) {
    await redis.flushall();
    let data: Data = {};
    for (const words of Array.from({ length: COMMANDS_PER_ROUND }, randomCommands(random, KEYS))) {
      const watched = random.pick(KEYS);
      const requests = [['WATCH', watched], words, ['MULTI'], ['EXEC']];
      const [, reply, , executed] = await Promise.all(
        requests.map(([name, ...args]) => redis.call(name, args).catch((error) => error)),
      );
      const model: ModelDatabase = new ModelDatabase(data, new Instant({ minMs: 0, maxMs: 0 }));
      const expected = [run(model, words), model.touched.has(watched)];
      t.deepEqual([normalized(words, reply), executed === null], expected, `${words} on ${JSON.stringify(data)}`);
      data = model.data;
    }
  }
});

test('the model explains the replies of Redis while keys and fields expire', async (t) => {
  const redis = await startRedis(t);
  const random = new Prng(SEED);
  const call = ([name, ...args]: Words) => redis.call(name, args).catch((error) => error);
  // Some commands of Redis find a field that has expired, unless a read has removed it.
  const callOnHash = async (words: Words) => {
    const replies = await Promise.all([['MULTI'], ['HMGET', words[1], ...MEMBERS], words, ['EXEC']].map(call));
    const [values, reply] = itemsOf(replies.at(-1));
    if (words[0] !== 'HPTTL') return reply;
    // In the last millisecond of a field, Redis's `HPTTL` calls it missing, while other commands still find it.
    const exists = (field: string) => itemsOf(values)[MEMBERS.indexOf(field)] !== null;
    return itemsOf(reply).map((ttl, at) => (ttl === MISSING && exists(words[FIELDS_AT + at]) ? 0 : ttl));
  };
  // Before version 8.4, Redis lacks some of the commands.
  const known = String(await call(['COMMAND', 'LIST']))
    .toUpperCase()
    .split(',');
  const families = Object.values(EXPIRING)
    .map((family) => family.filter((template) => known.includes(template.split(' ')[0])))
    .filter((family) => family.length > 0);
  for (let left = byMode(60, 600); left > 0; left--) {
    await redis.flushall();
    const history: Operation[] = [];
    const draw = commandsFrom(random, KEYS, [random.pick(families)], TTL_MS_MAX);
    for (const [sequence, words] of Array.from({ length: COMMANDS_PER_ROUND }, draw).entries()) {
      if (random.chance(0.3)) await sleep(random.below(TTL_MS_MAX / 2));
      // Redis reads the same wall clock. The offsets keep the requests of one millisecond in order.
      const sentUs = Date.now() * 1_000 + 2 * sequence;
      const replies = [normalized(words, await (words[0].startsWith('H') ? callOnHash(words) : call(words)))];
      const endedUs = Date.now() * 1_000 + 2 * sequence + 1;
      history.push({ connection: 'A', sequence, sentUs, endedUs, form: 'command', commands: [words], replies });
    }
    t.is(checkHistory({}, history, { isFullOrder: true, hasClock: true }).violation, undefined);
  }
});
