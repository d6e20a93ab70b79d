/** Three nodes on this machine, and the events that they go through under load. */

import { Cluster, waitForField, whenReady } from '../../harness/processes/launcher.js';
import { joiningNode } from '../../harness/processes/local-nodes.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { onExit } from '../../harness/processes/on-exit.js';
import { freePorts } from '../../harness/processes/ports.js';

const NODES = 3;
/** Frequent polling would take CPU from the measured requests. */
const READY_POLL_MS = 250;
const STOP_MS = 20_000;
const STARVED_MS = { running: 20, stopped: 180 };

export class LoadedCluster {
  readonly #cluster: Cluster;
  readonly #joiner: NodeProcess;
  #starving: NodeJS.Timeout | undefined;

  private constructor(cluster: Cluster, joiner: NodeProcess) {
    this.#cluster = cluster;
    this.#joiner = joiner;
  }

  static async start(durability: string): Promise<LoadedCluster> {
    const args = ['--durability', durability];
    const cluster = await Cluster.start(NODES, args);
    for (const node of cluster.nodes) await whenReady(node);
    const [port, peerPort] = await freePorts(2);
    const joiner = joiningNode(cluster.dir, { port, peerPort }, cluster.listeners, args);
    onExit(() => joiner.signal('SIGKILL'));
    return new LoadedCluster(cluster, joiner);
  }

  /** Client ports of the three original nodes. */
  get ports(): readonly number[] {
    return this.#cluster.ports;
  }

  /** Stops and starts each node, as soon as the previous one is ready. */
  async restartEach(): Promise<void> {
    for (const node of this.#cluster.nodes) {
      await node.stop(STOP_MS, () => console.error(`… node ${node.port} did not stop, and is killed`));
      await launchUntilReady(node);
    }
  }

  killLast(): Promise<void> {
    return this.#last.kill();
  }

  /** Kills the last node and deletes its data directory. */
  wipeLast(): Promise<void> {
    return this.#cluster.wipe(this.#last);
  }

  /** Replaces the cluster with an empty one. */
  async recreate(): Promise<void> {
    await Promise.all([...this.#cluster.nodes, this.#joiner].map((node) => this.#cluster.wipe(node)));
    await Promise.all(this.#cluster.nodes.map(launchUntilReady));
  }

  /** Lets the last node run for only a tenth of the time, as a CPU quota does. */
  starveLast(): void {
    this.#last.signal('SIGSTOP');
    this.#starving = setTimeout(() => {
      this.#last.signal('SIGCONT');
      this.#starving = setTimeout(() => this.starveLast(), STARVED_MS.running);
    }, STARVED_MS.stopped);
  }

  /** Resolves once the last node no longer counts as slow. */
  relieveLast(): Promise<void> {
    clearTimeout(this.#starving);
    this.#last.signal('SIGCONT');
    return waitForField(this.#last, 'healing', 'slow', '0', READY_POLL_MS);
  }

  startLast(): Promise<void> {
    return launchUntilReady(this.#last);
  }

  /** Resolves once the new node has received its partitions. */
  async addOne(): Promise<void> {
    await launchUntilReady(this.#joiner);
    await waitForField(this.#joiner, 'membership', 'partitions_to_receive', '0', READY_POLL_MS);
  }

  async stop(): Promise<void> {
    await this.#joiner.kill();
    await this.#cluster.stop();
  }

  get #last(): NodeProcess {
    return this.#cluster.nodes[NODES - 1];
  }
}

function launchUntilReady(node: NodeProcess): Promise<void> {
  void node.launch();
  return whenReady(node, READY_POLL_MS);
}
