import { join } from 'node:path';
import { localNodes, startAll } from '../harness/processes/local-nodes.js';
import type { NodeProcess } from '../harness/processes/node-process.js';
import { freePorts } from '../harness/processes/ports.js';

const READY_MS = 120_000;
const STOP_MS = 60_000;
const ALL_ARGS = ['--maxmemory', '256mb', '--loglevel', 'warning'];

/** The data directory of the experiments and all nodes started so far, tracked for cleanup. */
export interface Testbed {
  readonly dir: string;
  readonly started: NodeProcess[];
}

/** Replication factor, read quorum and write quorum. */
export interface Quorum {
  readonly n: number;
  readonly r: number;
  readonly w: number;
}

export function quorumText({ n, r, w }: Quorum): string {
  return `(${n},${r},${w})`;
}

/** A local cluster on which one configuration of an experiment is measured. */
export class MeasuredCluster {
  readonly nodes: readonly NodeProcess[];

  private constructor(nodes: readonly NodeProcess[]) {
    this.nodes = nodes;
  }

  /**
   * @param name subdirectory of the testbed's directory
   * @param extraArgs additional options for every node, e.g. keyspaces
   */
  static async start(
    testbed: Testbed,
    name: string,
    count: number,
    { n, r, w }: Quorum,
    extraArgs: readonly string[] = [],
  ): Promise<MeasuredCluster> {
    const ports = await freePorts(count * 2);
    const pairs = ports.slice(0, count).map((port, index) => ({ port, peerPort: ports[count + index] ?? 0 }));
    const args = ['--n', `${n}`, '--r', `${r}`, '--w', `${w}`, ...ALL_ARGS, ...extraArgs];
    const nodes = localNodes(join(testbed.dir, name), pairs, args);
    testbed.started.push(...nodes);
    await startAll(nodes, READY_MS);
    return new MeasuredCluster(nodes);
  }

  get ports(): readonly number[] {
    return this.nodes.map(({ port }) => port);
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop(STOP_MS, () => undefined)));
  }
}
