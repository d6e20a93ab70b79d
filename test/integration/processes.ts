/** Runs real nodes for black-box tests, each in its own process with its own data directory. */
import assert from 'node:assert';
import { spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PEER_TIMEOUT_MS_MAX, SILENT_MAX_MS } from '../../cluster/wire/limits.js';
import {
  joiningNode,
  localNode,
  localNodes,
  type NodePorts,
  startAll,
} from '../../scripts/harness/processes/local-nodes.js';
import { type ExitStatus, NodeProcess } from '../../scripts/harness/processes/node-process.js';
import { NODE_PROGRAM } from '../../scripts/harness/processes/node-start.js';
import { freePorts } from '../../scripts/harness/processes/ports.js';
import { removeDir } from '../../scripts/harness/processes/remove-dir.js';
import { infoField, sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil, within } from '../../scripts/harness/processes/wait.js';
import { byMode } from '../run-mode.js';

/** Timeout for a node to start serving and connect to its peers. */
export const READY_MS = 120_000;
/** Timeout for a leaving node to hand off its partitions and exit. */
const LEAVE_MS = 240_000;
/** Timeout for a graceful shutdown. */
export const STOP_MS = 60_000;
export const CATCH_UP_MS = 300_000;
const SILENCE_MS = 300_000;
/** Long timeouts, because a node can stall for seconds when many processes share a core. */
export const TIMEOUTS = { 'request-timeout-ms': 10_000, 'peer-timeout-ms': PEER_TIMEOUT_MS_MAX };
export const LONG_TIMEOUTS = Object.entries(TIMEOUTS).flatMap(([name, ms]) => [`--${name}`, `${ms}`]);
/** `LONG_TIMEOUTS` as environment variables, for nodes started by another program. */
export const LONG_TIMEOUTS_ENV = Object.fromEntries(
  Object.entries(TIMEOUTS).map(([name, ms]) => [`CARTWHEEL_${name.toUpperCase().replaceAll('-', '_')}`, `${ms}`]),
);
/** Restores the default one-second failure detection. For tests that freeze a node, or assert that no node stalls. */
export const DEFAULT_PEER_TIMEOUT = ['--peer-timeout-ms', `${SILENT_MAX_MS}`];

/**
 * The nodes of the short run end before the optimising compiler pays off. The long run uses only the product's flags.
 */
const RUNTIME_FLAGS = byMode(['--no-opt'], []);

export interface ClusterOptions {
  /** Defaults to 3. */
  readonly nodeCount?: number;
  /** Arguments for every node, e.g. `['--durability', 'buffer']`. They override `LONG_TIMEOUTS`. */
  readonly args?: readonly string[];
  /** The zone of each node. */
  readonly zones?: readonly string[];
  /** Omits `LONG_TIMEOUTS`. */
  readonly hasDefaultTimeouts?: boolean;
  /** Per-node arguments, which override `args`. */
  readonly argsOf?: (index: number) => readonly string[];
  /** The program of another build, which the initial nodes run until `upgrade`. */
  readonly program?: string;
}

/** A running cluster whose nodes can be killed and restarted. `close` removes all its processes and files. */
export class TestCluster {
  readonly dir: string;
  readonly #args: readonly string[];
  readonly #nodes: NodeProcess[];
  readonly #seed: NodePorts;

  private constructor(dir: string, nodes: readonly NodeProcess[], seed: NodePorts, args: readonly string[]) {
    this.dir = dir;
    this.#nodes = [...nodes];
    this.#seed = seed;
    this.#args = args;
  }

  /** The current members, in the order in which they were added. */
  get nodes(): readonly NodeProcess[] {
    return this.#nodes;
  }

