/**
 * "Counters add up": each increment counts once and gets its own result, and transfers keep the sum of the balances.
 */
import { type Client, type Command, itemsOf, type Reply } from '../client.js';
import type { Stage, Workload } from '../stage.js';

export const TRANSFER = `redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) - ARGV[1])
redis.call('SET', KEYS[2], (redis.call('GET', KEYS[2]) or 0) + ARGV[1])
return 1`;
/** Larger than any reply that can be recovered. The reply to `APPEND` is only its length. */
const LARGE_STRING_BYTES = 70_000;
/** Outlasts the advances of time in a run. */
const TTL_S = 1_000_000_000;

export function counters(stage: Stage): Workload {
  const { random } = stage;
  const [count, hash, text] = stage.keys('n', 3);
  const accounts = stage.keys('a', 3);
  const textBytes = random.chance(0.2) ? LARGE_STRING_BYTES : 1;
  const counted: { increment: Command; read: Command; start: number; replies: Reply[] }[] = [
    { increment: ['INCR', count], read: ['GET', count], start: 0, replies: [] },
    { increment: ['HINCRBY', hash, 'field', 1], read: ['HGET', hash, 'field'], start: 0, replies: [] },
  ];
  // Appends of two leaders create siblings instead of adding up.
  if (stage.isOrdered)
    counted.push({ increment: ['APPEND', text, '.'], read: ['STRLEN', text], start: textBytes, replies: [] });

  const imbalance = async (client: Client): Promise<string[]> => {
    const balances = itemsOf((await client.multi(accounts.map((account) => ['GET', account]))).value).map(Number);
    return balances.reduce((sum, each) => sum + each, 0) === 0 ? [] : [`balances do not add up: ${balances}`];
  };

  return {
    prepare: (client) => client.call('APPEND', text, '.'.repeat(textBytes)),
    async step(client) {
      if (stage.isOrdered && random.chance(0.5)) {
        const from = random.below(accounts.length);
        const to = (from + random.between(1, 2)) % accounts.length;
        await client.call('EVAL', TRANSFER, 2, accounts[from], accounts[to], random.between(1, 1_000));
        if (random.chance(0.3)) for (const violation of await imbalance(client)) stage.report(violation);
        return;
      }
      const { increment, read, replies } = random.pick(counted);
      if (stage.isOrdered && random.chance(0.4)) {
        const [first, , second, last] = await client.pipeline([increment, ['EXPIRE', read[1], TTL_S], increment, read]);
        replies.push(first, second);
        const values = [first, second, last].map(({ value }) => Number(value));
        // During a fault, a fallback may answer the read.
        if (values[0] >= values[1] || (values[1] > values[2] && stage.isHealthySince(first.sentUs)))
          stage.report(`pipeline out of order: ${read[1]} returned ${values}`);
        return;
      }
      replies.push(...(await client.pipeline(Array.from({ length: random.pick([1, 2, 6]) }, () => increment))));
    },
    async check(client) {
      const found = await imbalance(client);
      for (const { read, start, replies } of counted) {
        const total = Number((await client.call(...read)).value) - start;
        const results = replies.flatMap(({ outcome, value }) => (outcome === 'ok' ? Number(value) : []));
        const possible = replies.filter(({ outcome }) => outcome !== 'refused').length;
        const counts = `${read[1]} counts ${total} of ${results.length} to ${possible} increments`;
        if (total < results.length) found.push(`lost write: ${counts}`);
        if (total > possible) found.push(`applied twice: ${counts}`);
        if (stage.isOrdered && new Set(results).size < results.length)
          found.push(`repeated result: ${read[1]} returned ${results}`);
      }
      return found;
    },
  };
}
