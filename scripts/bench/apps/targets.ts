/** The servers that the applications run on: Redis, and clusters of this tree and of other builds. */

import assert from 'node:assert';
import { cpSync, existsSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { Cluster, scratchDir, startRedis } from '../../harness/processes/launcher.js';
import { NODE_PROGRAM } from '../../harness/processes/node-start.js';
import { infoFields, sendCommand } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { waitForIdle } from '../../harness/processes/wait-for-idle.js';
import { progress, ScriptError } from '../../harness/script.js';
import { redisTarget } from '../throughput/bench-cluster.js';
import { buildRevision } from '../throughput/revision.js';
import { rotated } from '../throughput/rounds.js';
import { type Outcome, problemsOf, type RunPlan, runApplication, type Servers } from './application-run.js';
import { type Application, SHARED_CONNECTION } from './applications.js';
import type { ClientName } from './programs/life.js';

const READY_MS = 120_000;
const BUNDLE = 'dist/program/main.js';
const MAY_CLAIM = 'get mayClaim() {';

/** The share of a core below which a server counts as quiet. */
const QUIET_SHARE = 0.05;
const QUIET_MS_MAX = 15_000;
const POLL_MS = 250;

interface Running extends Servers {
  stop(): unknown;
}

export interface Target {
  readonly name: string;
  /** The problems of a baseline do not fail the benchmark. */
  readonly isBaseline: boolean;
  /** Replaces the client of the plan. */
  readonly client?: ClientName;
  start(nodeCount: number): Promise<Running>;
}

export const REDIS: Target = {
  name: 'Redis',
  isBaseline: false,
  async start() {
    const redis = await startRedis();
    return { ports: [redis.port], pids: redisTarget(redis).pids, stop: () => redis.kill() };
  },
};

export function workingTree(nodeArgs: readonly string[]): Target {
  return { name: 'working tree', isBaseline: false, start: (count) => startCluster(count, nodeArgs) };
}

/** `source` is a built checkout, or a git revision to build. Rejects with `ScriptError` if it is neither. */
export async function baseline(source: string, nodeArgs: readonly string[] = []): Promise<Target> {
  progress(`preparing ${source}`);
  const isCheckout = existsSync(join(source, 'package.json'));
  const dir = isCheckout ? resolve(source) : scratchDir();
  const name = isCheckout ? basename(dir) : (await buildRevision(source, dir)).name;
  const program = join(dir, BUNDLE);
  if (!existsSync(program)) throw new ScriptError(`--compare: ${source} has no ${BUNDLE}`);
  return { name, isBaseline: true, start: (count) => startCluster(count, nodeArgs, program) };
}

/** The server has no option that turns prefix claims off, so this patches a copy of the bundle. */
export function withoutClaims(): Target {
  const [dir, root] = [scratchDir(), resolve(NODE_PROGRAM, '../../..')];
  const program = join(dir, BUNDLE);
  cpSync(dirname(NODE_PROGRAM), dirname(program), { recursive: true });
  for (const name of ['package.json', 'node_modules']) symlinkSync(join(root, name), join(dir, name));
  const claimants = readdirSync(dirname(program))
    .filter((name) => name.endsWith('.js'))
    .map((name) => join(dirname(program), name))
    .filter((path) => readFileSync(path, 'utf8').includes(MAY_CLAIM));
  if (claimants.length === 0) throw new ScriptError(`--without-claims: the bundle has no '${MAY_CLAIM}'`);
  for (const path of claimants)
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(MAY_CLAIM, `${MAY_CLAIM} return false;`));
  return { name: 'without claims', isBaseline: true, start: (count) => startCluster(count, [], program) };
}

async function startCluster(count: number, nodeArgs: readonly string[], program?: string): Promise<Running> {
  const cluster = await Cluster.start(count, nodeArgs, { runtimeOf: () => ({ program }) });
  await waitForZero(cluster, 'healing', 'catching_up');
  return cluster;
}

/** Redis and old releases lack some fields, which then count as zero. */
async function waitForZero({ ports }: Servers, section: string, name: string): Promise<void> {
  for (const port of ports) {
    const isZero = async () => ((await infoFields(port, section)).get(name) ?? '0') === '0' || 'not yet';
    await waitUntil(`${name} is 0`, READY_MS, isZero, POLL_MS);
  }
}

/**
 * Runs applications on all targets under equal conditions: every server has run the same applications since its start,
 * and all are empty and quiet when a run begins. They keep running between rounds, so that V8 has compiled their code.
 */
export class Lineup {
  readonly #running = new Map<Target, Running>();

  constructor(
    readonly targets: readonly Target[],
    readonly nodeCount: number,
    readonly plan: RunPlan,
  ) {}

  /** Returns one outcome per target. `round` selects the target that runs first. Rejects if servers cannot start. */
  async runRound(application: Application, round: number): Promise<Outcome[]> {
    const outcomes = this.#running.size < this.targets.length ? await this.#restart() : [];
    for (const [at, target] of rotated([...this.targets.entries()], round))
      outcomes[at] ??= await this.#run(target, application, this.plan);
    return outcomes;
  }

  async stop(): Promise<void> {
    for (const servers of this.#running.values()) await servers.stop();
    this.#running.clear();
  }

  /** Returns a sparse array, with an outcome for each target that failed to warm up. */
  async #restart(): Promise<Outcome[]> {
    await this.stop();
    for (const target of this.targets) this.#running.set(target, await target.start(this.nodeCount));
    progress('warming up new servers');
    const failed: Outcome[] = [];
    for (const [at, target] of this.targets.entries()) {
      const { failure } = await this.#run(target, SHARED_CONNECTION, { ...this.plan, idleMs: 0 });
      if (failure)
        failed[at] = { phases: [], failure: { ...failure, message: `while warming up, ${failure.message}` } };
    }
    return failed;
  }

  async #run(target: Target, application: Application, plan: RunPlan): Promise<Outcome> {
    const servers = this.#running.get(target) ?? assert.fail(`${target.name} is not running`);
    const processes = [...this.#running.values()].flatMap(({ pids }) => pids.map((pid) => ({ pid })));
    if (!(await waitForIdle(processes, QUIET_SHARE, QUIET_MS_MAX))) progress('warning: the servers are still busy');
    progress(`${application.name} on ${target.name}`);
    let outcome: Outcome = { phases: [] };
    try {
      outcome = await runApplication(application, servers, { ...plan, client: target.client ?? plan.client });
      if (outcome.failure === undefined) {
        await sendCommand(servers.ports[0], 'FLUSHALL');
        await waitForZero(servers, 'dynamo', 'flush_sweep_partitions_left');
      }
    } catch (error) {
      outcome = { ...outcome, failure: { kind: 'failed', message: `between runs: ${error}` } };
    }
    for (const problem of problemsOf(outcome)) progress(problem);
    if (outcome.failure !== undefined) {
      // The servers may be stuck or still busy.
      await servers.stop();
      this.#running.delete(target);
    }
    return outcome;
  }
}