  /** Starts nodes on free ports and waits until each answers and sees all others. */
  static async start(options: ClusterOptions = {}): Promise<TestCluster> {
    const dir = temporaryDir();
    const ports = await portPairs(options.nodeCount ?? 3);
    const args = [...(options.hasDefaultTimeouts === true ? [] : LONG_TIMEOUTS), ...(options.args ?? [])];
    const argsOf = options.argsOf ?? (() => []);
    const { program = NODE_PROGRAM } = options;
    const nodes = localNodes(dir, ports, args, options.zones).map((node, index) =>
      withProgram(withArgs(node, argsOf(index)), program),
    );
    const [seed] = ports;
    assert(seed);
    const cluster = new TestCluster(dir, nodes, seed, args);
    try {
      await startAll(nodes, READY_MS);
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  node(index: number): NodeProcess {
    const node = this.nodes[index];
    assert(node, `a cluster of ${this.nodes.length} has no node ${index}`);
    return node;
  }

  get ports(): number[] {
    return this.nodes.map(({ port }) => port);
  }

  /** Restarts a killed or stopped node and waits until all nodes are connected. */
  async revive(index: number): Promise<void> {
    const others = this.nodes.length - 1;
    const node = this.node(index);
    void node.launch();
    await node.ready(others, READY_MS);
    await Promise.all(this.nodes.map((one) => one.ready(others, READY_MS)));
  }

  /**
   * Gracefully restarts a node with extra arguments, which override its earlier ones. Waits until all nodes are
   * connected.
   */
  async restart(index: number, args: readonly string[]): Promise<void> {
    const old = this.node(index);
    const end = await old.stop(STOP_MS, () => undefined);
    assert(end?.code === 0, `node ${old.port} did not shut down cleanly:\n${old.logTail()}`);
    this.#nodes[index] = withArgs(old, args);
    await this.revive(index);
  }

  /** Stops all nodes, and starts them with extra arguments. Does not wait for them. */
  async restartAll(args: readonly string[]): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop(STOP_MS, () => undefined)));
    for (const [index, node] of this.nodes.entries()) {
      this.#nodes[index] = withArgs(node, args);
      void this.node(index).launch();
    }
  }

  /**
   * Starts this build on the data directory of a node that was killed or stopped, and waits until all nodes are
   * connected.
   */
  async upgrade(index: number, args: readonly string[] = []): Promise<void> {
    this.#nodes[index] = withProgram(withArgs(this.node(index), args), NODE_PROGRAM);
    await this.revive(index);
  }

  /**
   * Gracefully stops all nodes and restarts them on new ports, with their old data directories and an updated `peers`
   * option.
   */
  async moveAll(): Promise<void> {
    const dirs = this.nodes.map(dirOf);
    await Promise.all(this.nodes.map((node) => node.stop(STOP_MS, () => undefined)));
    const ports = await portPairs(dirs.length);
    const moved = localNodes(this.dir, ports, this.#args);
    this.#nodes.splice(0, dirs.length, ...moved.map((node, k) => withArgs(node, ['--dir', dirs[k] ?? ''])));
    await startAll(this.nodes, READY_MS);
  }

  /** Kills a node and restarts it on new ports with its old data directory, without reconfiguring its peers. */
  async moveOne(index: number): Promise<void> {
    const old = this.node(index);
    await old.kill();
    const [ports] = await portPairs(1);
    assert(ports);
    this.#nodes[index] = localNode(this.dir, ports, [...this.#args, '--dir', dirOf(old)]);
    await this.revive(index);
  }

  /**
   * Silently drops all traffic between these nodes and the others for `ms`, or stops doing so if it is 0. Needs
   * `enable-debug-command`.
   */
  async dropTraffic(side: readonly NodeProcess[], ms: number): Promise<void> {
    const others = this.nodes.filter((node) => !side.includes(node));
    const ids = await Promise.all(others.map(({ port }) => sendCommand(port, 'CLUSTER', 'MYID')));
    await Promise.all(
      side.flatMap(({ port }) => ids.map((id) => sendCommand(port, 'DEBUG', 'PEER-DROP', `${id}`, 'both', `${ms}`))),
    );
  }

  /** Starts a node that joins with the first node as its seed, and waits until it responds. */
  async join(args: readonly string[] = []): Promise<NodeProcess> {
    const [ports] = await portPairs(1);
    assert(ports);
    return this.#add(joiningNode(this.dir, ports, [this.#seed], [...this.#args, ...args]));
  }

  /** Starts a node with the cluster's secret but no seeds, and waits until it responds. */
  async startAlone(): Promise<{ node: NodeProcess; peerPort: number }> {
    const [ports] = await portPairs(1);
    assert(ports);
    return { node: await this.#add(localNode(this.dir, ports, this.#args)), peerPort: ports.peerPort };
  }

  async #add(node: NodeProcess): Promise<NodeProcess> {
    this.#nodes.push(node);
    void node.launch();
    await node.ready(0, READY_MS);
    return node;
  }

  /** Sends `DYNAMO LEAVE`, waits for the process to exit, and removes it from `nodes`. Returns the exit status. */
  async leave(node: NodeProcess): Promise<ExitStatus> {
    const ended = node.ended();
    await sendCommand(node.port, 'DYNAMO', 'LEAVE');
    const end = await within(ended, LEAVE_MS);
    if (end === undefined) throw new Error(`node ${node.port} has not left within ${LEAVE_MS} ms:\n${node.logTail()}`);
    this.forget(node);
    return end;
  }

  /** Removes a node from `nodes`. Its process must have exited. */
  forget(node: NodeProcess): void {
    this.#nodes.splice(this.#nodes.indexOf(node), 1);
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    removeDir(this.dir);
  }
}

