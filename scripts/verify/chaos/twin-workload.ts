/**
 * Clients with keys of their own, of every type, short and long. Each command goes through any node, alone, in a pipeline, a transaction or a
 * script, and then to a `redis-server`: both have to answer the same. A key is given up when nobody knows what has become of it.
 */
import { isDeepStrictEqual } from 'node:util';
import { Redis } from 'ioredis';
import type { Prng } from '../../../test/simulation/prng.js';
import { endWith } from '../../harness/processes/end-with.js';
import { freePorts } from '../../harness/processes/ports.js';
import { RedisServer } from '../../harness/processes/redis-server.js';
import { pause } from '../../harness/processes/wait.js';
import { saysNothingWritten } from './errors.js';
import type { Fleet } from './fleet.js';
import { drawCommand, TWIN_TYPES, type TwinType, type Words } from './twin-commands.js';
import type { Tally } from './workload.js';

/** A lane has two keys of each type. These are one row, or have a row for each element. */
const SIZES_OF_LANES = [
  [5, 5],
  [5, 5],
  [5, 500],
  [5, 600],
  [600, 600],
  [5, 2_000],
];
const FILLED_AT_ONCE = 500;
const COMMANDS_MAX = 5;
const THINK_MS_MAX = 20;
const READY_MS = 60_000;
const SHOWN_MAX = 300;
const EACH = `local replies = {}
for at, line in ipairs(ARGV) do replies[at] = redis.call(unpack(cjson.decode(line))) end
return replies`;

interface TwinKey {
  readonly type: TwinType;
  readonly size: number;
  name: string;
  /** False: another key has to take its place. */
  isKnown: boolean;
}

/** Rejects with the first error. */
type Way = (client: Redis, commands: readonly Words[]) => Promise<unknown>;

const inPipeline: Way = (client, commands) =>
  Promise.all(commands.map(([name, ...rest]) => client.call(`${name}`, rest)));
const inTransaction: Way = async (client, commands) => {
  const replies = (await client.multi(commands.map((words) => [...words])).exec()) ?? [];
  return replies.map(([error, reply]) => {
    if (error !== null) throw error;
    return reply;
  });
};
const inScript: Way = (client, commands) =>
  client.eval(EACH, 0, ...commands.map((words) => JSON.stringify(words.map(String))));

export class TwinWorkload {
  readonly #fleet: Fleet;
  readonly #tally: Tally;
  readonly #nowMs: () => number;
  readonly #server: RedisServer;
  readonly #twin: Redis;
  readonly #keys: TwinKey[] = [];
  readonly #differences: string[] = [];
  #lanes: Promise<unknown> = Promise.resolve();
  #keyCount = 0;
  #isOver = false;
  /** How many commands both have answered. */
  compared = 0;

  private constructor(fleet: Fleet, tally: Tally, nowMs: () => number, server: RedisServer) {
    this.#fleet = fleet;
    this.#tally = tally;
    this.#nowMs = nowMs;
    this.#server = server;
    this.#twin = new Redis(server.port);
  }

  /** The clients begin at once. `end` has to follow. */
  static async start(
    fleet: Fleet,
    tally: Tally,
    nowMs: () => number,
    folder: string,
    prng: Prng,
  ): Promise<TwinWorkload> {
    const [port] = await freePorts(1);
    const server = RedisServer.launch(port, folder);
    endWith(() => server.kill());
    await server.ready(READY_MS);
    const workload = new TwinWorkload(fleet, tally, nowMs, server);
    workload.#lanes = Promise.all(SIZES_OF_LANES.map((sizes) => workload.#lane(sizes, prng.fork())));
    return workload;
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#lanes;
  }

  /** Compares all that is left, and stops the `redis-server`. Gives what has differed. */
  async end(): Promise<string[]> {
    try {
      await this.stop();
      const [client] = this.#fleet.clients.connected();
      for (const key of client === undefined ? [] : this.#keys) {
        if (key.isKnown) await this.#compare(client, inPipeline, [key.type.all(key.name)], [key]);
      }
    } finally {
      this.#twin.disconnect();
      this.#server.kill();
    }
    return this.compared === 0 ? ['no reply was compared with that of Redis'] : this.#differences;
  }

  async #lane(sizes: readonly number[], prng: Prng): Promise<void> {
    const pairs = TWIN_TYPES.map((type) =>
      sizes.map((size): TwinKey => ({ type, size, name: 'twin', isKnown: false })),
    );
    this.#keys.push(...pairs.flat());
    while (!this.#isOver) {
      await pause(prng.below(THINK_MS_MAX));
      const connected = this.#fleet.clients.connected();
      if (connected.length === 0) continue;
      const client = prng.pick(connected);
      // Then a plain `SADD` or `RPUSH` may be taken by nodes that do not know its key.
      const areManyAway = this.#fleet.targets.filter(({ suffering }) => suffering !== undefined).length > 1;
      const used = [prng.pick(pairs), prng.pick(pairs)];
      const empty = used.flat().find(({ isKnown }) => !isKnown);
      if (empty !== undefined) {
        if (!areManyAway) await this.#fill(client, empty);
        continue;
      }
      const commands = Array.from({ length: prng.between(1, COMMANDS_MAX) }, () => {
        const pair = prng.pick(used);
        const [key, other] = prng.chance(0.5) ? pair : pair.toReversed();
        return drawCommand(key.type, key.name, other.name, key.size, prng);
      });
      const named = used.flat().filter(({ name }) => commands.some((words) => words.includes(name)));
      await this.#compare(
        client,
        prng.pick([inTransaction, inScript, ...(areManyAway ? [] : [inPipeline])]),
        commands,
        named,
      );
    }
  }

  async #fill(client: Redis, key: TwinKey): Promise<void> {
    // Else healing would take longer and longer.
    await client.del(key.name).catch((error: Error) => this.#tally.failed(error.message));
    key.name = `twin:${this.#keyCount++}`;
    key.isKnown = true;
    for (let from = 0; from < key.size && key.isKnown; from += FILLED_AT_ONCE) {
      const elements = Array.from({ length: Math.min(FILLED_AT_ONCE, key.size - from) }, (_, at) => from + at);
      await this.#compare(client, inPipeline, key.type.fill(key.name, elements), [key]);
    }
  }

  async #compare(client: Redis, way: Way, commands: readonly Words[], keys: readonly TwinKey[]): Promise<void> {
    this.#tally.ops++;
    try {
      const ours = await way(client, commands);
      const theirs = await way(this.#twin, commands);
      this.compared += commands.length;
      if (isDeepStrictEqual(ours, theirs)) return;
      const [asked, answered, expected] = [commands, ours, theirs].map((each) =>
        JSON.stringify(each).slice(0, SHOWN_MAX),
      );
      const where = `${way.name} at ${client.options.port} at ${Math.round(this.#nowMs())} ms`;
      this.#differences.push(`${asked} ${where} was answered ${answered}, and by Redis ${expected}`);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      this.#tally.failed(message);
      // Other commands of a pipeline may have run.
      if (saysNothingWritten(message) && (way !== inPipeline || commands.length === 1)) return;
    }
    for (const key of keys) key.isKnown = false;
  }
}
