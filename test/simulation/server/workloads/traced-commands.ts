/**
 * "A command takes effect once", even during a network partition. Each command leaves a unique trace, so the final
 * values show how many times it took effect.
 */
import { type Client, type Command, itemsOf, type Reply } from '../client.js';
import type { CreateWorkload } from '../run-workloads.js';
import type { Stage, Workload } from '../stage.js';
import { initialElements } from './elements.js';

/** Increment number i of a counter adds 4^i, and a double has 53 bits. */
const INCREMENTS_MAX = 25;
const SET_STEP = 1_000;
const SET_DELAY_US_MAX = 12_000;

interface CounterType {
  fill?(key: string, names: readonly string[]): Command;
  add(key: string, counter: number, amount: number): Command;
  read(key: string, counter: number): Command;
}

const STRING: CounterType = {
  add: (key, counter, amount) => ['INCRBY', `${key}.${counter}`, amount],
  read: (key, counter) => ['GET', `${key}.${counter}`],
};
const COUNTER_TYPES: Readonly<Record<'string' | 'transfer' | 'field' | 'score', CounterType>> = {
  string: STRING,
  transfer: STRING,
  field: {
    fill: (key, names) => ['HSET', key, ...names.flatMap((name) => [name, 0])],
    add: (key, counter, amount) => ['HINCRBY', key, counter, amount],
    read: (key, counter) => ['HGET', key, counter],
  },
  score: {
    fill: (key, names) => ['ZADD', key, ...names.flatMap((name) => [0, name])],
    add: (key, counter, amount) => ['ZINCRBY', key, amount, counter],
    read: (key, counter) => ['ZSCORE', key, counter],
  },
};

function checkCount(what: string, { outcome }: Reply, count: number): string[] {
  if (count > 1) return [`applied twice: ${what}`];
  if (count === 0) return outcome === 'ok' ? [`lost write: ${what}`] : [];
  return outcome === 'refused' ? [`refused but applied: ${what}`] : [];
}

function digitOf(sum: number, at: number): number {
  return Math.floor(Math.abs(sum) / 4 ** at) % 4;
}

/** Checks that in every pair of acknowledged increments, exactly one saw the other. */
function checkOrder(name: string, replies: readonly Reply[]): string[] {
  const sums = replies.flatMap(({ outcome, value }, at) =>
    outcome === 'ok' ? { at, sum: Number([value].flat()[0]) } : [],
  );
  return sums.flatMap((a) =>
    sums
      .filter((b) => a.at < b.at && digitOf(a.sum, b.at) + digitOf(b.sum, a.at) !== 1)
      .map((b) => `wrong reply: increments ${a.at} and ${b.at} of ${name} are in no order`),
  );
}

/** A `transfer` is a transaction that also subtracts the amount from a second key. */
export function increments(kind: keyof typeof COUNTER_TYPES): CreateWorkload {
  const { fill, add, read } = COUNTER_TYPES[kind];
  return function tracedIncrements(stage) {
    const keys = stage.keys('i', kind === 'transfer' ? 2 : 1);
    const isAtomic = kind === 'transfer' && (stage.isOrdered || !stage.configuration.keyspace.sloppy);
    const sent: Promise<Reply>[] = [];

    const violations = async (counter: number): Promise<string[]> => {
      const name = `counter ${counter} of ${keys}`;
      const replies = await Promise.all(sent.slice(counter * INCREMENTS_MAX, (counter + 1) * INCREMENTS_MAX));
      const values = await Promise.all(keys.map((key) => stage.readEverywhere(...read(key, counter))));
      const sums = values.map(([sum = 0]) => Number(sum));
      const found = sums.flatMap((sum) =>
        replies.flatMap((reply, at) => checkCount(`increment ${at} of ${name}`, reply, digitOf(sum, at))),
      );
      if (isAtomic && sums[0] !== -sums[1]) found.push(`partial transaction: ${name} is ${sums}`);
      return stage.isOrdered ? [...found, ...checkOrder(name, replies)] : found;
    };

    return {
      prepare: async (client) => fill && client.call(...fill(keys[0], initialElements(stage))),
      step(client) {
        const [counter, amount] = [Math.floor(sent.length / INCREMENTS_MAX), 4 ** (sent.length % INCREMENTS_MAX)];
        const commands = keys.map((key, at) => add(key, counter, at === 0 ? amount : -amount));
        const reply = kind === 'transfer' ? client.multi(commands) : client.call(...commands[0]);
        sent.push(reply);
        return reply;
      },
      async check() {
        const length = Math.ceil(sent.length / INCREMENTS_MAX);
        return (await Promise.all(Array.from({ length }, (_, counter) => violations(counter)))).flat();
      },
    };
  };
}

