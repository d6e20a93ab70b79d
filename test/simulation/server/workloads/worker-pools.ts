/**
 * Many clients block on lists, sorted sets or streams, and are served as Redis serves them: in arrival order, each from
 * its first non-empty key, and without a timeout while there are elements. For runs without faults.
 */
import type { Client, Command, Reply } from '../client.js';
import type { Stage, Workload } from '../stage.js';
import { SERVED_US_MAX } from './blocked-clients.js';

/** Pools share no keys, so more at once would only make a run longer. */
const POOLS_MAX = 2;
const POLL_US = 5_000;
/** Longer than the error between the nodes' clocks, by which arrivals are ordered. */
const ARRIVAL_GAP_US = 25_000;

/** The commands of a first-in, first-out queue. Elements are `j` and a rising number. */
interface QueueKind {
  create?(key: string): Command;
  push(key: string, elements: readonly string[]): Command[];
  /** Commands that take one element from the first non-empty key. */
  pops(keys: readonly string[], seconds: number): Command[];
  /** Takes up to two elements. */
  popTwo(key: string): Command;
}

const LIST: QueueKind = {
  push: (key, elements) => [['LPUSH', key, ...elements]],
  pops: (keys, seconds) => [
    ['BRPOP', ...keys, seconds],
    ['BLMPOP', seconds, keys.length, ...keys, 'RIGHT'],
    ...(keys.length === 1 ? [['BLMOVE', keys[0], `{moved}${keys[0]}`, 'RIGHT', 'LEFT', seconds]] : []),
  ],
  popTwo: (key) => ['BLMPOP', 0, 1, key, 'RIGHT', 'COUNT', 2],
};

const SORTED_SET: QueueKind = {
  push: (key, elements) => [['ZADD', key, ...elements.flatMap((element) => [element.slice(1), element])]],
  pops: (keys, seconds) => [
    ['BZPOPMIN', ...keys, seconds],
    ['BZMPOP', seconds, keys.length, ...keys, 'MIN'],
  ],
  popTwo: (key) => ['BZMPOP', 0, 1, key, 'MIN', 'COUNT', 2],
};

const GROUP: QueueKind = {
  create: (key) => ['XGROUP', 'CREATE', key, 'g', '$', 'MKSTREAM'],
  push: (key, elements) => elements.map((element) => ['XADD', key, '*', 'f', element]),
  pops: (keys, seconds) =>
    [[], [], ['NOACK'], ['CLAIM', 1e9]].map((options) =>
      readGroup(keys, 'COUNT', 1, 'BLOCK', seconds * 1000, ...options),
    ),
  popTwo: (key) => readGroup([key], 'COUNT', 2, 'BLOCK', 0),
};

function readGroup(keys: readonly string[], ...options: Command): Command {
  return ['XREADGROUP', 'GROUP', 'g', 'c', ...options, 'STREAMS', ...keys, ...keys.map(() => '>')];
}

