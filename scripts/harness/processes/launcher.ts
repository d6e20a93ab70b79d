/** Starts the servers of a measurement on free ports. No server or directory outlives this process. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { localNodes, type NodePorts, startAll } from './local-nodes.js';
import { type LaunchOptions, NodeEnded, NodeProcess } from './node-process.js';
import { onExit } from './on-exit.js';
import { freePorts } from './ports.js';
import { RedisServer } from './redis-server.js';
import { removeDir } from './remove-dir.js';
import { infoField } from './send-command.js';
import { waitUntil } from './wait.js';

const START_MS = 120_000;
/** Long enough to refill a large node. */
const FIELD_MS = 3_600_000;

export function scratchDir(): string {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-bench-'));
  onExit(() => removeDir(dir));
  return dir;
}

export async function startRedis(options: readonly string[] = [], dir = scratchDir()): Promise<RedisServer> {
  const [port] = await freePorts(1);
  const redis = RedisServer.launch(port, dir, options);
  onExit(() => redis.kill());
  await redis.ready(START_MS);
  return redis;
}

export interface ClusterLaunch {
  readonly hasConsole?: boolean;
  /** How to run each node, if not as users run this tree. */
  readonly runtimeOf?: (node: NodeProcess, index: number) => Pick<LaunchOptions, 'program' | 'runtimeFlags'>;
}

export class Cluster {
  private constructor(
    readonly dir: string,
    readonly nodes: readonly NodeProcess[],
    readonly listeners: readonly NodePorts[],
  ) {}

  /** Resolves once all nodes are connected. `args` are options for every node. */
  static async start(count: number, args: readonly string[] = [], launch: ClusterLaunch = {}): Promise<Cluster> {
    const listeners: NodePorts[] = [];
    while (listeners.length < count) {
      const [port, peerPort, consolePort] = await freePorts(launch.hasConsole ? 3 : 2);
      listeners.push({ port, peerPort, consolePort });
    }
    const dir = scratchDir();
    const nodes = localNodes(dir, listeners, args).map(
      (node, index) => new NodeProcess({ ...node.start, ...launch.runtimeOf?.(node, index) }),
    );
    for (const node of nodes) onExit(() => node.signal('SIGKILL'));
    await startAll(nodes, START_MS);
    return new Cluster(dir, nodes, listeners);
  }

  get ports(): number[] {
    return this.nodes.map(({ port }) => port);
  }

  get pids(): number[] {
    return this.nodes.flatMap(({ pid }) => pid ?? []);
  }

  /** Kills a node and deletes its data directory. */
  async wipe(node: NodeProcess): Promise<void> {
    await node.kill();
    removeDir(join(this.dir, `${node.port}`));
  }

  /** Kills all nodes and deletes their data. */
  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    removeDir(this.dir);
  }
}

/** Waits until an `INFO` field has this value. Rejects if the node ends. */
export async function waitForField(node: NodeProcess, section: string, name: string, value: string, pollMs?: number) {
  const isReached = async (): Promise<true | string> =>
    node.pid === undefined || (await infoField(node.port, section, name)) === value || 'not yet';
  await waitUntil(`node ${node.port} has ${name}:${value}`, FIELD_MS, isReached, pollMs);
  if (node.pid === undefined) throw new NodeEnded(`node ${node.port} has ended:\n${node.logTail()}`);
}

/** Waits until `/readyz` would report the node as ready. */
export function whenReady(node: NodeProcess, pollMs?: number): Promise<void> {
  return waitForField(node, 'health', 'readiness', 'ready', pollMs);
}
