/** A simulated cluster whose machines run the whole server. */
import assert from 'node:assert/strict';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Server } from '../../../server/commands/server.js';
import type { ClientSocket } from '../../../server/net/connection/connection.js';
import { isCaughtUp } from '../checkers/leaks.js';
import { SmallCluster } from '../fixtures/small-cluster.js';
import { STRICT_KEYS } from '../strict/strict.js';
import type { Machine } from '../world/machine.js';
import type { Prng } from '../world/prng.js';
import { type Configuration, machineOption } from './configuration.js';
import { InterruptibleProcess } from './interruptible-process.js';
import { simulatedServer } from './simulated-server.js';

const CLIENT_GRACE_MS = 2_000;
const UNTHROTTLED_RATE = 50_000;

/** A server process that accepts clients. */
export interface RunningServer {
  readonly machine: Machine;
  readonly process: InterruptibleProcess;
  readonly server: Server;
  accept(socket: ClientSocket): void;
  /** Completes the requests in flight and closes the connections. */
  close(): Promise<void>;
}

export class ServerCluster {
  readonly small: SmallCluster;
  /** Whether background work is held to the configured rate. Recovery is quicker without. */
  isThrottled = true;
  readonly #processes = new Map<Machine, InterruptibleProcess>();
  readonly #running = new Map<Machine, RunningServer>();
  /** The nodes of all processes, including those that have ended. */
  readonly #nodes: ClusterNode[] = [];

  /** `onServer` is called for each process, before it serves anything. */
  constructor(
    configuration: Configuration,
    random: Prng,
    print: ((line: string) => void) | undefined,
    private readonly onServer?: (server: Server) => void,
  ) {
    const { keyspace, cacheKeyspace = [], clockReadUs, backgroundRate, unreplicatedPrefixes = [] } = configuration;
    const unreplicated = unreplicatedPrefixes.map((prefix) => ({ ...keyspace, prefix, n: 1, r: 1, w: 1 }));
    const { strictPrefix } = configuration;
    const strict = strictPrefix === undefined ? [] : { ...STRICT_KEYS, prefix: strictPrefix };
    this.small = new SmallCluster({
      ...configuration,
      random,
      print,
      keyspaces: [keyspace, cacheKeyspace, unreplicated, strict].flat(),
      machineOption: (host) => machineOption(configuration, host),
      placementPatterns: ['group:*:'],
      tampering: {
        world: (machine, world) => {
          assert(machine.incarnation !== undefined);
          const process = new InterruptibleProcess(this.small.scheduler, machine.incarnation, world, clockReadUs);
          process.cpuUsPerByte = configuration.cpuUsPerByte ?? 0;
          process.hasExactClock = configuration.hasExactClocks === true;
          this.#processes.set(machine, process);
          return process.world;
        },
        node: (machine, node) => void this.#serve(machine, node),
      },
    });
    const rate = (): number => (this.isThrottled ? backgroundRate : UNTHROTTLED_RATE);
    const background = {
      targetMs: 0,
      get rateMin() {
        return rate();
      },
      get rateMax() {
        return rate();
      },
    };
    for (const machine of this.small.machines) machine.options = { ...machine.options, background };
  }

  /** Returns a new machine, which joins the cluster once it is started. */
  add(): Machine {
    const { cluster, machines } = this.small;
    const machine = cluster.add({ seeds: machines });
    const { advancedMs, background } = machines[0].options;
    machine.options = { ...machine.options, advancedMs, background };
    return machine;
  }

  /** Undefined while the machine accepts no clients. */
  serverOn(machine: Machine): RunningServer | undefined {
    return this.#running.get(machine);
  }

  /** Whether all nodes accept clients, reach each other, and have received the writes that they missed. */
  get isHealthy(): boolean {
    const { machines, cluster } = this.small;
    if (this.#running.size < machines.length || !cluster.isFullyConnected()) return false;
    return machines.every((machine) => isCaughtUp(machine) && machine.node?.hints.count === 0);
  }

  /** How often each write path and recovery path has run. */
  get paths(): Record<string, number> {
    const sums: Record<string, number> = {};
    for (const { paths } of this.#nodes) {
      for (const [name, count] of Object.entries(paths)) sums[name] = (sums[name] ?? 0) + count;
    }
    return sums;
  }

  /** Shuts the process down cleanly. */
  async stop(machine: Machine): Promise<void> {
    const server = this.#withdraw(machine);
    await server.close();
    await machine.drain();
    await new Promise<void>((stopped) => machine.stop(stopped));
  }

  /** Runs anti-entropy between all nodes, as if `exchange-period-ms` had passed. */
  async repair(): Promise<void> {
    const nodes = this.small.machines.flatMap(({ node }) => node ?? []);
    const exchanges = nodes.map(async (node) => {
      for (const peer of node.peers.values()) {
        if (peer.id > node.membership.self.id) await node.antiEntropy.compareAll(peer);
      }
    });
    await Promise.all(exchanges);
  }

  #withdraw(machine: Machine): RunningServer {
    const server = this.#running.get(machine);
    assert(server !== undefined, `${machine.host} is not running`);
    this.#running.delete(machine);
    return server;
  }

  async #serve(machine: Machine, node: ClusterNode): Promise<void> {
    const process = this.#processes.get(machine);
    assert(process !== undefined);
    this.#nodes.push(node);
    const { server, listener } = simulatedServer(process.world, node);
    this.onServer?.(server);
    await node.whenUsersSynced();
    const { incarnation } = process;
    if (!incarnation.alive) return;
    incarnation.onExit.push(() => this.#running.delete(machine));
    incarnation.shutDown = () => this.stop(machine);
    let isClosing = false;
    this.#running.set(machine, {
      machine,
      process,
      server,
      accept: (socket) => void (isClosing ? socket.destroy() : listener.adopt(socket)),
      async close() {
        isClosing = true;
        await listener.close(CLIENT_GRACE_MS);
        server.close();
      },
    });
  }
}
