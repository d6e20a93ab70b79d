/**
 * Clients increment a value under a lock. They pipeline the read after the acquire, and the release after the write.
 */
import type { Client, Command } from '../client.js';
import { scriptOf } from '../order/scripts.js';
import type { Stage, Workload } from '../stage.js';

const ATTEMPTS = 5;
const BACKOFF_US_MAX = 3_000;

const ACQUIRES: readonly ((lock: string) => Command)[] = [
  (lock) => ['SET', lock, 'held', 'NX', 'EX', 1_000],
  (lock) => ['SETNX', lock, 'held'],
  (lock) => ['MSETNX', lock, 'held'],
  (lock) => ['HSETNX', lock, 'holder', 'held'],
];
const RELEASES: Readonly<Record<string, (write: Command, lock: string) => Command[]>> = {
  DEL: (write, lock) => [write, ['DEL', lock]],
  UNLINK: (write, lock) => [write, ['UNLINK', lock]],
  DELEX: (write, lock) => [write, ['DELEX', lock]],
  'a script': (write, lock) => [write, scriptOf([['DEL', lock]], [lock])],
  'a transaction': (write, lock) => [write, ['MULTI'], ['DEL', lock], ['EXEC']],
  'the transaction that writes': (write, lock) => [['MULTI'], write, ['DEL', lock], ['EXEC']],
};
const VALUES: readonly { read(key: string): Command; write(key: string, count: number): Command }[] = [
  { read: (key) => ['GET', key], write: (key, count) => ['SET', key, count] },
  { read: (key) => ['HGET', key, 'count'], write: (key, count) => ['HSET', key, 'count', count] },
  { read: (key) => ['SCARD', key], write: (key, count) => ['SADD', key, count] },
];

export function locks(stage: Stage): Workload {
  const { random } = stage;
  return {
    async step(first) {
      const startUs = stage.nowUs;
      const [lock, key] = stage.keys('l', 2);
      const [acquire, { read, write }] = [random.pick(ACQUIRES)(lock), random.pick(VALUES)];
      const [releaser, release] = random.pick(Object.entries(RELEASES));
      const seen: number[] = [];
      const contend = async (client: Client): Promise<void> => {
        for (let left = ATTEMPTS; left > 0; left--) {
          await stage.sleep(random.below(BACKOFF_US_MAX));
          const [acquired, { value }] = await client.pipeline([acquire, read(key)]);
          if (!acquired.value) continue;
          seen.push(Number(value ?? 0));
          await client.pipeline(release(write(key, seen.length), lock));
        }
        client.close();
      };
      await Promise.all([first, ...(await stage.connectUsers(2))].map(contend));
      if (stage.isHealthySince(startUs) && (seen.length === 0 || seen.some((count, at) => count !== at)))
        stage.report(
          `stale read under a lock: ${acquire.join(' ')}; ${read(key).join(' ')} gave ${seen}, released by ${releaser}`,
        );
    },
  };
}
