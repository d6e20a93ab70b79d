import test from 'ava';
import { byMode, SEED } from '../../run-mode.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const DELAY_US = 2_000;

function spread({ cluster }: Stage): void {
  const { machines, network } = cluster.small.cluster;
  for (const one of machines)
    for (const other of machines) if (one !== other) network.setDistance(one.host, other.host, DELAY_US);
}

function repeated(count: number, commands: (at: number) => Command[]): Command[] {
  return Array.from({ length: count }, (_, at) => commands(at)).flat();
}

test.serial('DYNAMO ORDER overrides command-order for one connection, until RESET', async (t) => {
  await onHealthyCluster(1, 1, async (stage) => {
    const [client, other] = [await stage.connect(), await stage.connect()];
    const orders = () => Promise.all([client, other].map(async (each) => (await each.call('DYNAMO', 'ORDER')).value));
    await client.call('DYNAMO', 'ORDER', 'full');
    t.deepEqual(await orders(), ['full', 'locks']);
    await client.call('DYNAMO', 'ORDER', 'LOCKS');
    await client.call('CONFIG', 'SET', 'command-order', 'full');
    t.deepEqual(await orders(), ['locks', 'full']);
    await client.call('RESET');
    t.deepEqual(await orders(), ['full', 'full']);
  });
});

test.serial('a long pipeline takes a few round trips, in either order and on one key too', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    const mixed = repeated(20, (at) => [
      ['SET', `lock${at}`, 1, 'NX'],
      ['HSET', `hash${at}`, 'f', 1],
      ['DEL', `lock${at}`],
    ]);
    const onOneKey = [...repeated(30, (at) => [['SET', 'k', at]]), ['PING'], ...repeated(30, () => [['GET', 'k']])];
    const client = await stage.connect(stage.origins.filter((machine) => machine !== stage.leaderOf('k')));
    await client.pipeline(mixed);
    spread(stage);
    for (const order of ['LOCKS', 'FULL']) {
      await client.call('DYNAMO', 'ORDER', order);
      for (const commands of [mixed, onOneKey]) {
        const { sentUs, endedUs, value } = (await client.pipeline(commands))[commands.length - 1];
        const roundTrips = (endedUs - sentUs) / (2 * DELAY_US);
        t.is(value, commands === mixed ? 1 : '29');
        t.true(roundTrips < 15, `${order}: ${roundTrips} round trips`);
      }
    }
  });
});

test.serial('scripts that follow a command on their key share their round trips, and keep their order', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    const declared = "return redis.call('incr', KEYS[1])";
    const undeclared = "redis.call('set', KEYS[1] .. ARGV[1], 1) return redis.call('incr', KEYS[1])";
    const client = await stage.connect(stage.origins.filter((machine) => machine !== stage.leaderOf('{k}')));
    spread(stage);
    for (const script of [declared, undeclared]) {
      const scripts = repeated(30, (at) => [['EVAL', script, 2, '{k}', `{k}other${at % 7}`, at]]);
      const results = await client.pipeline([['SET', '{k}', 0], ...scripts, ['INCR', '{k}'], ...scripts]);
      t.deepEqual(
        results.map(({ value }) => value),
        results.map((_, at) => at || 'OK'),
      );
      const roundTrips = (results[results.length - 1].endedUs - results[0].sentUs) / (2 * DELAY_US);
      t.true(roundTrips < 30, `${roundTrips} round trips`);
    }
  });
});

test.serial('an unlock that waits for an earlier write still runs if its client is disconnected', async (t) => {
  await onHealthyCluster(3, 1, async (stage) => {
    const client = await stage.connect();
    const other = await stage.connect([client.machine]);
    await client.call('SET', 'lock', 1);
    spread(stage);
    void client.pipeline([
      ['HSET', 'hash', 'f', 1],
      ['DEL', 'lock'],
    ]);
    await stage.sleep(DELAY_US);
    t.is((await other.call('CLIENT', 'KILL', 'TYPE', 'normal')).value, 1);
    await stage.sleep(50 * DELAY_US);
    t.is((await other.call('GET', 'lock')).value, null);
  });
});

test.serial(
  'a client that sends a pipeline and closes loses none of the commands that wait for earlier ones',
  async (t) => {
    await onHealthyCluster(3, 1, async (stage) => {
      const other = await stage.connect();
      spread(stage);
      const script = ['EVAL', "return redis.call('incr', ARGV[1])", 0, 'n'];
      for (const barrier of [['SELECT', 0], ['PUBLISH', 'c', 'm'], script]) {
        for (const end of [['PING'], ['BLPOP', 'empty', 0], ['WAIT', 9, 0]]) {
          const [client, last] = [await stage.connect([other.machine]), stage.unique('last')];
          void client.pipeline([['SET', 'a', 1], ['RPUSH', 'q', 1], barrier, ['SET', last, 1], end]);
          await stage.sleep(DELAY_US / 2);
          client.close();
          await stage.sleep(100 * DELAY_US);
          t.is((await other.call('GET', last)).value, '1', `${barrier}, ${end}`);
          t.regex(`${(await other.call('INFO', 'clients')).value}`, /connected_clients:1\r/, `${barrier}, ${end}`);
        }
      }
    });
  },
);

