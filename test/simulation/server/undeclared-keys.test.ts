/** Counts what scripts cost that find their keys while they run. */
import test, { type ExecutionContext } from 'ava';
import { SEED } from '../../run-mode.js';
import type { Client, Command } from './client.js';
import { countFrames, type FrameCount } from './frame-count.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const DEPTH = 6;
const CALLS = 2;
const SAMPLES = 3;
const SECOND_US = 1_000_000;

/** Follows a chain of keys, each of which names the next, and counts its calls in the last. */
const WALK = `local at = 0
  for _ = 1, ${DEPTH} do at = redis.call('GET', prefix .. at) or 'none' end
  return redis.call('INCR', prefix .. at .. ':calls')`;
const walk = (prefix: string): string => `local prefix = ${prefix} ${WALK}`;
const LIBRARY = `#!lua name=lib
  local calls = 0
  redis.register_function('walk', function(_, args) ${walk('args[1]')} end)
  redis.register_function('count', function() calls = calls + 1 return calls end)`;

type Form = (prefix: string) => Command;

const links = (prefix: string): string[] => Array.from({ length: DEPTH }, (_, at) => prefix + at);
const declared: Form = (prefix) => [
  'EVAL',
  walk('ARGV[1]'),
  DEPTH + 1,
  ...links(prefix),
  `${prefix}${DEPTH}:calls`,
  prefix,
];
const FORMS: Readonly<Record<string, Form>> = {
  'prefix in KEYS': (prefix) => ['EVAL', walk('KEYS[1]'), 1, prefix],
  'stem in KEYS': (prefix) => ['EVAL', walk("KEYS[1] .. ':'"), 1, prefix.slice(0, -1)],
  'prefix in ARGV': (prefix) => ['EVAL', `redis.call('TIME') ${walk('ARGV[1]')}`, 0, prefix],
  'prefix in JSON': (prefix) => ['EVAL', walk('cjson.decode(ARGV[1]).prefix'), 0, JSON.stringify({ prefix })],
  'prefix in the source': (prefix) => ['EVAL', walk(`'${prefix}'`), 0],
  function: (prefix) => ['FCALL', 'walk', 0, prefix],
};

function counted(stage: Stage, name: 'transactions_run_again' | 'prefix_claims'): number {
  return stage.cluster.small.machines.reduce((sum, { node }) => sum + (node?.counters[name] ?? 0), 0);
}

/** A chain of keys, and one client on each node. */
class Chain {
  #calls = 0;

  private constructor(
    private readonly t: ExecutionContext,
    private readonly stage: Stage,
    private readonly clients: readonly Client[],
    private readonly prefix: string,
  ) {}

  static async open(t: ExecutionContext, stage: Stage, prefix: string): Promise<Chain> {
    const clients = await Promise.all(stage.origins.map((machine) => stage.connect([machine])));
    await clients[0].call('FUNCTION', 'LOAD', 'REPLACE', LIBRARY);
    await clients[0].call('MSET', ...links(prefix).flatMap((key, at) => [key, at + 1]));
    await stage.sleep(SECOND_US);
    return new Chain(t, stage, clients, prefix);
  }