function elementsIn({ value }: Reply): string[] {
  return JSON.stringify(value)?.match(/(?<=")j\d+/g) ?? [];
}

/** The keys and clients of one scenario. */
class Pool {
  readonly #clients: Client[] = [];

  constructor(
    readonly stage: Stage,
    readonly kind: QueueKind,
    readonly producer: Client,
  ) {}

  async keys(count: number): Promise<string[]> {
    const keys = this.stage.keys('w', count);
    if (this.kind.create) await this.producer.pipeline(keys.map(this.kind.create));
    return keys;
  }

  elements(count: number): string[] {
    return Array.from({ length: count }, () => this.stage.unique('j'));
  }

  pop(keys: readonly string[], seconds = 0): Command {
    return this.stage.random.pick(this.kind.pops(keys, seconds));
  }

  async connect(): Promise<Client> {
    const client = await this.stage.connectUser();
    this.#clients.push(client);
    return client;
  }

  /** Returns once the new client's node shows it as blocked, and has had the time to notify the leaders. */
  async block(command: Command): Promise<{ readonly reply: Promise<Reply> }> {
    const { stage } = this;
    const client = await this.connect();
    const [{ value: id }, observer] = [await client.call('CLIENT', 'ID'), await stage.connect([client.machine])];
    const reply = client.call(...command);
    const isBlocked = async () => / flags=b/.test(`${(await observer.call('CLIENT', 'LIST', 'ID', `${id}`)).value}`);
    while (client.awaited !== undefined && !(await isBlocked())) await stage.sleep(POLL_US);
    observer.close();
    await stage.sleep(ARRIVAL_GAP_US + stage.configuration.stallUsMax);
    return { reply };
  }

  /** A transaction may write from another node than the key's leader. */
  push(key: string, elements: readonly string[]): Promise<unknown> {
    const commands = this.kind.push(key, elements);
    const isPlain = commands.length === 1 && this.stage.random.chance(0.7);
    return isPlain ? this.producer.pipeline(commands) : this.producer.multi([...commands, ['DEL', `{other}${key}`]]);
  }

  /** Returns the elements of each reply, or undefined after reporting that some client was not served. */
  async served(key: string, replies: readonly Promise<Reply>[]): Promise<string[][] | undefined> {
    const all = await this.stage.within(SERVED_US_MAX, Promise.all(replies));
    if (all === undefined) this.stage.report(`blocked client asleep: ${key} has elements`);
    return all?.map(elementsIn);
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}

/** Clients block one after another. Elements arrive in batches, and a last client arrives among them. */
async function arrivalOrder(pool: Pool): Promise<void> {
  const { random } = pool.stage;
  const [key, ...empty] = await pool.keys(random.pick([1, 1, 2, 4, 10]));
  const counts = Array.from({ length: random.between(2, 10) }, () => random.pick([1, 1, 1, 2]));
  const replies: Promise<Reply>[] = [];
  for (const count of counts) {
    const keys = empty.toSpliced(random.below(empty.length + 1), 0, key);
    replies.push((await pool.block(count === 1 ? pool.pop(keys) : pool.kind.popTwo(key))).reply);
  }
  const expected = [...counts, 1].map((count) => pool.elements(count));
  const late = await pool.connect();
  for (const left = [...expected]; left.length > 0;) {
    await pool.push(key, left.splice(0, random.pick([1, 3, left.length])).flat());
    if (replies.length < expected.length) replies.push(late.call(...pool.pop([key])));
  }
  const received = (await pool.served(key, replies)) ?? expected;
  if (received.join(' ') !== expected.join(' '))
    pool.stage.report(`blocked client overtaken: the clients of ${key} received ${received.join(' ')}`);
}

/** `high` gets an element for every pop, so no pop may take what `low` gets with them or later. */
async function priorities(pool: Pool): Promise<void> {
  const { stage, kind, producer } = pool;
  const { random } = stage;
  const keys = await pool.keys(random.pick([2, 2, 3, 10]));
  const [high, low] = [keys[0], keys[keys.length - 1]];
  const blocked = await Promise.all(Array.from({ length: random.between(1, 8) }, () => pool.block(pool.pop(keys))));
  const racing = Array.from({ length: random.between(1, 6) }, async () => {
    const client = await pool.connect();
    await stage.sleep(random.below(20_000));
    return client.call(...pool.pop(keys));
  });
  const replies = [...blocked.map(({ reply }) => reply), ...racing];
  if (random.chance(0.5)) await pool.push(low, pool.elements(random.between(1, 4)));
  const [urgent, later] = [pool.elements(replies.length), pool.elements(replies.length)];
  if (random.chance(0.3)) await producer.multi([...kind.push(low, later), ...kind.push(high, urgent)]);
  else await pool.push(high, urgent).then(() => pool.push(low, later));
  const received = (await pool.served(high, replies))?.flat() ?? [];
  const wrong = received.filter((element) => later.includes(element));
  if (wrong.length > 0) stage.report(`wrong key: ${wrong} came from ${low} while ${high} had elements`);
  if (new Set(received).size < received.length) stage.report(`applied twice: ${high} and ${low} gave ${received}`);
}

/** There is an element for every pop, so a pop whose deadline follows the push gets one. */
async function timeouts(pool: Pool): Promise<void> {
  const { stage } = pool;
  const keys = await pool.keys(stage.random.pick([1, 1, 2]));
  const key = stage.random.pick(keys);
  const blocked = await Promise.all(Array.from({ length: stage.random.below(8) }, () => pool.block(pool.pop(keys))));
  let pushedUs = Number.POSITIVE_INFINITY;
  const hasty = Array.from({ length: 5 }, async () => {
    const [client, timeoutMs] = [await pool.connect(), stage.random.pick([1, 4, 16])];
    for (;;) {
      const reply = await client.call(...pool.pop(keys, timeoutMs / 1000));
      if (reply.value !== null) return reply;
      if (reply.sentUs + timeoutMs * 1000 <= pushedUs) continue;
      stage.report(`timed out: ${reply.command.join(' ')} although ${key} had elements`);
      return reply;
    }
  });
  await stage.sleep(stage.random.below(20_000));
  await pool.push(key, pool.elements(blocked.length + hasty.length));
  pushedUs = stage.nowUs;
  await pool.served(key, [...blocked.map(({ reply }) => reply), ...hasty]);
}

/** Every `XREAD` client is woken, and none sees an entry without an earlier one of another of its streams. */
async function readers(pool: Pool): Promise<void> {
  const keys = await pool.keys(2);
  const read = () => pool.block(['XREAD', 'BLOCK', 0, 'STREAMS', ...keys, '$', '$']);
  const replies = (await Promise.all(Array.from({ length: 6 }, read))).map(({ reply }) => reply);
  const elements = pool.elements(2);
  for (const [at, key] of keys.entries()) await pool.push(key, [elements[at]]);
  for (const received of (await pool.served(keys[0], replies)) ?? []) {
    if (received[0] !== elements[0]) pool.stage.report(`wrong key: a reader of ${keys} received only ${received}`);
  }
}

function workloadOf(stage: Stage, kinds: readonly QueueKind[], scenarios: readonly (typeof timeouts)[]): Workload {
  const drawn = stage.someOf(scenarios);
  let running = 0;
  return {
    async step(producer) {
      if (running === POOLS_MAX) return;
      running++;
      const pool = new Pool(stage, stage.random.pick(kinds), producer);
      await stage.random.pick(drawn)(pool);
      pool.close();
      running--;
    },
  };
}

export function workerPools(stage: Stage): Workload {
  return workloadOf(stage, [LIST, LIST, SORTED_SET], [arrivalOrder, priorities, timeouts]);
}

export function consumerGroups(stage: Stage): Workload {
  return workloadOf(stage, [GROUP], [arrivalOrder, arrivalOrder, timeouts, readers]);
}
