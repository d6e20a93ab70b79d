import type { NodePorts } from '../../harness/processes/local-nodes.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { Clients } from './clients.js';
import { type ExitListener, Target } from './target.js';

/** The nodes of a chaos run, with a client for each. */
export class Fleet {
  readonly dir: string;
  readonly clients = new Clients([]);
  readonly #targets = new Map<number, Target>();
  readonly #nowMs: () => number;
  readonly #listener: ExitListener;

  /**
   * `dir` is the cluster's root directory. `nowMs` returns the time since the run began. `died` is called when a node
   * exits unexpectedly.
   */
  constructor(dir: string, nowMs: () => number, died: (text: string) => void, print: (line: string) => void) {
    this.dir = dir;
    this.#nowMs = nowMs;
    this.#listener = {
      died,
      left: (target) => {
        print(`${target.port}: has left`);
        this.remove(target);
      },
    };
  }

  /** All nodes, in the order they were added. */
  get targets(): readonly Target[] {
    return [...this.#targets.values()];
  }

  get nodes(): readonly NodeProcess[] {
    return this.targets.map(({ process }) => process);
  }

  /** The nodes that were not asked to leave. */
  get staying(): readonly Target[] {
    return this.targets.filter(({ isLeaving }) => !isLeaving);
  }

  /** The nodes that are not leaving and have no active fault. */
  get healthy(): readonly Target[] {
    return this.staying.filter(({ activeFault }) => activeFault === undefined);
  }

  at(port: number): Target | undefined {
    return this.#targets.get(port);
  }

  /** Starts a node without waiting for it to be ready. */
  add(process: NodeProcess, ports: NodePorts): Target {
    const target = new Target(process, ports, this.dir, this.#nowMs, this.#listener);
    this.#targets.set(target.port, target);
    this.clients.add(target.port);
    target.launch();
    return target;
  }

  /** Removes a node that has exited permanently. */
  remove(target: Target): void {
    this.#targets.delete(target.port);
    this.clients.remove(target.port);
  }

  async close(): Promise<void> {
    this.clients.close();
    await Promise.all(this.targets.map((target) => target.kill()));
  }
}
