/** connect-redis. One instance stores a session, and the next reads and refreshes it. */
import { RedisStore } from 'connect-redis';
// Version 8 is the last that supports ioredis.
import { RedisStore as Store8 } from 'connect-redis-8';
import session from 'express-session';
import { createClient } from 'redis';
import { INSTANCES, type Life, range } from './life.js';

export async function runSessions(life: Life): Promise<void> {
  const stores = await Promise.all(
    range(INSTANCES).map(async (index) => {
      if (life.settings.client !== 'default') {
        const client = life.connect(index);
        await client.ping();
        return new Store8({ client });
      }
      const client = await createClient({ url: life.url(index) })
        .on('error', life.fail)
        .connect();
      return new RedisStore({ client });
    }),
  );
  await life.idle();

  for (const [name, count] of Object.entries(life.sizes)) {
    const visit = async (index: number): Promise<boolean> => {
      const [first, second] = [stores[index % INSTANCES], stores[(index + 1) % INSTANCES]];
      const data = { cookie: new session.Cookie(), user: `${name}-${index}`, visits: 1 };
      await first.set(`${index}`, data);
      const found = await second.get(`${index}`);
      await second.touch(`${index}`, data);
      return found?.user === data.user;
    };
    await life.phase(name, count, { found: count }, async () => ({ found: await life.requests(count, visit) }));
  }

  const { backlog } = life.sizes;
  await life.phase('clean-up', backlog, { before: backlog, after: 0 }, async () => {
    const before = await stores[0].length();
    life.progress();
    await stores[1].clear();
    return { before, after: await stores[2].length() };
  });
}