test.serial('a client that closes during a long command loses neither that command nor the later ones', async (t) => {
  await onHealthyCluster(3, 1, async (stage) => {
    const other = await stage.connect();
    spread(stage);
    const keys = Array.from({ length: 3_000 }, (_, at) => `key${at}`);
    await other.call('MSET', ...keys.flatMap((key) => [key, 1]));
    for (const long of [['DBSIZE'], ['KEYS', '*'], ['MGET', ...keys], ['BLPOP', 'full', 0], ['DEL', ...keys]]) {
      const [client, last] = [await stage.connect([other.machine]), stage.unique('last')];
      await other.call('RPUSH', 'full', 1);
      void client.pipeline([long, ['SET', last, 1]]);
      await stage.sleep(DELAY_US / 2);
      client.close();
      await stage.sleep(500 * DELAY_US);
      t.is((await other.call('GET', last)).value, '1', `${long[0]}`);
      t.regex(`${(await other.call('INFO', 'clients')).value}`, /connected_clients:1\r/, `${long[0]}`);
    }
    t.is((await other.call('EXISTS', ...keys)).value, 0);
  });
});

test.serial('a pipeline on one key that ends with a script completes if the leader returns it', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    const script = ['EVAL', "return redis.call('strlen', KEYS[1])", 1, 'k'];
    const client = await stage.connect(stage.origins.filter((machine) => machine !== stage.leaderOf('k')));
    const value = 'v'.repeat(100_000);
    await client.pipeline([['SET', 'k', value], ['PING'], script]);
    const replies = await client.pipeline([['GET', 'k'], script]);
    t.deepEqual(
      replies.map((reply) => reply.value),
      [value, value.length],
    );
    t.is(stage.cluster.paths['commands on one key run as one job'], 1);
  });
});

test.serial('a closed client stops trying its pipelined passwords once its logins are delayed', async (t) => {
  await onHealthyCluster(1, 1, async (stage) => {
    const [client, other] = [await stage.connect(), await stage.connect()];
    // The checker of replies accepts no `WRONGPASS`.
    void client.pipeline([['CLIENT', 'REPLY', 'OFF'], ...repeated(1_000, () => [['AUTH', 'nobody', 'wrong']])]);
    await stage.sleep(DELAY_US);
    client.close();
    await stage.sleep(10_000_000);
    t.regex(`${(await other.call('INFO', 'clients')).value}`, /connected_clients:1\r/);
  });
});

/** Each pattern is repeated, and returns the commands with the replies that they must get. */
const PATTERNS: Readonly<Record<string, (at: number) => [Command, unknown][]>> = {
  'a write and a message': (at) => [
    [['SET', `k${at}`, 1], 'OK'],
    [['PUBLISH', 'channel', at], 0],
  ],
  'a write and a shard message': (at) => [
    [['SET', `k${at}`, 1], 'OK'],
    [['SPUBLISH', `channel${at}`, at], 0],
  ],
  'a write, a release and commands without keys': (at) => [
    [['SET', `k${at}`, 1], 'OK'],
    [['DEL', `other${at}`], 0],
    [['SELECT', 0], 'OK'],
    [['ECHO', at], `${at}`],
  ],
  'writes and reads of two keys': (at) => [
    [['SET', 'a', at], 'OK'],
    [['INCR', 'b'], at + 1],
    [['GET', 'a'], `${at}`],
    [['GET', 'b'], `${at + 1}`],
  ],
  'an update of one key': (at) => [[['APPEND', 'a', 'x'], at + 1]],
  'commands that could have several keys': () => [
    [['SET', 'a', 1], 'OK'],
    [['EXISTS', 'a'], 1],
    [['DEL', 'a'], 1],
  ],
  'writes, transactions and scripts on one key': (at) => [
    [['SET', 'a', at], 'OK'],
    [['MULTI'], 'OK'],
    [['INCR', 'a'], 'QUEUED'],
    [['EXEC'], [at + 1]],
    [['EVAL', "return redis.call('incr', KEYS[1])", 1, 'a'], at + 2],
  ],
  'a write, and commands that also use other keys': (at) => [
    [['SET', 'a', at], 'OK'],
    [
      ['MGET', 'a', `other${at}`],
      [`${at}`, null],
    ],
    [['RENAME', 'a', `k${at}`], 'OK'],
  ],
  'a capped list and other keys': (at) => [
    [['LPUSH', 'log', at], Math.min(at + 1, 11)],
    [['LTRIM', 'log', 0, 9], 'OK'],
    [['SET', `k${at}`, 1], 'OK'],
  ],
};

