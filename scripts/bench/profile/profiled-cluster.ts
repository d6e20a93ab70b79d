/** A local cluster in which one node can be profiled. */
import { join } from 'node:path';
import { localNodes, startAll } from '../../harness/processes/local-nodes.js';
import { NodeProcess } from '../../harness/processes/node-process.js';
import { UNBUNDLED_PROGRAM } from '../../harness/processes/node-start.js';
import { freePorts } from '../../harness/processes/ports.js';
import type { Options } from './plan.js';
import { type Recorded, recorderFlags, startRecording, stopRecording } from './recording.js';
import { type ThreadTimes, threadTimes, timesBetween } from './threads.js';

const READY_MS = 120_000;
const STOP_MS = 60_000;

export class ProfiledCluster {
  readonly nodes: readonly NodeProcess[];
  readonly #profiled: NodeProcess;
  readonly #socketPath: string;

  private constructor(nodes: readonly NodeProcess[], profiled: NodeProcess, socketPath: string) {
    this.nodes = nodes;
    this.#profiled = profiled;
    this.#socketPath = socketPath;
  }

  /** Creates the nodes, with data under `dir`, without starting them. */
  static async make(dir: string, { nodes: count, nodeArgs, profiled: index }: Options): Promise<ProfiledCluster> {
    const ports = await freePorts(count * 2);
    const pairs = ports.slice(0, count).map((port, i) => ({ port, peerPort: ports[count + i] ?? 0 }));
    const nodes = localNodes(dir, pairs, nodeArgs);
    const socketPath = join(dir, 'recorder');
    const plain = nodes[index];
    if (plain === undefined) throw new Error(`there is no node ${index}`);
    const profiled = new NodeProcess({
      ...plain.start,
      program: UNBUNDLED_PROGRAM,
      runtimeFlags: recorderFlags(socketPath),
    });
    return new ProfiledCluster(nodes.with(index, profiled), profiled, socketPath);
  }

  /** The first node's client port, which receives the load. */
  get port(): number {
    return this.nodes[0]?.port ?? 0;
  }

  start(): Promise<void> {
    return startAll(this.nodes, READY_MS);
  }

  /** Profiles the node into `file` while `load` runs, and returns the CPU time used by each thread. */
  async record(what: Recorded, file: string, load: () => Promise<unknown>): Promise<ThreadTimes> {
    const { pid = 0 } = this.#profiled;
    await startRecording(this.#socketPath, what);
    const before = threadTimes(pid);
    await load();
    const after = threadTimes(pid);
    await stopRecording(this.#socketPath, what, file);
    return timesBetween(before, after);
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop(STOP_MS, () => undefined)));
  }

  kill(): void {
    for (const node of this.nodes) node.signal('SIGKILL');
  }
}
