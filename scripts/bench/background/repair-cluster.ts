import { Cluster } from '../../harness/processes/launcher.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { waitUntil } from '../../harness/processes/wait.js';
import { fill } from './fill.js';
import { nodeStats, sumOf } from './node-stats.js';

const NODES = 3;
const READY_MS = 60_000;
const STOP_MS = 20_000;
const NODE_ARGS = ['--n', '3', '--r', '2', '--w', '2', '--durability', 'log', '--maxmemory', '512mb'];
/** A short anti-entropy period, so that the benchmark measures exchanges rather than the pauses between them. */
const EXCHANGE_ARGS = ['--exchange-period-ms', '1000'];
/** Fraction of another node's object count that counts as repaired. Below 1 because clients keep writing. */
const EQUAL_SHARE = 0.999;

export const WORKS = ['hints', 'exchange'] as const;
type Work = (typeof WORKS)[number];

const WORK_FIELDS = ['background_keys_hints', 'background_keys_exchange', 'transfer_keys_received'];

/** A three-node cluster whose last node is stopped, restarted and repaired. */
export class RepairCluster {
  private constructor(
    readonly servers: Cluster,
    readonly work: Work,
    readonly keys: number,
  ) {}

  static async start(args: readonly string[], work: Work, keys: number): Promise<RepairCluster> {
    const servers = await Cluster.start(NODES, [...NODE_ARGS, ...(work === 'exchange' ? EXCHANGE_ARGS : []), ...args]);
    await fill(servers.ports, keys, 0);
    return new RepairCluster(servers, work, keys);
  }

  /** Ports of the nodes that stay up. */
  get clientPorts(): readonly number[] {
    return this.servers.ports.slice(0, -1);
  }

  /** The node that gets restarted. */
  get #lastNode(): NodeProcess {
    return this.servers.nodes[NODES - 1];
  }

  /** Stops the last node. With `needsRepair`, all its keys are made stale or deleted. */
  async stopLast(needsRepair: boolean): Promise<void> {
    await this.#lastNode.stop(STOP_MS, () => undefined);
    if (!needsRepair) return;
    if (this.work === 'hints') await fill(this.clientPorts, this.keys, 1);
    else await this.servers.wipe(this.#lastNode);
  }

  async restartLast(): Promise<void> {
    void this.#lastNode.launch();
    await this.#lastNode.ready(NODES - 1, READY_MS);
  }

  /** Returns the number of keys processed by background work across the cluster, and whether repair is complete. */
  async repairProgress(): Promise<{ readonly keys: number; readonly isDone: boolean }> {
    const stats = await Promise.all(this.servers.ports.map(nodeStats));
    const [first] = stats;
    const last = stats.at(-1);
    const isDone =
      this.work === 'hints'
        ? sumOf(stats, ['hints_pending']) === 0
        : (last?.get('cached_objects') ?? 0) >= (first?.get('cached_objects') ?? 0) * EQUAL_SHARE;
    return { keys: sumOf(stats, WORK_FIELDS), isDone };
  }

  /** Waits for repair to finish. Even a brief outage makes the node miss client writes. */
  waitForRepair(): Promise<void> {
    return waitUntil('the node is repaired', READY_MS, async () => (await this.repairProgress()).isDone || 'it is not');
  }
}
