/** The clock is frozen during a script or transaction, so its commands agree on whether a key has expired. */
import { type Client, itemsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';

const COUNT = `local seen, left, count = redis.call('GET', KEYS[1]), redis.call('PTTL', KEYS[1]), redis.call('INCR', KEYS[1])
redis.call('PEXPIRE', KEYS[1], ARGV[1], 'NX')
return { seen, left, count }`;
const MISSING_TTL = -2;

export function expiry(stage: Stage): Workload {
  const { random } = stage;
  const [key] = stage.keys('ttl', 1);
  const windowMs = random.between(1, 4);

  const count = async (client: Client): Promise<void> => {
    const { outcome, value } = await (random.chance(0.5)
      ? client.call('EVAL', COUNT, 1, key, windowMs)
      : client.multi([
          ['GET', key],
          ['PTTL', key],
          ['INCR', key],
          ['PEXPIRE', key, windowMs, 'NX'],
        ]));
    const [seen, left, next] = itemsOf(value);
    if (outcome === 'ok' && (next !== Number(seen) + 1 || (seen === null) !== (left === MISSING_TTL)))
      stage.report(`expired within a transaction: GET ${seen}, PTTL ${left}, INCR ${next}`);
  };

  return {
    step: (client) => Promise.all(Array.from({ length: random.between(1, 5) }, () => count(client))),
    async check(client) {
      const { value } = await client.call('GET', key);
      // Concurrent increments of two leaders may leave a sibling without a TTL.
      return value === null || !stage.isOrdered ? [] : [`expired key returned: ${key} is ${value}`];
    },
  };
}