/** Waits until no node has pending hints, is catching up or is refilling. */
export function waitUntilCaughtUp(ports: readonly number[]): Promise<void> {
  return waitUntil('all nodes have caught up', CATCH_UP_MS, async () => {
    for (const port of ports) {
      for (const field of ['hints_pending', 'catching_up']) {
        const value = await infoField(port, 'healing', field);
        if (value !== '0') return `${field} is ${value} at port ${port}`;
      }
    }
    return true;
  });
}

export function dirOf({ start: { args } }: NodeProcess): string {
  return args[args.lastIndexOf('--dir') + 1] ?? '';
}

/** Returns an unstarted copy of a node with extra arguments. If an option is repeated, the last value wins. */
function withArgs({ start }: NodeProcess, args: readonly string[]): NodeProcess {
  return new NodeProcess({ ...start, args: [...start.args, ...args] });
}

function withProgram({ start }: NodeProcess, program: string): NodeProcess {
  return new NodeProcess({ ...start, program, runtimeFlags: RUNTIME_FLAGS });
}

/** Creates a temporary directory. The caller must remove it. */
export function temporaryDir(): string {
  return mkdtempSync(join(tmpdir(), 'cartwheel-test-'));
}

/** Chooses free ports for `count` nodes. */
export async function portPairs(count: number): Promise<NodePorts[]> {
  const ports = await freePorts(count * 2);
  return Array.from({ length: count }, (_, index) => {
    const [port, peerPort] = ports.slice(index * 2);
    assert(port !== undefined && peerPort !== undefined);
    return { port, peerPort };
  });
}

export interface ProgramResult {
  /** The exit code, or the name of the signal that killed the program. */
  readonly code: number | string;
  readonly output: string;
  readonly errorOutput: string;
}

/**
 * Runs a program to completion, and kills it if it prints nothing for five minutes. Its total time is not limited,
 * because that depends on how many tests share the machine.
 */
export function runProgram(program: string, args: readonly (string | number)[], input = ''): Promise<ProgramResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args.map(String));
    const silence = setTimeout(() => child.kill('SIGKILL'), SILENCE_MS).unref();
    for (const stream of [child.stdout, child.stderr]) stream.on('data', () => silence.refresh());
    child.on('close', () => clearTimeout(silence));
    const printed = { output: '', errorOutput: '' };
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      printed.output += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      printed.errorOutput += text;
    });
    child.on('error', reject);
    child.on('close', (code, signal) => resolve({ code: code ?? signal ?? 'lost', ...printed }));
    child.stdin.on('error', () => {
      // The program ended without reading all of its input.
    });
    child.stdin.end(input);
  });
}