for (const [name, pattern] of Object.entries(PATTERNS)) {
  test.serial(`a pipeline that repeats ${name} takes a few round trips`, async (t) => {
    await onHealthyCluster(5, 1, async (stage) => {
      const steps = Array.from({ length: 100 }, (_, at) => pattern(at)).flat();
      const client = await stage.connect();
      const subscriber = await stage.connect(stage.origins.filter((machine) => machine !== client.machine));
      await subscriber.call('SSUBSCRIBE', 'unused');
      await client.pipeline(repeated(50, (at) => [['INCR', `warm${at}`]]));
      spread(stage);
      const replies = await client.pipeline(steps.map(([command]) => command));
      t.deepEqual(
        replies.map(({ value }) => value),
        steps.map(([, reply]) => reply),
      );
      const roundTrips = (replies[replies.length - 1].endedUs - replies[0].sentUs) / (2 * DELAY_US);
      t.true(roundTrips < Math.max(20, steps.length / 20), `${roundTrips} round trips`);
    });
  });
}

test.serial('messages and keyspace events keep the order of a pipeline, and follow its earlier writes', async (t) => {
  await onHealthyCluster(5, 1, async (stage) => {
    const [client, subscriber] = [await stage.connect(), await stage.connect()];
    const received: string[] = [];
    await client.call('CONFIG', 'SET', 'notify-keyspace-events', 'E$');
    await subscriber.call('PSUBSCRIBE', '*');
    subscriber.onPush = (push) => received.push(`${push.at(-1)}`);
    spread(stage);
    await client.pipeline(
      repeated(20, (at) => [
        ['SET', `${4 * at}`, 1],
        ['PUBLISH', 'channel', 4 * at + 1],
        ['EVAL', "redis.call('publish', 'channel', ARGV[1])", 0, 4 * at + 2],
        ['PUBLISH', 'channel', 4 * at + 3],
      ]),
    );
    await stage.sleep(10 * DELAY_US);
    t.deepEqual(
      received,
      Array.from({ length: 80 }, (_, at) => `${at}`),
    );
  });
});

const ON_STRINGS = ['SET $ 1', 'SET $ 2 NX', 'GET $', 'INCR $', 'SETRANGE $ 0 7', 'DEL $', 'GETDEL $', 'STRLEN $'];
const ON_LISTS = ['RPUSH # 1 2', 'LPOP #', 'LTRIM # 0 5', 'LRANGE # 0 -1', 'DEL #', 'EXPIRE # 999', 'PERSIST #'];
const AS_JOBS = [
  ...['MULTI; INCR $; EXEC', 'MULTI; RPUSH # 3; LPOP #; EXEC', 'EVAL return(redis.call("incr",KEYS[1])) 1 $'],
  ...['MGET $ $', 'MSET $ 5', 'COPY $ copy REPLACE', 'LMOVE # # LEFT RIGHT', 'SORT #', 'OBJECT REFCOUNT #', 'MOVE $ 1'],
  ...['WATCH $; INCR $; MULTI; SET $ 6; EXEC', 'WATCH #; UNWATCH', 'SELECT 1; DEL $; SELECT 0'],
];
const ON_SEVERAL = ['MSET $ 3 $ 4', 'EXISTS $ $', 'PUBLISH channel $', 'EVAL return(redis.call("del",ARGV[1])) 0 $'];

test.serial('a long random pipeline gets the replies of its commands sent one by one', async (t) => {
  for (let seed = SEED; seed < SEED + byMode(3, 150); seed++) {
    const keyspace = seed % 3 === 0 ? { ...ROW, n: 1, r: 1, w: 1 } : ROW;
    const play = async (stage: Stage) => {
      const { random } = stage;
      const client = await stage.connect();
      for (const order of ['LOCKS', 'LOCKS', 'FULL']) {
        const lines = [...stage.someOf([...ON_STRINGS, ...ON_LISTS, ...AS_JOBS]), 'GET $', 'INCR $'];
        const keyCount = 1 + random.below(2);
        const commands = Array.from({ length: 150 }, () => random.pick(random.chance(0.03) ? ON_SEVERAL : lines))
          .flatMap((line) => line.split('; '))
          .map((line) => line.split(' ').map((word) => ('$#'.includes(word) ? word + random.below(keyCount) : word)));
        await client.pipeline([['FLUSHALL'], ['DYNAMO', 'ORDER', order]]);
        const expected = [];
        for (const command of commands) expected.push(await client.call(...command));
        await client.call('FLUSHALL');
        const [found, wanted] = [await client.pipeline(commands), expected].map((replies) =>
          replies.map(({ command, value, error }) => `${command.join(' ')}: ${error ?? value}`),
        );
        t.deepEqual(found, wanted);
      }
    };
    await onHealthyCluster(3 + 2 * (seed % 2), seed, play, keyspace);
  }
});
