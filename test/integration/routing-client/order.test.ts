/** Runs the simulator's random histories through `cartwheel/ioredis` and real nodes, over links of unequal delay. */
import test from 'ava';
import type { Redis } from 'ioredis';
import { pause } from '../../../scripts/harness/processes/wait.js';
import { byMode, SEED } from '../../run-mode.js';
import { checkHistory } from '../../simulation/server/order/history-checker.js';
import type { Operation } from '../../simulation/server/order/operation.js';
import { randomCommands } from '../../simulation/server/order/random-commands.js';
import { type RecordedClient, type RecordedReply, Recorder } from '../../simulation/server/order/recorder.js';
import { mixRequests, readAll } from '../../simulation/server/order/requests.js';
import { Prng } from '../../simulation/world/prng.js';
import { cluster } from '../shared-cluster.js';
import { connect, keyAt, proxiesFor, untilDirect, VERSIONS } from './clients.js';

const HISTORIES = byMode(40, 600);
const BREAKS = byMode(5, 60);
const DELAYS_MS = [2, 0, 8];
const nowUs = (): number => Math.round(performance.now() * 1000);

/** Also checks that the replies arrive in the order of the requests. */
function recorded(client: Redis, onDisorder: () => void): RecordedClient {
  let [sent, answered] = [0, 0];
  const send = (command: readonly unknown[], via: Pick<Redis, 'call'> = client): Promise<RecordedReply> => {
    const [sentUs, number] = [nowUs(), sent++];
    const [name, ...args] = command.map(String);
    return new Promise((resolve) => {
      // In upper case, ioredis does not transform the reply.
      void via
        .call(name, args, (error, raw) => {
          if (number !== answered++) onDisorder();
          resolve({ raw: error ?? raw, sentUs, endedUs: nowUs(), machine: { host: 'client' } });
        })
        .catch?.(() => undefined);
    });
  };
  return {
    call: (...command) => send(command),
    multi(commands) {
      const pipeline = client.pipeline();
      const replies = [['MULTI'], ...commands, ['EXEC']].map((command) => send(command, pipeline as never));
      void pipeline.exec();
      return replies[replies.length - 1];
    },
  };
}

