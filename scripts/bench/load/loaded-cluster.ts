/** Three nodes on this machine, one of which is killed and comes back, and a fourth that joins them. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { joiningNode, localNodes, type NodePorts, startAll } from '../../harness/processes/local-nodes.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { freePorts } from '../../harness/processes/ports.js';
import { DeadlineError, waitUntil } from '../../harness/processes/wait.js';
import { nodeStats } from '../background/node-stats.js';

const NODES = 3;
const READY_MS = 60_000;
const REPAIR_TIMEOUT_MS = 120_000;
const STOP_MS = 20_000;
const NODE_ARGS = ['--n', '3', '--r', '2', '--w', '2'];
/** A short anti-entropy period, so that the benchmark measures exchanges rather than the pauses between them. */
const EXCHANGE_ARGS = ['--exchange-period-ms', '1000'];
/** Fraction of another node's object count that counts as repaired. */
const EQUAL_SHARE = 0.999;

export class LoadedCluster {
  readonly #dir: string;
  readonly #ports: readonly NodePorts[];
  readonly #args: readonly string[];
  readonly #nodes: readonly NodeProcess[];
  #joined: NodeProcess | undefined;

  private constructor(dir: string, ports: readonly NodePorts[], durability: string) {
    this.#dir = dir;
    this.#ports = ports;
    this.#args = [...NODE_ARGS, '--durability', durability, ...EXCHANGE_ARGS];
    this.#nodes = localNodes(dir, ports.slice(0, NODES), this.#args);
  }

  /** Creates the nodes, with data under `dir`, without starting them. */
  static async make(dir: string, durability: string): Promise<LoadedCluster> {
    const ports = await freePorts((NODES + 1) * 2);
    const pairs = Array.from({ length: NODES + 1 }, (_, k) => ({
      port: ports[2 * k] ?? 0,
      peerPort: ports[2 * k + 1] ?? 0,
    }));
    return new LoadedCluster(dir, pairs, durability);
  }

  /** Client ports of the three original nodes. */
  get ports(): readonly number[] {
    return this.#nodes.map(({ port }) => port);
  }

  /** The running nodes. */
  get processes(): readonly NodeProcess[] {
    const all = this.#joined === undefined ? this.#nodes : [...this.#nodes, this.#joined];
    return all.filter(({ pid }) => pid !== undefined);
  }

  start(): Promise<void> {
    return startAll(this.#nodes, READY_MS);
  }

  /** Sends SIGKILL to the last node. */
  killOne(): void {
    this.#last.signal('SIGKILL');
  }

  /** Deletes the killed node's data directory. */
  async wipeKilled(): Promise<void> {
    await this.#last.kill();
    rmSync(join(this.#dir, String(this.#last.port)), { recursive: true, force: true });
  }

  restartKilled(): void {
    void this.#last.launch();
  }

  /**
   * Waits until the restarted node has about as many objects as the first node. A timeout is only logged, since the
   * measurements remain valid.
   */
  async waitForRepair(): Promise<void> {
    const [first = 0] = this.ports;
    try {
      await this.#last.ready(NODES - 1, READY_MS);
      await waitUntil('the node is repaired', REPAIR_TIMEOUT_MS, async () => {
        const [own = 0, others = 0] = await Promise.all([objectsOf(this.#last.port), objectsOf(first)]);
        return own >= others * EQUAL_SHARE || `${own} of ${others} objects`;
      });
    } catch (error) {
      if (!(error instanceof DeadlineError)) throw error;
      console.error(`… ${error.message}`);
    }
  }

  /** Starts a node that joins. */
  addOne(): void {
    const own = this.#ports[NODES];
    if (own === undefined) throw new Error('no port is left');
    this.#joined = joiningNode(this.#dir, own, this.#ports.slice(0, NODES), this.#args);
    void this.#joined.launch();
  }

  async stop(): Promise<void> {
    await Promise.all(this.processes.map((node) => node.stop(STOP_MS, () => undefined)));
  }

  get #last(): NodeProcess {
    const node = this.#nodes.at(-1);
    if (node === undefined) throw new Error('the cluster has no nodes');
    return node;
  }
}

async function objectsOf(port: number): Promise<number> {
  return (await nodeStats(port)).get('cached_objects') ?? 0;
}
