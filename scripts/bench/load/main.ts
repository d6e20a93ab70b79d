/**
 * `npm run load`: an open-loop load generator. Requests are scheduled at a fixed rate regardless of replies, and
 * latency is measured from the scheduled time. Prints percentiles and writes HdrHistogram logs and a plot. With
 * --compare, starts a cluster and measures it with and without failures, and redis-server at the same rate.
 */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { renderSvg } from '../../harness/chart.js';
import type { Address } from '../../harness/load/connections.js';
import { decode } from '../../harness/load/latencies.js';
import { orUsage } from '../../harness/processes/command-line.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { freePorts } from '../../harness/processes/ports.js';
import { RedisServer } from '../../harness/processes/redis-server.js';
import { removeDir } from '../../harness/processes/remove-dir.js';
import { pause } from '../../harness/processes/wait.js';
import { GeneratorError, generate } from './generate.js';
import { LoadedCluster } from './loaded-cluster.js';
import { type Outcome, outcomeTable, percentilePlot } from './outcomes.js';
import { type Options, parseOptions, USAGE } from './plan.js';
import { SCENARIOS, type Scenario } from './scenarios.js';
import type { Tally, Traffic } from './traffic.js';

const READY_MS = 30_000;
const CAPACITY_SHARE = 0.5;
const CAPACITY_SECONDS = 5;
const HOST = '127.0.0.1';

/** Measures the targets of the command line one after the other. */
async function measureTargets({ targets, traffic, dir }: Options): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const { name, addresses } of targets) {
    progress(`${name}: ${traffic.seconds} s`);
    outcomes.push({ name, tally: await generate({ ...traffic, addresses, logPath: logPath(dir, name) }) });
  }
  return outcomes;
}

/** Measures redis-server, and a local cluster in each scenario. */
class Comparison {
  readonly #options: Options;
  readonly #cluster: LoadedCluster;
  readonly #redis: RedisServer;

  constructor(options: Options, cluster: LoadedCluster, redis: RedisServer) {
    this.#options = options;
    this.#cluster = cluster;
    this.#redis = redis;
  }

  async run(): Promise<Outcome[]> {
    const { traffic } = this.#options;
    progress(`three nodes and redis-server, with ${traffic.mix.keys} keys`);
    await Promise.all([this.#cluster.start(), this.#redis.ready(READY_MS)]);
    const ours = this.#cluster.ports.map((port) => ({ host: HOST, port }));
    const rate = traffic.rate ?? (await this.#halfOfCapacity(ours));
    const open = { ...traffic, rate };
    progress(`redis-server: ${traffic.seconds} s of ${rate} requests a second`);
    const redisTraffic = { ...open, fill: true, addresses: [{ host: HOST, port: this.#redis.port }] };
    const tally = await generate({ ...redisTraffic, logPath: logPath(this.#options.dir, 'redis-server') });
    const outcomes = [{ name: 'redis-server', tally }];
    for (const [index, scenario] of SCENARIOS.entries()) {
      progress(`${scenario.description}: ${traffic.seconds} s of ${rate} requests a second`);
      // Without an explicit rate, the capacity measurement has already written the keys.
      const fill = index === 0 && traffic.rate !== undefined;
      outcomes.push({
        name: scenario.description,
        tally: await this.#runScenario(scenario, { ...open, fill, addresses: ours }),
      });
      await scenario.after(this.#cluster);
    }
    return outcomes;
  }

  /** Runs the load and triggers the scenario's event at its scheduled time. */
  async #runScenario(scenario: Scenario, traffic: Omit<Traffic, 'logPath'>): Promise<Tally> {
    let happened: Promise<void> = Promise.resolve();
    const tally = await generate({ ...traffic, logPath: logPath(this.#options.dir, scenario.name) }, () => {
      happened = pause(scenario.at * traffic.seconds * 1000).then(() => scenario.trigger(this.#cluster));
    });
    await happened;
    return tally;
  }

  /** Measures capacity with a closed loop, after a first run that writes the keys and warms up. */
  async #halfOfCapacity(addresses: readonly Address[]): Promise<number> {
    progress('measuring the capacity of the cluster');
    const seconds = Math.min(CAPACITY_SECONDS, this.#options.traffic.seconds);
    const closed = { ...this.#options.traffic, addresses, rate: undefined, seconds, logPath: undefined };
    await generate({ ...closed, fill: true });
    const { latencies } = await generate({ ...closed, fill: false });
    const capacity = decode(latencies).totalCount / seconds;
    progress(`capacity is ${Math.round(capacity)} requests per second; running at half that rate`);
    return Math.max(1, Math.round(capacity * CAPACITY_SHARE));
  }
}

function logPath(dir: string, name: string): string {
  return resolve(dir, `${name}.hlog`);
}

/** Kills the servers and removes their data. */
let cleanUp = (): void => undefined;

async function compare(options: Options): Promise<Outcome[]> {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-load-'));
  const [redisPort = 0] = await freePorts(1);
  const cluster = await LoadedCluster.make(dir, options.durability);
  const redis = RedisServer.launch(redisPort, dir);
  cleanUp = () => {
    redis.kill();
    for (const node of cluster.processes) node.signal('SIGKILL');
    removeDir(dir);
  };
  const outcomes = await new Comparison(options, cluster, redis).run();
  await cluster.stop();
  redis.kill();
  return outcomes;
}

function progress(text: string): void {
  console.error(`… ${text}`);
}

async function run(options: Options): Promise<void> {
  onExit(() => cleanUp());
  mkdirSync(options.dir, { recursive: true });
  const outcomes = options.isComparison ? await compare(options) : await measureTargets(options);
  const { mix, connections, arrivals } = options.traffic;
  const title = `${connections} connections, ${mix.keys} keys, values of ${mix.valueBytes} bytes, ${arrivals} arrivals`;
  writeFileSync(join(options.dir, 'percentiles.svg'), await renderSvg(percentilePlot(title, outcomes)));
  console.log(
    `\n${outcomeTable(outcomes)}\n\nlost: without an answer, as the connection broke; the write may have taken place\n${resolve(options.dir)}: percentiles.svg, and an HdrHistogram log each`,
  );
}

const options = orUsage(parseOptions(process.argv.slice(2)), USAGE);
if (options !== undefined) {
  try {
    await run(options);
  } catch (error) {
    if (!(error instanceof GeneratorError)) throw error;
    console.error(error.message);
    // Exit explicitly, because running servers would keep the process alive.
    process.exit(1);
  }
}
