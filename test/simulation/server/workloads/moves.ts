/** Elements move among the ends of lists with different leaders, and none is lost or duplicated. */
import { type Client, type Command, stringsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';

const ENDS = ['LEFT', 'RIGHT'];

export function moves(stage: Stage): Workload {
  const { random } = stage;
  const keys = stage.keys('m', random.between(2, 3));
  const elements: string[] = [];
  const move = (): Command => ['LMOVE', random.pick(keys), random.pick(keys), random.pick(ENDS), random.pick(ENDS)];

  return {
    async prepare(client: Client) {
      for (const key of keys) {
        // Long elements make short runs, so that a few pops cross from one row to the next.
        const [count, bytes] = [random.pick([20, 60, 200]), random.pick([0, 200, 600])];
        const added = Array.from({ length: count }, () => stage.unique('e').padEnd(bytes, '.'));
        if ((await client.call('RPUSH', key, ...added)).outcome === 'ok') elements.push(...added);
      }
    },
    async step(client) {
      for (let left = random.between(1, 4); left > 0; left--) {
        const commands = Array.from({ length: random.pick([1, 1, 3, 12]) }, move);
        await (random.chance(0.3) ? client.multi(commands) : client.pipeline(commands));
      }
    },
    async check(client) {
      const replies = await client.pipeline(keys.map((key) => ['LRANGE', key, 0, -1]));
      const found = replies.flatMap(({ value }) => stringsOf(value));
      const lost = elements.filter((element) => !found.includes(element));
      const twice = stage.isOrdered ? found.filter((element, at) => found.indexOf(element) < at) : [];
      const shown = (all: readonly string[]): string => all.map((element) => element.split('.', 1)[0]).join();
      return [
        ...(lost.length > 0 ? [`lost element: ${shown(lost)}`] : []),
        ...(twice.length > 0 ? [`applied twice: ${shown(twice)} exists twice`] : []),
      ];
    },
  };
}
