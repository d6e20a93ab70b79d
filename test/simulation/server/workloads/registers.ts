/**
 * "An acknowledged write is not lost" and "A read sees every write acknowledged before it", for plain writes and reads,
 * which bypass the leader.
 */
import type { Client, Reply } from '../client.js';
import { hasFreshReads } from '../configuration.js';
import type { Stage, Workload } from '../stage.js';

interface Write {
  reply?: Reply;
  /** If a node fails during a `SET`, another node may repeat it, which replaces later writes. */
  mayBeRepeated?: boolean;
}

export function registers(stage: Stage): Workload {
  const { random } = stage;
  const keys = stage.keys('v', 3);
  /** The writes of each key, by value. */
  const writes = new Map(keys.map((key) => [key, new Map<unknown, Write>()]));

  const write = async (client: Client): Promise<void> => {
    const value = stage.unique('w');
    const written = random.chance(0.3) ? keys : [random.pick(keys)];
    const attempt: Write = {};
    for (const key of written) writes.get(key)?.set(value, attempt);
    attempt.reply = await client.call(written.length > 1 ? 'MSET' : 'SET', ...written.flatMap((key) => [key, value]));
    attempt.mayBeRepeated = !stage.isHealthySince(attempt.reply.sentUs);
  };

  const violations = (key: string, { outcome, value, sentUs }: Reply): string[] => {
    if (outcome !== 'ok') return [];
    const all = [...(writes.get(key)?.values() ?? [])].flatMap(({ reply }) => reply ?? []);
    const acknowledged = all.filter((reply) => reply.outcome === 'ok' && reply.endedUs <= sentUs);
    if (value === null) return acknowledged.length > 0 ? [`lost write: ${key} is missing`] : [];
    const source = writes.get(key)?.get(value);
    if (source === undefined) return [`invented value: ${key} is ${value}`];
    const { reply, mayBeRepeated } = source;
    if (reply?.outcome === 'refused') return [`refused but applied: ${key} is ${value}`];
    if (reply?.outcome !== 'ok' || mayBeRepeated) return [];
    const newer = acknowledged.find((other) => other.sentUs > reply.endedUs);
    return newer === undefined ? [] : [`stale read: ${key} is ${value} after ${newer.command.join(' ')}`];
  };

  return {
    async step(client) {
      if (random.chance(0.6)) return write(client);
      const key = random.pick(keys);
      const reply = await client.call('GET', key);
      if (!hasFreshReads(stage.configuration) || !stage.isHealthySince(reply.sentUs)) return;
      for (const violation of violations(key, reply)) stage.report(violation);
    },
    async check(client) {
      const replies = await client.pipeline(keys.map((key) => ['GET', key]));
      return keys.flatMap((key, at) => violations(key, replies[at]));
    },
  };
}
