/**
 * "A command takes effect once", for pushes, pops and moves. Each element ends in a list or in one reply. In some runs,
 * the replies to a pipeline of pops exceed 64 KiB together, although each is far smaller.
 */
import { type Client, type Command, type Outcome, stringsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';

const LARGE_ELEMENT_BYTES = 12_000;

export function queues(stage: Stage): Workload {
  const { random } = stage;
  const [source, target] = stage.keys('q', 2);
  const [set] = stage.keys('p', 1);
  const elementBytes = random.chance(0.4) ? LARGE_ELEMENT_BYTES : 0;
  const pushes = new Map<string, Outcome>();
  const popped: string[] = [];
  let unknownPops = 0;

  const push = async (client: Client, name: string, key: string, count: number): Promise<void> => {
    const elements = Array.from({ length: count }, () => stage.unique('e'));
    const padded = elements.map((element) => element.padEnd(key === set ? 0 : elementBytes, '.'));
    const { outcome } = await client.call(name, key, ...padded);
    for (const element of elements) pushes.set(element, outcome);
  };
  const pop = async (client: Client, command: Command, count: number): Promise<void> => {
    for (const { outcome, value } of await client.pipeline(Array.from({ length: count }, () => command))) {
      if (outcome === 'unknown') unknownPops++;
      else if (typeof value === 'string') popped.push(unpadded(value));
    }
  };
  const steps: readonly ((client: Client) => Promise<unknown>)[] = [
    (client) => push(client, random.pick(['RPUSH', 'LPUSH']), source, random.between(1, 8)),
    (client) => Promise.all([push(client, 'RPUSH', source, 8), pop(client, ['LPOP', source], 8)]),
    (client) => pop(client, [random.pick(['LPOP', 'RPOP']), source], random.pick([1, 2, 8])),
    (client) => pop(client, ['EVAL', "return redis.call('LPOP', KEYS[1])", 1, random.pick([source, target])], 2),
    (client) => client.call('LMOVE', source, target, 'LEFT', 'RIGHT'),
    (client) => Promise.all([push(client, 'SADD', set, 4), pop(client, ['SPOP', set], 2)]),
  ];

  const drawn = [steps[1], ...stage.someOf(steps)];

  return {
    prepare: (client) => push(client, 'RPUSH', source, random.pick([1, 16])),
    step: (client) => random.pick(drawn)(client),
    async check(client) {
      const rest = await client.pipeline([
        ['LRANGE', source, 0, -1],
        ['LRANGE', target, 0, -1],
        ['SMEMBERS', set],
      ]);
      const seen = [...popped, ...rest.flatMap(({ value }) => stringsOf(value).map(unpadded))];
      const found = seen.flatMap((element, at) => {
        if (!pushes.has(element)) return `invented value: ${element}`;
        if (pushes.get(element) === 'refused') return `refused but applied: the push of ${element}`;
        return stage.isOrdered && seen.indexOf(element) < at ? `applied twice: ${element} exists twice` : [];
      });
      const missing = [...pushes.keys()].filter((element) => pushes.get(element) === 'ok' && !seen.includes(element));
      if (missing.length > unknownPops) found.push(`lost element: ${missing}, after ${unknownPops} pops in doubt`);
      return found;
    },
  };
}

function unpadded(element: string): string {
  return element.split('.', 1)[0];
}
