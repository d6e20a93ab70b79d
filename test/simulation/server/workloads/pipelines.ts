/**
 * "Commands of one connection keep their order". A pipeline pushes to lists of its own through commands, scripts and
 * transactions, and changes its database in between. The replies must be those of a sequential run.
 */
import { type Client, type Command, itemsOf, type Reply, stringsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';

const DATABASES = [0, 1];
const PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])";
const PUSH_UNDECLARED = "return redis.call('RPUSH', ARGV[2], ARGV[1])";
/** A node treats a script differently once it has run a hundred times without an undeclared key. */
const WARM_UP_RUNS = 101;

interface Push {
  readonly db: number;
  readonly key: string;
  readonly value: string;
  readonly reply: Promise<Reply>;
}

export function pipelines(stage: Stage): Workload {
  const { random } = stage;
  const batches: (readonly Push[])[] = [];
  const forms: readonly ((client: Client, key: string, value: string) => Promise<Reply>)[] = [
    (client, key, value) => client.call('RPUSH', key, value),
    (client, key, value) => client.call('EVAL', PUSH, 1, key, value),
    (client, key, value) => client.call('EVAL', PUSH, 1, key, value),
    (client, key, value) => client.call('EVAL', PUSH_UNDECLARED, 0, value, key),
    (client, key, value) => client.multi([['RPUSH', key, value]]),
  ];

  const violations = async (client: Client, pushes: readonly Push[]): Promise<string[]> => {
    const found: string[] = [];
    const replies = await Promise.all(pushes.map(({ reply }) => reply));
    for (const key of new Set(pushes.map((push) => push.key))) {
      const reads = DATABASES.flatMap((db): Command[] => [
        ['SELECT', db],
        ['LRANGE', key, 0, -1],
      ]);
      const lists = (await client.pipeline(reads)).filter((_, at) => at % 2 === 1).map(({ value }) => stringsOf(value));
      for (const db of DATABASES) {
        const own = pushes.flatMap((push, at) =>
          push.key === key && push.db === db ? { ...push, ...replies[at], pushed: push.value } : [],
        );
        const stray = lists[db].filter((value) => !own.some(({ pushed }) => pushed === value));
        const acknowledged = own.filter(({ outcome }) => outcome === 'ok');
        const expected = acknowledged.map(({ pushed }) => pushed);
        const actual = lists[db].filter((value) => expected.includes(value));
        const positions = acknowledged.map(({ value }) => Number(itemsOf(value)[0] ?? value));
        const isInOrder =
          `${actual}` === `${expected}` && positions.every((each, at) => at === 0 || each > positions[at - 1]);
        if (stray.length > 0) found.push(`wrong database: ${key} in database ${db} has ${stray}`);
        else if (actual.length !== expected.length)
          found.push(`pipelined write lost or repeated: ${key} has ${actual} of ${expected}`);
        else if (stage.isOrdered && !isInOrder)
          found.push(`pipeline out of order: ${key} has ${actual}, with replies ${positions}`);
      }
    }
    return found;
  };

  return {
    async prepare() {
      if (random.chance(0.5)) return;
      const client = await stage.connect();
      const [key] = stage.keys('warm', 1);
      await client.pipeline(Array.from({ length: WARM_UP_RUNS }, () => ['EVAL', PUSH, 1, key, '']));
    },
    step(client) {
      const keys = stage.keys('o', random.between(1, 2));
      let db = 0;
      const pushes = Array.from({ length: random.between(2, 6) }, (): Push => {
        if (random.chance(0.3)) {
          db = random.pick(DATABASES);
          void client.call('SELECT', db);
        }
        const [key, value] = [random.pick(keys), stage.unique('x')];
        return { db, key, value, reply: random.pick(forms)(client, key, value) };
      });
      batches.push(pushes);
      return Promise.all(pushes.map(({ reply }) => reply));
    },
    check: async (client) => {
      const found = (await Promise.all(batches.map((pushes) => violations(client, pushes)))).flat();
      await client.call('SELECT', 0);
      return found;
    },
  };
}
