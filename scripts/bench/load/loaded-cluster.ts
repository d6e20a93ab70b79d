/** Three nodes on this machine, and the events that they go through under load. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { joiningNode, localNodes, type NodePorts } from '../../harness/processes/local-nodes.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { freePorts } from '../../harness/processes/ports.js';
import { infoField } from '../../harness/processes/send-command.js';
import { waitUntil } from '../../harness/processes/wait.js';

const NODES = 3;
const READY_MS = 600_000;
/** Frequent polling would take CPU from the measured requests. */
const READY_POLL_MS = 250;
const STOP_MS = 20_000;
const STARVED_MS = { running: 20, stopped: 180 };

export class LoadedCluster {
  readonly #nodes: readonly NodeProcess[];
  readonly #joiner: NodeProcess;
  #starving: NodeJS.Timeout | undefined;

  private constructor(
    private readonly dir: string,
    ports: readonly NodePorts[],
    args: readonly string[],
  ) {
    const founders = ports.slice(0, NODES);
    this.#nodes = localNodes(dir, founders, args);
    this.#joiner = joiningNode(dir, ports[NODES], founders, args);
  }

  /** Creates the nodes, with data under `dir`, without starting them. */
  static async make(dir: string, durability: string): Promise<LoadedCluster> {
    const ports = await freePorts((NODES + 1) * 2);
    const pairs = Array.from({ length: NODES + 1 }, (_, k) => ({ port: ports[2 * k], peerPort: ports[2 * k + 1] }));
    return new LoadedCluster(dir, pairs, ['--durability', durability]);
  }

  /** Client ports of the three original nodes. */
  get ports(): readonly number[] {
    return this.#nodes.map(({ port }) => port);
  }

  async start(): Promise<void> {
    await Promise.all(this.#nodes.map(launchUntilReady));
  }

  /** Stops and starts each node, as soon as the previous one is ready. */
  async restartEach(): Promise<void> {
    for (const node of this.#nodes) {
      await node.stop(STOP_MS, () => console.error(`… node ${node.port} did not stop, and is killed`));
      await launchUntilReady(node);
    }
  }

  killLast(): Promise<void> {
    return this.#last.kill();
  }

  /** Kills the last node and deletes its data directory. */
  wipeLast(): Promise<void> {
    return this.#wipe(this.#last);
  }

  /** Replaces the cluster with an empty one. */
  async recreate(): Promise<void> {
    await Promise.all([...this.#nodes, this.#joiner].map((node) => this.#wipe(node)));
    await this.start();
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
    return waitForField(this.#last, 'healing', 'slow', '0');
  }

  startLast(): Promise<void> {
    return launchUntilReady(this.#last);
  }

  /** Resolves once the new node has received its partitions. */
  async addOne(): Promise<void> {
    await launchUntilReady(this.#joiner);
    await waitForField(this.#joiner, 'membership', 'partitions_to_receive', '0');
  }

  kill(): void {
    clearTimeout(this.#starving);
    for (const node of [...this.#nodes, this.#joiner]) node.signal('SIGKILL');
  }

  async #wipe(node: NodeProcess): Promise<void> {
    await node.kill();
    rmSync(join(this.dir, String(node.port)), { recursive: true, force: true });
  }

  get #last(): NodeProcess {
    return this.#nodes[NODES - 1];
  }
}

function launchUntilReady(node: NodeProcess): Promise<void> {
  void node.launch();
  return waitForField(node, 'health', 'readiness', 'ready');
}

async function waitForField(node: NodeProcess, section: string, name: string, value: string): Promise<void> {
  const isReached = async (): Promise<true | string> =>
    node.pid === undefined || (await infoField(node.port, section, name)) === value || 'not yet';
  await waitUntil(`node ${node.port} has ${name}:${value}`, READY_MS, isReached, READY_POLL_MS);
  if (node.pid === undefined) throw new Error(`node ${node.port} has ended:\n${node.logTail()}`);
}
