/** A script that discovers its keys one after another is atomic: the counters along a linked list stay equal. */
import type { Client } from '../client.js';
import type { Stage, Workload } from '../stage.js';

const VISIT = `local function visit(key, counts)
  counts[#counts + 1] = redis.call('hincrby', key, 'count', 1)
  return redis.call('hget', key, 'next')
end
local key, counts = ARGV[1], {}`;
/** A script pauses differently inside `pcall`, and cannot pause inside `xpcall`. */
const STEPS = [
  'visit(key, counts)',
  'select(2, pcall(visit, key, counts))',
  'select(3, pcall(function() return pcall(visit, key, counts) end))',
  'select(3, xpcall(function() return pcall(visit, key, counts) end, error))',
];

export function chains(stage: Stage): Workload {
  const { random } = stage;
  const keys = stage.keys('l', random.between(3, 14));
  const seen = new Set<number>();
  let isLinked = true;
  let attempts = 0;

  const walk = async (client: Client): Promise<void> => {
    const script = `${VISIT} while key and key ~= '' do key = ${random.pick(STEPS)} end return counts`;
    attempts++;
    const { outcome, value } = await (random.chance(0.7)
      ? client.call('EVAL', script, 0, keys[0])
      : client.multi(keys.map((key) => ['HINCRBY', key, 'count', 1])));
    if (outcome === 'refused') attempts--;
    if (outcome !== 'ok' || !stage.isOrdered || !isLinked) return;
    const counts = (value as unknown[]).map(Number);
    if (counts.length !== keys.length || new Set(counts).size > 1)
      stage.report(`partial transaction: counts ${counts}`);
    else if (seen.has(counts[0])) stage.report(`lost update: two walks counted ${counts[0]}`);
    else if (counts[0] > attempts) stage.report(`applied twice: ${counts[0]} after ${attempts} walks`);
    seen.add(counts[0]);
  };

  return {
    async prepare(client) {
      for (const [at, key] of keys.entries()) {
        const padding = Array.from({ length: random.pick([0, 0, 40]) }, (_, field) => [`f${field}`, field]).flat();
        const { outcome } = await client.call('HSET', key, 'next', keys[at + 1] ?? '', ...padding);
        isLinked &&= outcome === 'ok';
      }
    },
    step: walk,
    check: (client) => walk(client).then(() => []),
  };
}