for (const [version, Client] of VERSIONS) {
  test(`${version}: histories keep the order of one connection while its keys change connections`, async (t) => {
    const random = new Prng(SEED);
    const { options } = await proxiesFor(t, cluster.ports, DELAYS_MS);
    const clients = [0, 1].map(() => connect(t, Client, { ...options, protocol: 2 }));
    for (const client of clients) await untilDirect(client, cluster.ports);
    const adapters = clients.map((client) => recorded(client, () => t.fail('a reply has overtaken another')));
    const stage = {
      random,
      sleep: (us: number) => pause(us / 1000),
      someOf: <T>(items: readonly T[]) => items.filter(() => random.chance(0.6)),
    };
    for (let round = 0; round < HISTORIES; round++) {
      const keys = await Promise.all(cluster.ports.map((port) => keyAt(port, `order${version.at(-1)}-${round}-`)));
      const history: Operation[] = [];
      const recorders = adapters.map((adapter, at) => new Recorder(adapter, 'AB'[at], history));
      const played = mixRequests(stage, recorders, { random, keys, draw: randomCommands(random, keys) });
      // This sends all keys to the home connection, and soon afterwards back to their leaders.
      if (random.chance(0.15)) await pause(random.below(20)).then(() => clients[0].client('GETNAME'));
      await played;
      await readAll(recorders[0], keys);
      t.is(checkHistory({}, history, {}).violation, undefined, `history ${round} of seed ${SEED}`);
    }
  });

  test(`${version}: while connections break, every command settles and each key keeps its order`, async (t) => {
    const random = new Prng(SEED);
    const { proxies, options } = await proxiesFor(t, cluster.ports, DELAYS_MS);
    const client = connect(t, Client, { ...options, db: 1, retryStrategy: () => 5 });
    client.removeAllListeners('error').on('error', () => undefined);
    const keys = await Promise.all(cluster.ports.map((port) => keyAt(port, `break${version.at(-1)}-`)));
    const acknowledged = new Map(keys.map((key) => [key, new Set<string>()]));
    let count = 0;
    for (let round = 0; round < BREAKS; round++) {
      await untilDirect(client, cluster.ports);
      const pipeline = random.chance(0.3) ? client.pipeline() : undefined;
      const sent = Array.from({ length: 200 }, () => {
        const [key, value, via] = [random.pick(keys), `${++count}`, pipeline ?? client];
        const onReply = (error?: Error | null) => error || acknowledged.get(key)?.add(value);
        if (random.chance(0.5)) return via.rpush(key, value, onReply);
        return random.chance(0.05) ? via.publish(key, value) : via.llen(key);
      });
      const settled = Promise.allSettled(pipeline ? [pipeline.exec()] : sent);
      await pause(random.below(25));
      for (const proxy of proxies) if (random.chance(0.5)) proxy.cut();
      const outcomes = await settled;
      t.deepEqual(
        outcomes.filter((each) => each.status === 'rejected' && !/^(INDOUBT|TRYAGAIN) /.test(each.reason.message)),
        [],
      );
    }
    for (const [key, values] of acknowledged) {
      const stored = new Set(await connect(t, Client, { port: cluster.ports[0], db: 1 }).lrange(key, 0, -1));
      const inOrder = [...values].sort((a, b) => Number(a) - Number(b));
      t.deepEqual(
        [...stored].filter((value) => values.has(value)),
        inOrder,
        `seed ${SEED}`,
      );
    }
  });

  test(`${version}: a command on a fast link waits for what it must follow on a slow one`, async (t) => {
    const { options } = await proxiesFor(t, cluster.ports, [0, 0, 30]);
    const client = connect(t, Client, options);
    const observer = connect(t, Client, { port: cluster.ports[1] });
    const [home, fast, slow] = await Promise.all(cluster.ports.map((port) => keyAt(port, `follow${version.at(-1)}-`)));
    const scripts = {
      undeclared: "return redis.call('get', ARGV[1])",
      publishing: "return redis.call('publish', KEYS[1], 'm')",
    };
    for (let count = 0; count < 30; count++)
      await Promise.all([client.eval(scripts.undeclared, 1, fast, slow), client.eval(scripts.publishing, 1, fast)]);
    await observer.subscribe(fast);
    const reader = connect(t, Client, { port: cluster.ports[1] });
    const message = () => new Promise((resolve) => observer.once('message', resolve));
    const change = async () => {
      while (!(await reader.exists(fast))) await pause(1);
    };
    const cases: [first: (string | number)[], second: (string | number)[], effect: () => Promise<unknown>][] = [
      [['set', slow, 1, 'nx'], ['set', fast, 1], change],
      [['set', slow, 1], ['lpush', fast, 1], change],
      [['lpush', slow, 1], ['publish', fast, 'm'], message],
      [['lpush', slow, 1], ['eval', scripts.publishing, 1, fast], message],
      [['eval', "redis.call('set', ARGV[1], 1)", 1, slow, slow], ['set', fast, 1], change],
    ];
    for (const [[firstName, ...first], [secondName, ...second], effect] of cases) {
      await client.del(home, fast, slow);
      await untilDirect(client, cluster.ports);
      const seen = effect().then(() => reader.exists(slow));
      await Promise.all([client.call(`${firstName}`, first), client.call(`${secondName}`, second)]);
      t.is(await seen, 1, `${firstName}, then ${secondName}`);
    }
    await client.del(slow);
    const replies = [client.set(slow, 'v'), client.eval(scripts.undeclared, 1, fast, slow), client.keys(slow)];
    t.deepEqual(await Promise.all(replies), ['OK', 'v', [slow]]);
    const blocked = [client.blpop(home, 0.1), client.set(fast, 'late'), client.rpush(home, 'x')];
    t.deepEqual(await Promise.all(blocked), [null, 'OK', 1]);
  });
}
