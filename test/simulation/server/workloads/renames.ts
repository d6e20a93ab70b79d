/** Multi-key commands are atomic: a value that is renamed back and forth always has exactly one name. */
import { type Client, type Command, itemsOf, stringsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';

export function renames(stage: Stage): Workload {
  const { random } = stage;
  // A later `RENAME` would hide that a value has both names.
  const rename = random.pick(['RENAME', 'RENAMENX', 'RENAMENX']);
  const pairs = Array.from({ length: random.between(1, 3) }, () => ({
    names: stage.keys('r', 2),
    /** A list of this many elements, or a string if it is 0. */
    length: random.pick([0, 0, 2, 12]),
  }));

  const violations = async (client: Client, { names, length }: (typeof pairs)[number]): Promise<string[]> => {
    const read = (name: string): Command => (length === 0 ? ['MGET', name] : ['LRANGE', name, 0, -1]);
    const { outcome, value } = await client.multi(names.map(read));
    if (outcome !== 'ok') return [];
    const sizes = itemsOf(value).map((each) => stringsOf(each).filter((item) => item !== 'null').length);
    const isWhole = Math.min(...sizes) === 0 && Math.max(...sizes) === Math.max(1, length);
    // Two leaders may each rename the value, so that it exists twice or not at all.
    return isWhole || !stage.isOrdered ? [] : [`partial RENAME: ${names} have ${sizes} elements`];
  };

  return {
    prepare: (client) =>
      client.pipeline(
        pairs.map(({ names: [name], length }) =>
          length === 0 ? ['SETNX', name, 'value'] : ['RPUSH', name, ...Array.from({ length }, (_, at) => at)],
        ),
      ),
    async step(client) {
      const pair = random.pick(pairs);
      const [a, b] = pair.names;
      await client.call(rename, a, b);
      await client.call(rename, b, a);
      if (random.chance(0.3)) for (const violation of await violations(client, pair)) stage.report(violation);
    },
    check: async (client) => (await Promise.all(pairs.map((pair) => violations(client, pair)))).flat(),
  };
}
