/**
 * Differential test against Redis. Each client has private keys of every type, small and large. It sends commands
 * through a random node (alone, or in a pipeline, transaction or script) and then to a `redis-server`, and the replies
 * must match. A key is abandoned once its state is unknown.
 */
import { isDeepStrictEqual } from 'node:util';
import { Redis } from 'ioredis';
import type { Prng } from '../../../test/simulation/world/prng.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { freePorts } from '../../harness/processes/ports.js';
import { RedisServer } from '../../harness/processes/redis-server.js';
import { pause } from '../../harness/processes/wait.js';
import { type CommandArgs, KEY_TYPES, type KeyType, randomCommand } from './differential-commands.js';
import { saysNothingWritten } from './errors.js';
import type { Fleet } from './fleet.js';
import type { ClientStats } from './workload.js';

/**
 * Element counts of each worker's two keys per type. Small collections are stored as one row, large ones as one row per
 * element.
 */
const SIZES_BY_WORKER = [
  [5, 5],
  [5, 5],
  [5, 500],
  [5, 600],
  [600, 600],
  [5, 2_000],
];
const FILL_BATCH_SIZE = 500;
const COMMANDS_MAX = 5;
const THINK_MS_MAX = 20;
const READY_MS = 60_000;
const SHOWN_MAX = 300;
const RUN_ALL_SCRIPT = `local replies = {}
for at, line in ipairs(ARGV) do replies[at] = redis.call(unpack(cjson.decode(line))) end
return replies`;

interface TrackedKey {
  readonly type: KeyType;
  readonly size: number;
  name: string;
  /** False if the key's state is unknown, so that it must be replaced with a new key. */
  isKnown: boolean;
}

/** Sends commands as a pipeline, transaction or script. Rejects with the first error. */
type Executor = (client: Redis, commands: readonly CommandArgs[]) => Promise<unknown>;

const inPipeline: Executor = (client, commands) =>
  Promise.all(commands.map(([name, ...rest]) => client.call(`${name}`, rest)));
const inTransaction: Executor = async (client, commands) => {
  const replies = (await client.multi(commands.map((args) => [...args])).exec()) ?? [];
  return replies.map(([error, reply]) => {
    if (error !== null) throw error;
    return reply;
  });
};
const inScript: Executor = (client, commands) =>
  client.eval(RUN_ALL_SCRIPT, 0, ...commands.map((args) => JSON.stringify(args.map(String))));

export class DifferentialWorkload {
  readonly #fleet: Fleet;
  readonly #tally: ClientStats;
  readonly #nowMs: () => number;
  readonly #server: RedisServer;
  readonly #reference: Redis;
  readonly #keys: TrackedKey[] = [];
  readonly #differences: string[] = [];
  #workers: Promise<unknown> = Promise.resolve();
  #keyCount = 0;
  #isStopped = false;
  /** Number of commands whose replies were compared. */
  compared = 0;

  private constructor(fleet: Fleet, tally: ClientStats, nowMs: () => number, server: RedisServer) {
    this.#fleet = fleet;
    this.#tally = tally;
    this.#nowMs = nowMs;
    this.#server = server;
    this.#reference = new Redis(server.port);
  }

  /** Starts the `redis-server` and the clients. The caller must call `end` afterwards. */
  static async start(
    fleet: Fleet,
    tally: ClientStats,
    nowMs: () => number,
    dir: string,
    prng: Prng,
  ): Promise<DifferentialWorkload> {
    const [port] = await freePorts(1);
    const server = RedisServer.launch(port, dir);
    onExit(() => server.kill());
    await server.ready(READY_MS);
    const workload = new DifferentialWorkload(fleet, tally, nowMs, server);
    workload.#workers = Promise.all(SIZES_BY_WORKER.map((sizes) => workload.#worker(sizes, prng.fork())));
    return workload;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#workers;
  }

  /**
   * Compares the final contents of all keys and stops the `redis-server`. Returns all differences found during the run.
   */
  async end(): Promise<string[]> {
    try {
      await this.stop();
      const [client] = this.#fleet.clients.connected();
      for (const key of client === undefined ? [] : this.#keys) {
        if (key.isKnown) await this.#compare(client, inPipeline, [key.type.readAll(key.name)], [key]);
      }
    } finally {
      this.#reference.disconnect();
      this.#server.kill();
    }
    return this.compared === 0 ? ['no reply was compared with that of Redis'] : this.#differences;
  }

  async #worker(sizes: readonly number[], prng: Prng): Promise<void> {
    const pairs = KEY_TYPES.map((type) =>
      sizes.map((size): TrackedKey => ({ type, size, name: 'twin', isKnown: false })),
    );
    this.#keys.push(...pairs.flat());
    while (!this.#isStopped) {
      await pause(prng.below(THINK_MS_MAX));
      const connected = this.#fleet.clients.connected();
      if (connected.length === 0) continue;
      const client = prng.pick(connected);
      // With several nodes down, a plain `SADD` or `RPUSH` may be accepted by nodes that don't have the key.
      const areManyDown = this.#fleet.targets.filter(({ activeFault }) => activeFault !== undefined).length > 1;
      const used = [prng.pick(pairs), prng.pick(pairs)];
      const empty = used.flat().find(({ isKnown }) => !isKnown);
      if (empty !== undefined) {
        if (!areManyDown) await this.#fill(client, empty);
        continue;
      }
      const commands = Array.from({ length: prng.between(1, COMMANDS_MAX) }, () => {
        const pair = prng.pick(used);
        const [key, other] = prng.chance(0.5) ? pair : pair.toReversed();
        return randomCommand(key.type, key.name, other.name, key.size, prng);
      });
      const named = used.flat().filter(({ name }) => commands.some((args) => args.includes(name)));
      await this.#compare(
        client,
        prng.pick([inTransaction, inScript, ...(areManyDown ? [] : [inPipeline])]),
        commands,
        named,
      );
    }
  }

  async #fill(client: Redis, key: TrackedKey): Promise<void> {
    // Delete the abandoned key, or convergence would take longer and longer.
    await client.del(key.name).catch((error: Error) => this.#tally.failed(error.message));
    key.name = `twin:${this.#keyCount++}`;
    key.isKnown = true;
    for (let from = 0; from < key.size && key.isKnown; from += FILL_BATCH_SIZE) {
      const elements = Array.from({ length: Math.min(FILL_BATCH_SIZE, key.size - from) }, (_, at) => from + at);
      await this.#compare(client, inPipeline, key.type.fill(key.name, elements), [key]);
    }
  }

  async #compare(
    client: Redis,
    execute: Executor,
    commands: readonly CommandArgs[],
    keys: readonly TrackedKey[],
  ): Promise<void> {
    this.#tally.ops++;
    try {
      const ours = await execute(client, commands);
      const theirs = await execute(this.#reference, commands);
      this.compared += commands.length;
      if (isDeepStrictEqual(ours, theirs)) return;
      const [sent, actual, expected] = [commands, ours, theirs].map((each) => JSON.stringify(each).slice(0, SHOWN_MAX));
      const where = `${execute.name} at ${client.options.port} at ${Math.round(this.#nowMs())} ms`;
      this.#differences.push(`${sent} ${where} was answered ${actual}, and by Redis ${expected}`);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      this.#tally.failed(message);
      // Other commands of a pipeline may have run.
      if (saysNothingWritten(message) && (execute !== inPipeline || commands.length === 1)) return;
    }
    for (const key of keys) key.isKnown = false;
  }
}