  /** Every client calls the script, one call at a time. The simulated time stands for round trips. */
  async cost(form: Form, count: FrameCount, calls = CALLS) {
    const { clients, stage } = this;
    const now = () => [
      counted(stage, 'transactions_run_again'),
      stage.cluster.paths['record, remote locks'],
      count.frames,
      stage.nowUs,
    ];
    const before = now();
    for (let left = calls; left > 0; left--)
      for (const client of clients) this.t.is(Number((await client.call(...form(this.prefix))).value), ++this.#calls);
    const [restarts, remoteLocks, frames, us] = now().map((value, at) => value - before[at]);
    return { restarts, remoteLocks, frames, us };
  }

  /** The frames for `CALLS` calls of each client, if all of them keep calling at the same time. */
  async contendedFrames(form: Form, count: FrameCount): Promise<number> {
    const [before, replies] = [count.frames, [] as number[]];
    const keepCalling = async (client: Client): Promise<void> => {
      for (let left = SAMPLES * CALLS; left > 0; left--)
        replies.push(Number((await client.call(...form(this.prefix))).value));
    };
    await Promise.all(this.clients.map(keepCalling));
    const calls = SAMPLES * CALLS * this.clients.length;
    this.t.deepEqual(
      replies.sort((a, b) => a - b),
      Array.from({ length: calls }, () => ++this.#calls),
    );
    return (count.frames - before) / SAMPLES;
  }

  /** The fewest frames of several samples, because some include a round of heartbeats. */
  async #lowestCost(form: Form, count: FrameCount) {
    const samples = [];
    for (let left = SAMPLES; left > 0; left--) samples.push(await this.cost(form, count));
    for (const sample of samples) this.t.like(sample, { restarts: 0, remoteLocks: 0 }, String(form(this.prefix)));
    return samples.sort((a, b) => a.frames - b.frames)[0];
  }

  /** Compares each form with a script that declares its keys. */
  async checkForms(count: FrameCount): Promise<void> {
    const base = await this.#lowestCost(declared, count);
    for (const [name, form] of Object.entries(FORMS)) {
      const cost = await this.#lowestCost(form, count);
      const text = `${name}: ${JSON.stringify(cost)}, declared: ${JSON.stringify(base)}`;
      this.t.true(cost.frames < 1.25 * base.frames && cost.us < 1.25 * base.us, text);
    }
  }
}

for (const prefix of ['queue:{mail}:', 'group:mail:']) {
  test.serial(`undeclared keys under ${prefix} cost what declared ones do, from any of nine nodes`, (t) => {
    const count = countFrames(t);
    return onHealthyCluster(9, SEED, async (stage) => (await Chain.open(t, stage, prefix)).checkForms(count));
  });
}

for (const [name, form, prefix] of [
  ...Object.entries(FORMS)
    .slice(0, 3)
    .map(([name, form]) => [name, form, 'queue:mail:'] as const),
  ['no colon', FORMS['prefix in ARGV'], 'queue_mail_'] as const,
]) {
  test.serial(`on three nodes, undeclared keys get one leader (${name})`, (t) => {
    const count = countFrames(t);
    return onHealthyCluster(3, SEED, async (stage) => {
      const chain = await Chain.open(t, stage, prefix);
      t.true((await chain.cost(form, count, 20)).remoteLocks > 0);
      await stage.sleep(SECOND_US);
      // Longer than an unused claim lasts.
      for (let left = 4; left > 0; left--) {
        t.like(await chain.cost(form, count), { restarts: 0, remoteLocks: 0 });
        await stage.sleep(20 * SECOND_US);
      }
      t.like(await chain.cost(form, count), { restarts: 0, remoteLocks: 0 });
    });
  });
}

test.serial('pipelined scripts with different leaders look for their keys in the same round trips', (t) =>
  onHealthyCluster(9, SEED, async (stage) => {
    const client = await stage.connect();
    const elapsedUs = async (count: number): Promise<number> => {
      const prefixes = Array.from({ length: count }, () => `{${stage.unique('queue')}}:`);
      await client.call('MSET', ...prefixes.flatMap((prefix) => links(prefix).flatMap((key, at) => [key, at + 1])));
      const startUs = stage.nowUs;
      const replies = await client.pipeline(prefixes.map(FORMS['prefix in ARGV']));
      t.deepEqual(new Set(replies.map(({ value }) => Number(value))), new Set([1]));
      return stage.nowUs - startUs;
    };
    const [few, many] = [await elapsedUs(6), await elapsedUs(60)];
    t.true(many < 3 * few, `${many} µs for 60 scripts, ${few} µs for 6`);
  }),
);

for (const name of ['stem in KEYS', 'prefix in ARGV']) {
  test.serial(`contended scripts with several leaders share their locks at a host (${name})`, (t) => {
    const count = countFrames(t);
    return onHealthyCluster(9, SEED, async (stage) => {
      const chain = await Chain.open(t, stage, 'queue:mail:');
      const alone = await chain.cost(FORMS[name], count);
      const together = await chain.contendedFrames(FORMS[name], count);
      t.true(together < alone.frames / 2, `${together} frames, and ${alone.frames} for one call at a time`);
    });
  });
}

test.serial('scripts that share a prefix but no key keep their leaders', (t) =>
  onHealthyCluster(3, SEED, async (stage) => {
    const client = await stage.connect();
    const transfer = "redis.call('DECR', ARGV[1]) redis.call('INCR', ARGV[2])";
    const account = (): string => `account:${stage.random.below(20)}`;
    for (let left = 300; left > 0; left--) await client.call('EVAL', transfer, 0, account(), account());
    await stage.sleep(SECOND_US);
    t.is(counted(stage, 'prefix_claims'), 0);
  }),
);

test.serial('looking for the first key of a script has no effect that a client can see', (t) =>
  onHealthyCluster(3, SEED, async (stage) => {
    const client = await stage.connect();
    await client.call('FUNCTION', 'LOAD', LIBRARY);
    for (const calls of [1, 2]) t.is(Number((await client.call('FCALL', 'count', 0)).value), calls);
    const caught = "pcall(redis.call, 'INCR', ARGV[1]) return redis.call('INCR', ARGV[1])";
    t.is(Number((await client.call('EVAL', caught, 0, '{a}n')).value), 2);
    await client.call('ACL', 'SETUSER', 'u', 'on', '>p', '~{a}*', '+@all');
    for (const machine of stage.origins) {
      const user = await stage.connect([machine]);
      await stage.sleep(SECOND_US);
      await user.call('AUTH', 'u', 'p');
      const { error } = await user.call('EVAL', "redis.call('GET', '{a}n') redis.call('DEL', 'b{a}')", 0);
      t.regex(error ?? '', /ACL failure in script/);
    }
    stage.cluster.small.violations.length = 0;
  }),
);

test.serial('a key that is too long is refused in a script or transaction, and is sent to no replica', (t) =>
  onHealthyCluster(4, SEED, async (stage) => {
    const key = 'k'.repeat(200_000);
    for (const machine of stage.origins) {
      const client = await stage.connect([machine]);
      const replies = [
        await client.call('EVAL', "return redis.call('GET', ARGV[1])", 0, key),
        await client.call('EVAL', "return redis.call('GET', KEYS[1])", 1, key),
        await client.multi([['GET', key]]),
      ];
      for (const { error } of replies) t.regex(error ?? '', /key-max-len/);
    }
    stage.cluster.small.violations.length = 0;
  }),
);
