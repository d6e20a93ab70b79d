import test from 'ava';
import { Redis } from 'ioredis';
import { RedisProcess } from '../../../commands/redis-process.js';
import { byMode, SEED } from '../../../run-mode.js';
import { Prng } from '../../prng.js';
import { TEST_TIMEOUT_MS } from '../../test-timeout.js';
import { randomCommands } from './random-commands.js';
import { type Data, normalized, RedisModel } from './redis-model.js';

const KEYS = ['one', 'two', 'three'];
const COMMANDS_PER_ROUND = 50;

test('the model gives the replies of Redis, and aborts the same watchers', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const server = await RedisProcess.start([], process.env.REDIS_8_SERVER);
  t.teardown(() => server.stop());
  const redis = new Redis(server.port, '127.0.0.1', { protocol: 2 });
  t.teardown(() => redis.disconnect());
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
      const model: RedisModel = new RedisModel(data);
      const expected = [model.run(words), model.touched.has(watched)];
      t.deepEqual([normalized(words, reply), executed === null], expected, `${words} on ${JSON.stringify(data)}`);
      data = model.data;
    }
  }
});
