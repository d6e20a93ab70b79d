/** Writes randomly to Cartwheel while replication to a real Redis is stalled, disconnected and restarted. */
import type { ExecutionContext } from 'ava';
import { FaultyProxy } from '../../../scripts/harness/faulty-proxy.js';
import { RedisProcess } from '../../commands/redis-process.js';
import { Prng } from '../../simulation/world/prng.js';
import { connect, eventually, InProcessCopy, library, untilVerified, verify } from './follow-to-run.js';
import { RandomWriter } from './random-writer.js';

export interface Scenario {
  readonly seed: number;
  /** The port of a node, which is emptied first. */
  readonly port: number;
  /** How often each fault happens. */
  readonly rounds: number;
  /**
   * Path of a Redis 8.8 binary. If set, the workload includes field TTLs, idempotent XADD and arrays. Otherwise Redis
   * 7.0 is used.
   */
  readonly redis8?: string;
}

/** Steps of the writer after each fault. */
const STEPS = 60;
const SHORT_TTL_MS = [20, 300] as const;
/** Guards against a vacuous pass, since two empty servers would also be equal. */
const MANY_KEYS = /keys=\d\d/;

type Fault = () => Promise<unknown>;

/** Every fault here is one that `follow --to` must survive, so a failed copy fails the test. */
export async function followToScenario(t: ExecutionContext, scenario: Scenario): Promise<void> {
  const { redis, writer } = await setUp(t, scenario);
  const [source, target] = await Promise.all([proxyTo(t, scenario.port), proxyTo(t, redis.port)]);
  let copy = new InProcessCopy(t, source.port, target.port);
  await copy.waitForStatus(/^following/);
  const rerun = async (): Promise<void> => {
    copy.copying.abort();
    await writer.write(STEPS);
    copy = new InProcessCopy(t, source.port, target.port, 'replace');
    // A copy exits instead of reconnecting if it fails before it has emptied the target.
    await eventually('the copy has begun', () => copy.copying.hasBegun, true);
  };
  const faults = [...proxyFaults(source, writer), ...proxyFaults(target, writer), () => redis.restart(), rerun];
  await injectFaults(t, scenario, writer, faults, () => copy.waitForStatus(/^following/));
  t.deepEqual(await copy.stop(), []);
  const { code, output, errorOutput } = await verify(redis.port, scenario.port);
  t.is(code, 0, output + errorOutput);
  t.regex(await connect(t, redis.port).info('keyspace'), MANY_KEYS);
}

export async function replicaScenario(t: ExecutionContext, scenario: Scenario): Promise<void> {
  const proxy = await proxyTo(t, scenario.port);
  const { redis, writer } = await setUp(t, scenario, ['--replicaof', '127.0.0.1', `${proxy.port}`]);
  const [ours, replica] = [connect(t, scenario.port, 9), connect(t, redis.port, 9)];
  const isOnline = async (): Promise<boolean> => /state=online,offset=[1-9]/.test(await ours.info('replication'));
  const isLinked = async (): Promise<boolean> => /master_link_status:up/.test(await replica.info('replication'));
  await injectFaults(t, scenario, writer, [...proxyFaults(proxy, writer), () => redis.restart()], () =>
    eventually('the replica is linked', isLinked, true),
  );
  await ours.set('last', scenario.seed);
  await eventually('the replica has the last write', () => replica.get('last'), `${scenario.seed}`);
  await eventually('the replica acknowledges', isOnline, true);
  await untilVerified(redis.port, scenario.port);
  t.regex(await replica.info('keyspace'), MANY_KEYS);
}

async function setUp(
  t: ExecutionContext,
  { seed, port, redis8 }: Scenario,
  options: readonly string[] = [],
): Promise<{ redis: RedisProcess; writer: RandomWriter }> {
  const ours = connect(t, port);
  await Promise.all([ours.flushall(), ours.function('FLUSH')]);
  const isNew = redis8 !== undefined;
  const writer = new RandomWriter(port, {
    seed,
    shortTtlMs: SHORT_TTL_MS,
    redis8: isNew,
    arrays: isNew,
    flushes: true,
  });
  await writer.write(5 * STEPS);
  const redis = await RedisProcess.start(options, redis8);
  t.teardown(() => redis.stop());
  return { redis, writer };
}

async function proxyTo(t: ExecutionContext, port: number): Promise<FaultyProxy> {
  const proxy = await FaultyProxy.start(port);
  t.teardown(() => proxy.close());
  return proxy;
}

function proxyFaults(proxy: FaultyProxy, writer: RandomWriter): readonly Fault[] {
  const stall = async (cuts: boolean): Promise<void> => {
    proxy.stall();
    await writer.write(STEPS);
    if (cuts) proxy.cut();
    proxy.resume();
  };
  return [() => stall(false), () => stall(true)];
}

/** Runs the faults in a random order. Some hit a copy that is still recovering from the last one. */
async function injectFaults(
  t: ExecutionContext,
  { seed, port, rounds }: Scenario,
  writer: RandomWriter,
  faults: readonly Fault[],
  recovered: () => Promise<void>,
): Promise<void> {
  const random = new Prng(seed);
  const ours = connect(t, port);
  const left = Array.from({ length: rounds }, () => faults).flat();
  while (left.length > 0) {
    const [fault] = left.splice(random.below(left.length), 1);
    await Promise.all([fault(), random.below(3) === 0 && ours.function('FLUSH')]);
    await ours.function('LOAD', 'REPLACE', library(`lib${random.below(3)}`));
    await writer.write(STEPS);
    if (random.below(2) === 0) await recovered();
  }
  // The last writes must arrive by notification, not by a full pass.
  await recovered();
  await writer.write(STEPS);
}
