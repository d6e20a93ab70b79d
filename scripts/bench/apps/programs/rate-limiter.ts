/** rate-limiter-flexible. Each user sends twice the allowed requests, through all instances at once. */
import { RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible';
import { INSTANCES, type Life, range } from './life.js';

const POINTS = 5;
const REQUESTS_PER_USER = 2 * POINTS;
/** Longer than any run. */
const WINDOW_SECONDS = 86_400;

export async function runRateLimiter(life: Life): Promise<void> {
  const limiters = range(INSTANCES).map(
    (index) => new RateLimiterRedis({ storeClient: life.connect(index), points: POINTS, duration: WINDOW_SECONDS }),
  );
  const isAllowed = async (index: number, user: number): Promise<boolean> => {
    try {
      await limiters[index % INSTANCES].consume(user);
      return true;
    } catch (error) {
      if (error instanceof RateLimiterRes) return false;
      throw error;
    }
  };
  await life.idle();

  let users = 0;
  for (const [name, size] of Object.entries(life.sizes)) {
    const newUsers = Math.ceil(size / REQUESTS_PER_USER);
    const count = newUsers * REQUESTS_PER_USER;
    await life.phase(name, count, { allowed: newUsers * POINTS }, async () => ({
      allowed: await life.requests(count, (index) => isAllowed(index, users + Math.floor(index / REQUESTS_PER_USER))),
    }));
    users += newUsers;
  }

  await life.phase('clean-up', users, { deleted: users }, async () => ({
    deleted: await life.requests(users, (user) => limiters[user % INSTANCES].delete(user)),
  }));
}
