/**
 * A web server that sends all its requests through one ioredis connection. Each lane has its own users, so every reply
 * is predictable.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Redis } from 'ioredis';
import { Prng } from '../../../../test/simulation/world/prng.js';
import { CONCURRENCY, type Life, range } from './life.js';

const USERS_PER_LANE = 20;
/** Longer than any run. */
const TTL_SECONDS = 86_400;
const PAGE_BYTES = 200;
const UNLOCK = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";
const KINDS = ['page', 'views', 'profile', 'rate', 'events', 'lock'] as const;

/** What the server must hold for one user. */
class User {
  page: string | null = null;
  profile: { seen?: string } = {};
  views = 0;
  rate = 0;
  events = 0;

  constructor(private readonly id: string) {}

  get keyCount(): number {
    return [this.page, this.profile.seen, this.views, this.rate, this.events].filter(Boolean).length;
  }

  key(kind: (typeof KINDS)[number]): string {
    return `shop:${kind}:${this.id}`;
  }
}

type Request = (client: Redis, user: User, token: string) => Promise<[reply: unknown, expected: unknown]>;

const MIX: readonly (readonly [percent: number, Request])[] = [
  [30, async (client, user) => [await client.get(user.key('page')), user.page]],
  [
    15,
    async (client, user, token) => {
      user.page = token.padEnd(PAGE_BYTES);
      return [await client.set(user.key('page'), user.page, 'EX', TTL_SECONDS), 'OK'];
    },
  ],
  [10, async (client, user) => [await client.hgetall(user.key('profile')), user.profile]],
  [
    10,
    async (client, user, token) => {
      const added = user.profile.seen === undefined ? 1 : 0;
      user.profile = { seen: token };
      return [await client.hset(user.key('profile'), user.profile), added];
    },
  ],
  [10, async (client, user) => [await client.incr(user.key('views')), ++user.views]],
  [5, async (client, user) => [await client.mget(user.key('page'), user.key('lock')), [user.page, null]]],
  [5, async (client, user, token) => [await client.lpush(user.key('events'), token), ++user.events]],
  [
    5,
    async (client, user) => {
      const deleted = user.page === null ? 0 : 1;
      user.page = null;
      return [await client.del(user.key('page')), deleted];
    },
  ],
  [
    5,
    async (client, user) => {
      const replies = await client.multi().incr(user.key('rate')).expire(user.key('rate'), TTL_SECONDS).exec();
      return [replies?.map(([, reply]) => reply), [++user.rate, 1]];
    },
  ],
  [
    5,
    async (client, user, token) => {
      const locked = await client.set(user.key('lock'), token, 'EX', TTL_SECONDS, 'NX');
      const unlocked = await client.eval(UNLOCK, 1, user.key('lock'), token);
      return [
        { locked, unlocked },
        { locked: 'OK', unlocked: 1 },
      ];
    },
  ],
];
const REQUESTS = MIX.flatMap(([percent, request]) => Array<Request>(percent).fill(request));

export async function runSharedConnection(life: Life): Promise<void> {
  const client = life.connect(0);
  const random = new Prng(1);
  const usersByLane = range(CONCURRENCY).map((lane) => range(USERS_PER_LANE).map((id) => new User(`${lane}-${id}`)));
  const isWrong = async (index: number, lane: number): Promise<boolean> => {
    const [reply, expected] = await random.pick(REQUESTS)(client, random.pick(usersByLane[lane]), `${index}`);
    return !isDeepStrictEqual(reply, expected);
  };
  await life.idle();

  for (const [name, count] of Object.entries(life.sizes)) {
    await life.phase(name, count, { wrongReplies: 0 }, async () => ({
      wrongReplies: await life.requests(count, isWrong),
    }));
  }

  const users = usersByLane.flat().filter((user) => user.keyCount > 0);
  const remove = async (user: User) => (await client.del(KINDS.map((kind) => user.key(kind)))) === user.keyCount;
  await life.phase('clean-up', users.length, { wrongReplies: 0 }, async () => ({
    wrongReplies: users.length - (await life.requests(users.length, (index) => remove(users[index]))),
  }));
}
