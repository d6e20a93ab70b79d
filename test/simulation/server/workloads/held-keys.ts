/**
 * Some keys stay locked for long, and jobs queue for them. Requests on other keys, which arrive in the same ticks and
 * through the same nodes, must not wait for those locks.
 */
import type { Client, Command } from '../client.js';
import { lockKey } from '../lock-key.js';
import { scriptOf } from '../order/scripts.js';
import type { Stage, Workload } from '../stage.js';

const HELD_US = 2_000_000;
/** Covers the time for which a waiting job can delay the others of its batch and of its forwarded message. */
const FREE_US_MAX = 1_000_000;
const ROUND_GAPS_US = [0, 2_000, 30_000, 350_000];

type Request = (first: string, second: string) => Command[];

const increments: Request = (...keys) => keys.map((key) => ['INCR', key]);
/** All values are integers. */
const PROGRAMS: readonly Request[] = [
  (first, second) => [['MSET', first, 1, second, 1]],
  (first, second) => [['MSETNX', first, 1, second, 1]],
  (first, second) => [['RENAME', first, second]],
  (first, second) => [['MULTI'], ...increments(first, second), ['EXEC']],
  (first) => [['MULTI'], ['INCR', first], ['EXEC']],
  (first, second) => [scriptOf(increments(first, second), [first, second])],
  (first, second) => [scriptOf(increments(first, second), [first, second], 1)],
  (first) => [
    ['INCR', first],
    ['EXPIRE', first, 1_000],
  ],
];
const REQUESTS: readonly Request[] = [
  ...PROGRAMS,
  (first) => [['INCR', first]],
  (first) => [['SET', first, 1]],
  (first, second) => [['DEL', first, second]],
];
/** On lists beside the given keys. */
const POPS: readonly Request[] = [
  (first, second) => [
    ['RPUSH', `${second}:list`, 1],
    ['BLPOP', `${first}:list`, `${second}:list`, 0],
  ],
  (first, second) => [
    ['RPUSH', `${first}:list`, 1],
    ['BLMOVE', `${first}:list`, `${second}:list`, 'LEFT', 'LEFT', 0],
  ],
];

export function heldKeys(stage: Stage): Workload {
  const { random } = stage;

  const expectPrompt = async (client: Client, commands: readonly Command[]): Promise<void> => {
    const [{ sentUs, endedUs }] = (await client.pipeline(commands)).slice(-1);
    if (endedUs - sentUs <= FREE_US_MAX) return;
    const shown = commands.map((command) => command.join(' ')).join('; ');
    stage.report(`waited for other keys: ${client.machine.host} took ${endedUs - sentUs} µs for ${shown}`);
  };

  /** Sends waiting and free requests to one node in one tick. */
  const round = async (held: string, keys: readonly string[]): Promise<void> => {
    const machines = [random.pick(stage.origins)];
    const clients = await Promise.all(Array.from({ length: 5 }, () => stage.connectUser(machines)));
    const [link, end, ahead, shared, ...free] = keys;
    const [programs, requests] = [stage.someOf(PROGRAMS), stage.someOf([...REQUESTS, ...POPS])];
    const repeat = async (client: Client, first: string, second: string): Promise<void> => {
      for (let left = 2; left > 0; left--)
        await expectPrompt(client, random.pick(random.chance(0.5) ? programs : requests)(first, second));
    };
    await stage.sleep(random.pick(ROUND_GAPS_US));
    await Promise.all([
      repeat(clients[0], free[0], free[1]),
      clients[1].pipeline(random.pick(random.chance(0.8) ? programs : REQUESTS)(held, link)),
      clients[2].pipeline(random.pick(programs)(link, end)),
      // A job does not wait for a later one, even if they share a connection and a key.
      expectPrompt(clients[3], random.pick(programs)(ahead, shared)),
      clients[3].pipeline(random.pick(programs)(held, random.pick([shared, link]))),
      repeat(clients[4], free[2], random.pick([free[1], free[3]])),
    ]);
    for (const client of clients) client.close();
  };

  return {
    async step() {
      const [held, ...keys] = stage.keys('h', 17);
      const unlock = await lockKey(stage, held, random.pick(stage.origins));
      await Promise.all([stage.sleep(HELD_US).then(unlock), round(held, keys.slice(0, 8)), round(held, keys.slice(8))]);
    },
  };
}
