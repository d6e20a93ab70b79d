/** The servers that the applications run on: Redis, and clusters of this tree and of other builds. */
import { existsSync, mkdtempSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { startAll } from '../../harness/processes/local-nodes.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { freePorts } from '../../harness/processes/ports.js';
import { RedisServer } from '../../harness/processes/redis-server.js';
import { infoFields, sendCommand } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { clusterTarget, makeCluster, redisTarget } from '../throughput/bench-cluster.js';
import { buildRevision, RevisionError } from '../throughput/revision.js';
import { type Outcome, type RunPlan, runApplication, type Servers } from './application-run.js';
import { type Application, SHARED_CONNECTION } from './applications.js';

const READY_MS = 120_000;
const BUNDLE = 'dist/program/main.js';

export interface Build {
  readonly name: string;
  readonly program: string;
  readonly nodeArgs: readonly string[];
  /** The problems of a baseline do not fail the benchmark. */
  readonly isBaseline: boolean;
}

/** `source` is a built checkout, or a git revision to build in `dir`. Rejects with `RevisionError` if it is neither. */
export async function baselineBuild(source: string, dir: string): Promise<Build> {
  const isCheckout = existsSync(join(source, 'package.json'));
  const name = isCheckout ? basename(resolve(source)) : (await buildRevision(source, dir)).name;
  const program = resolve(isCheckout ? source : dir, BUNDLE);
  if (!existsSync(program)) throw new RevisionError(`--compare: ${source} has no ${BUNDLE}`);
  return { name, program, nodeArgs: [], isBaseline: true };
}

/** Its servers start on first use, and keep running between applications, so that V8 has compiled their code. */
export abstract class Target {
  #servers: Servers | undefined;

  constructor(
    readonly name: string,
    readonly isBaseline: boolean,
  ) {}

  /** Rejects if the servers cannot start. */
  async run(application: Application, plan: RunPlan): Promise<Outcome> {
    const isNew = this.#servers === undefined;
    this.#servers ??= await this.start();
    if (isNew) {
      const warmUp = await this.#runOn(this.#servers, SHARED_CONNECTION, { ...plan, idleMs: 0 });
      if (warmUp.failure)
        return { phases: [], failure: { ...warmUp.failure, message: `while warming up, ${warmUp.failure.message}` } };
    }
    return this.#runOn(this.#servers, application, plan);
  }

  abstract kill(): void;

  protected abstract start(): Promise<Servers>;

  async #runOn(servers: Servers, application: Application, plan: RunPlan): Promise<Outcome> {
    const outcome = await sendCommand(servers.ports[0], 'FLUSHALL')
      .then(() => runApplication(application, servers, plan))
      .catch(
        ({ message }: Error): Outcome => ({
          phases: [],
          failure: { kind: 'failed', message: `before the start: ${message}` },
        }),
      );
    if (outcome.failure !== undefined) {
      // The servers may be stuck or still busy, so the next run gets new ones.
      this.kill();
      this.#servers = undefined;
    }
    return outcome;
  }
}

export class RedisTarget extends Target {
  #server: RedisServer | undefined;

  constructor(private readonly dir: string) {
    super('Redis', false);
  }

  kill(): void {
    this.#server?.kill();
  }

  protected async start(): Promise<Servers> {
    const ports = await freePorts(1);
    this.#server = RedisServer.launch(ports[0], this.dir);
    await this.#server.ready(READY_MS);
    return { ports, pids: redisTarget(this.#server).pids };
  }
}

export class ClusterTarget extends Target {
  #nodes: readonly NodeProcess[] = [];

  constructor(
    private readonly dir: string,
    private readonly build: Build,
    private readonly nodeCount: number,
  ) {
    super(build.name, build.isBaseline);
  }

  kill(): void {
    for (const node of this.#nodes) node.signal('SIGKILL');
  }

  async start(): Promise<Servers> {
    const config = { name: 'apps', nodeCount: this.nodeCount, nodeArgs: this.build.nodeArgs };
    const cluster = await makeCluster(this.name, config, mkdtempSync(join(this.dir, 'cluster-')), this.build.program);
    this.#nodes = cluster.nodes;
    await startAll(cluster.nodes, READY_MS);
    const ports = cluster.nodes.map(({ port }) => port);
    await waitUntil('all nodes have caught up', READY_MS, async () => {
      const infos = await Promise.all(ports.map((port) => infoFields(port, 'healing')));
      return infos.every((info) => (info.get('catching_up') ?? '0') === '0') || 'a node is catching up';
    });
    return { ports, pids: clusterTarget(cluster).pids };
  }
}
