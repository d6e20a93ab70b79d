/**
 * The nodes of one `start()`, and the faults that a test has asked for. Changes take effect in the order of their
 * calls.
 */
import { rmSync } from 'node:fs';
import { PEER_PORT_OFFSET } from '../../cluster/membership/parse-peer.js';
import type { NodeId } from '../../cluster/ring/ring.js';
import { ADVANCE_PHASES } from '../../cluster/services/time-advance.js';
import { AdvancedTime } from './advanced-time.js';
import { ChildNode } from './child-node.js';
import type { NodeAddress } from './messages.js';
import { findNodeProgram } from './node-program.js';
import { PORT_END, PortReservations } from './port-reservations.js';
import { planStart, type StartPlan } from './start-plan.js';

export class LocalCluster {
  addresses: readonly NodeAddress[] = [];
  readonly #ports = new PortReservations();
  readonly #nodeProgram = findNodeProgram();
  readonly #time: AdvancedTime;
  /** These four are indexed by node. */
  readonly #children: ChildNode[] = [];
  #argvs: readonly (readonly string[])[] = [];
  #ids: NodeId[] = [];
  #sides: readonly number[] = [];
  #lastChange: Promise<unknown> = Promise.resolve();
  /** The first failure of a process that has since been replaced. */
  #failure: Error | undefined;
  #stopping: Promise<void> | undefined;

  private constructor(private readonly plan: StartPlan) {
    this.#time = new AdvancedTime(plan);
  }

  static async start(options: unknown): Promise<LocalCluster> {
    const cluster = new LocalCluster(planStart(options));
    try {
      await cluster.#launch();
      return cluster;
    } catch (error) {
      await cluster.#end((child) => child.kill());
      // A part of the file must not be taken for the cluster's data later.
      for (const dir of cluster.plan.rdb?.storeDirs ?? []) rmSync(dir, { recursive: true, force: true });
      throw error;
    }
  }

  kill(index: number): Promise<void> {
    return this.#change(() => this.#children[index].kill());
  }

  restart(index: number): Promise<void> {
    return this.#change(async () => {
      await this.#children[index].stop();
      this.#checkNotStopped();
      this.#failure ??= this.#children[index].failure;
      this.#ids[index] = await this.#serve(this.#spawn(index), index);
      await this.#settle();
    });
  }

  /** Nodes with the same number in `sides` can reach each other. */
  partition(sides: readonly number[]): Promise<void> {
    return this.#change(async () => {
      this.#sides = sides;
      await this.#onRunning((child, index) => child.call('cutOff', this.#separatedFrom(index)));
      await this.#settle();
    });
  }

  /** A node that is down gets the new time when it restarts. */
  advanceTime(ms: unknown): Promise<void> {
    return this.#change(async () => {
      await this.#onSurviving((child) => child.call('checkOwned', this.#ids));
      await this.#time.add(ms, (totalMs, pendingPath) =>
        this.#onSurviving((child) => child.call('prepareAdvance', totalMs, pendingPath)),
      );
      for (const phase of ADVANCE_PHASES) await this.#onSurviving((child) => child.call('advance', phase));
    });
  }

  /** Does not wait for changes, which then reject. */
  stop(): Promise<void> {
    const { keepsData } = this.plan;
    this.#stopping ??= this.#end((child) => (keepsData ? child.stop() : child.kill())).then(() => {
      const failure = this.#failure ?? this.#children.find((child) => child.failure)?.failure;
      if (failure !== undefined) throw failure;
    });
    return this.#stopping;
  }

  async #launch(): Promise<void> {
    const argvs: string[][] = [];
    // Later arguments override earlier ones.
    for (const { argv, port } of this.plan.nodes) argvs.push([...(await this.#defaultPorts(port)), ...argv]);
    this.addresses = await Promise.all(argvs.map(async (argv, index) => this.#spawn(index).call('check', argv)));
    if (new Set(this.addresses.map(({ host, port }) => `${host} ${port}`)).size < argvs.length)
      throw new Error('the nodes need different ports, as in options: (index) => ({ port: 7001 + index })');
    const peers = `--peers=${this.addresses.map(({ peer }) => peer)}`;
    this.#argvs = argvs.length === 1 ? argvs : argvs.map((argv) => [...argv, peers]);
    this.#ids = await Promise.all(this.#children.map((child, index) => this.#serve(child, index)));
    const settle = () => Promise.all(this.#children.map((child) => child.call('settle', this.#ids, [])));
    await settle();
    if (this.plan.rdb !== undefined) await this.#children[0].call('load', this.plan.rdb.path).then(settle);
  }

  /** As on the command line, the peer port follows from a given `port`, unless that one is or may be taken. */
  async #defaultPorts(given: number | undefined): Promise<string[]> {
    const [port, peerPort] = await this.#ports.reserveFree(2);
    const usual = given === undefined ? undefined : given + PEER_PORT_OFFSET;
    const isFree = usual !== undefined && usual < PORT_END && (await this.#ports.reserveAll([usual]));
    return [`--port=${port}`, `--peer-port=${isFree ? usual : peerPort}`];
  }

  #serve(child: ChildNode, index: number): Promise<NodeId> {
    return child.call('serve', this.#argvs[index], this.#separatedFrom(index), this.#time.totalMs);
  }

  #spawn(index: number): ChildNode {
    this.#children[index] = new ChildNode(`node ${index}`, this.#nodeProgram);
    return this.#children[index];
  }

  #separatedFrom(index: number): NodeId[] {
    return this.#ids.filter((_, other) => this.#sides[other] !== this.#sides[index]);
  }

  #settle(): Promise<unknown> {
    const down = this.#ids.filter((_, index) => !this.#children[index].isRunning);
    return this.#onRunning((child, index) => {
      const absent = [...down, ...this.#separatedFrom(index)];
      const present = this.#ids.filter((id) => !absent.includes(id));
      return child.call('settle', present, absent);
    });
  }

  #onRunning(call: (child: ChildNode, index: number) => Promise<void>): Promise<unknown> {
    return Promise.all(this.#children.map((child, index) => child.isRunning && call(child, index)));
  }

  /** Like `#onRunning`, but ignores a node that ends meanwhile. */
  async #onSurviving(call: (child: ChildNode) => Promise<void>): Promise<void> {
    await this.#onRunning((child) =>
      call(child).catch((error: unknown) => {
        if (child.isRunning) throw error;
      }),
    );
    this.#checkNotStopped();
  }

  #change(run: () => Promise<void>): Promise<void> {
    const change = this.#lastChange.then(() => this.#checkNotStopped()).then(run);
    this.#lastChange = change.catch(() => undefined);
    return change;
  }

  #checkNotStopped(): void {
    if (this.#stopping !== undefined) throw new Error('the Cartwheel cluster has been stopped');
  }

  async #end(endNode: (child: ChildNode) => Promise<void>): Promise<void> {
    await Promise.all(this.#children.map(endNode));
    await this.#ports.release();
    if (!this.plan.keepsData) rmSync(this.plan.root, { recursive: true, force: true });
  }
}