export function pushesAndPops(stage: Stage): Workload {
  const [key] = stage.keys('q', 1);
  const pushes = new Map<string, Reply>();
  const pops: Reply[] = [];
  const push = async (client: Client, elements: readonly string[]): Promise<void> => {
    const reply = await client.call('RPUSH', key, ...elements);
    for (const element of elements) pushes.set(element, reply);
  };
  return {
    prepare: (client) => push(client, initialElements(stage)),
    step: async (client) =>
      stage.random.chance(0.6) ? push(client, [stage.unique('e')]) : pops.push(await client.call('LPOP', key)),
    async check() {
      const popped = pops.flatMap(({ value }) => (typeof value === 'string' ? value : []));
      const left = await stage.readEverywhere('LRANGE', key, 0, -1);
      // Both sides of a network partition may pop an element.
      const seen = [...left, ...(stage.isOrdered ? popped : new Set(popped))];
      const found = [...pushes].flatMap(([element, reply]) =>
        checkCount(`${element} of ${key}`, reply, seen.filter((each) => each === element).length),
      );
      for (const element of seen) if (!pushes.has(element)) found.push(`invented value: ${element} of ${key}`);
      const others = found.filter((each) => !each.startsWith('lost'));
      return found.length - others.length > pops.filter(({ outcome }) => outcome === 'unknown').length ? found : others;
    },
  };
}

/**
 * One node sets rising multiples of `SET_STEP`, while all nodes increment the key. Each `SET` is delayed on its way to
 * the leader, so that replicas have to reject the leader's batches.
 */
export function racingSets(stage: Stage): Workload {
  const { random, cluster } = stage;
  const [key] = stage.keys('r', 1);
  const writer = random.pick(stage.origins);
  /** When each `SET` was acknowledged. A read may miss one that a fallback acknowledged. */
  const acknowledgedUs: number[] = [];
  const added: Reply[] = [];
  let isSetting = false;
  const fallbackWrites = (): number =>
    cluster.small.machines.reduce((sum, { node }) => sum + (node?.counters.stand_ins ?? 0), 0);

  const set = async (): Promise<void> => {
    isSetting = true;
    const client = await stage.connect([writer]);
    const [token] = itemsOf((await client.call('GET', key, 'CONTEXT')).value);
    // Only a write with a context token bypasses a leader that is up.
    const context = token !== undefined && random.chance(0.7) ? ['CONTEXT', `${token}`] : [];
    const { network } = cluster.small.cluster;
    const link = [writer.host, stage.leaderOf(key)?.host] as const;
    if (network.stalledForUs(...link) === 0) network.stall(...link, random.below(SET_DELAY_US_MAX));
    const before = fallbackWrites();
    const { outcome, endedUs } = await client.call('SET', key, (acknowledgedUs.length + 1) * SET_STEP, ...context);
    acknowledgedUs.push(outcome === 'ok' && fallbackWrites() === before ? endedUs : Number.POSITIVE_INFINITY);
    // A write that is in doubt may take effect after later ones.
    isSetting = outcome === 'unknown';
    client.close();
  };

  return {
    async step(client) {
      if (!isSetting && cluster.serverOn(writer) !== undefined) await set();
      added.push(await client.call('INCR', key));
    },
    async check(client) {
      return (stage.isOrdered ? [...added, await client.call('GET', key)] : []).flatMap(({ value, sentUs }) => {
        const min = (acknowledgedUs.findLastIndex((atUs) => atUs <= sentUs) + 1) * SET_STEP;
        return Number(value) < min ? `stale read: ${key} was ${value} after it was set to ${min}` : [];
      });
    },
  };
}
