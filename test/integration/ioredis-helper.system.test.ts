import test from 'ava';
import { Redis } from 'ioredis';
import { siblings } from '../../server/client/ioredis.js';
import { RedisProcess } from '../commands/redis-process.js';

test.serial('on a Redis server, the helper says that it needs Cartwheel', async (t) => {
  const server = await RedisProcess.start([]);
  t.teardown(() => server.stop());
  const client = new Redis(server.port, '127.0.0.1');
  t.teardown(() => client.disconnect());
  await t.throwsAsync(
    siblings(client).update(
      'key',
      (values) => values,
      () => 'a',
    ),
    { message: /needs a Cartwheel server/ },
  );
});
