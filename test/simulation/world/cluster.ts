/** A simulated cluster: the machines of one run and their network. Machines can join and leave during the run. */

import type { Membership } from '../../../cluster/membership/membership.js';
import { nodeIdOf } from '../../../cluster/membership/node-id.js';
import { StaticMembership } from '../../../cluster/membership/static-membership.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { NodeOptions } from '../../../cluster/options.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { NodeId, PlacementScheme } from '../../../cluster/ring/ring.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import type { SiteOptions } from '../../../cluster/sites/site-node.js';
import { FEATURE_VERSIONS, VERSION_MAX } from '../../../cluster/wire/versions.js';
import { keyFunctions } from '../../../server/commands/table.js';
import { commandSetOf } from '../../../server/datatypes/key-function.js';
import { Machine, type MachineDeps, PEER_PORT, type Tampering } from './machine.js';
import { Network, type NetworkProfile } from './network.js';
import type { Prng } from './prng.js';
import { addressNamed } from './row-name.js';
import type { Scheduler } from './scheduler.js';
import type { Trace } from './trace.js';

const PORT = 6379;
export const LINK_PORT = 7400;

/** Retention periods and clock error bounds. */
export interface Times {
  readonly tombstoneGraceMs: number;
  readonly hintWindowMs: number;
  readonly clockDriftMaxMs: number;
  readonly skewMsMax: number;
}

export interface ClusterOptions {
  /** Set if the cluster is one of several on a shared network. */
  readonly site?:
    | { readonly name: string; readonly network: Network; readonly link?: Partial<SiteOptions> | undefined }
    | undefined;
  readonly times: Times;
  /** Initial number of nodes. */
  readonly nodes: number;
  /** Machines are assigned to this many zones in turn. By default they have no zone. */
  readonly zones?: number | undefined;
  /** The `machine` option of the node at `host`, which is read at each start. Needs `isElastic`. */
  readonly machineOption?: ((host: string) => string | undefined) | undefined;
  /** If true, membership is gossiped and nodes can join. Otherwise it is a static list. */
  readonly isElastic: boolean;
  readonly partitionCount: number;
  readonly placementPatterns?: readonly string[] | undefined;
  readonly keyspaces: readonly KeyspaceRow[];
  readonly networkProfile: NetworkProfile;
  readonly diskMs: (random: Prng) => number;
  /** Upper bound of `diskMs`. */
  readonly diskMsMax: number;
  readonly exchangePeriodMs: number;
  readonly requestTimeoutMs: number;
  readonly clockEntriesMax: number;
  readonly memoryBytesMax: number;
  /** Enables eviction, which also makes nodes purge the remains of dead keys early. */
  readonly evicts?: boolean;
  readonly flushPeriodMs: number;
  /** Enables collection commands. Without them, element rows are treated as ordinary rows. */
  readonly hasCollections?: boolean;
  /** See `NodeOptions`. */
  readonly smallElementsMax?: number | undefined;
  readonly thresholds?: NodeOptions['thresholds'];
  readonly protocolVersionMax?: number | undefined;
  /** The placement with which the cluster is founded. By default that of the protocol version. */
  readonly scheme?: PlacementScheme | undefined;
  /** How long a former owner of a partition waits for the new ownership to reach all nodes before it retires. */
  readonly retireAfterMs: number;
}

/** How a new machine joins the running cluster. */
export interface JoinOptions {
  /** The nodes from which it fetches the membership log. */
  readonly seeds: readonly Machine[];
  /** The dead machine whose tokens it takes over. */
  readonly replaces?: Machine;
}

export class Cluster {
  readonly network: Network;
  readonly #options: ClusterOptions;
  readonly #random: Prng;
  readonly #deps: MachineDeps;
  readonly #founders: readonly { host: string; port: number; peerPort: number }[];
  readonly #list: StaticMembership;
  readonly #byId = new Map<NodeId, Machine>();
  #machines: readonly Machine[] = [];
  #count = 0;
  #lastExitUs = Number.NEGATIVE_INFINITY;

  constructor(
    options: ClusterOptions,
    scheduler: Scheduler,
    random: Prng,
    trace: Trace,
    tampering: Tampering,
    opened: (machine: Machine, node: ClusterNode) => void,
    onError: (reason: string) => void,
  ) {
    this.#options = options;
    this.network = options.site?.network ?? new Network(scheduler, random.fork(), options.networkProfile, trace);
    this.#random = random;
    const { network } = this;
    const left = (machine: Machine): void => this.setStatus(machine, 'out');
    this.#deps = { scheduler, network, trace, tampering, diskMs: options.diskMs, opened, left, onError };
    this.#founders = Array.from({ length: options.nodes }, (_, i) => this.#listedNode(this.#hostName(i + 1)));
    const [first] = this.#founders;
    if (first === undefined) throw new Error('a cluster needs a machine');
    this.#list = new StaticMembership(first, this.#founders, options.partitionCount, this.#scheme);
    for (const { host } of this.#founders) this.#make(host, this.#membershipOf(host, undefined));
  }

  /** All machines that are members, joining or leaving. */
  get machines(): readonly Machine[] {
    return this.#machines;
  }

  /** Simulated time at which a machine last left the cluster permanently. */
  get lastExitUs(): number {
    return this.#lastExitUs;
  }

  /** Adds a joining machine without starting it. */
  add(join: JoinOptions): Machine {
    const host = this.#hostName(this.#count + 1);
    const machine = this.#make(host, this.#membershipOf(host, join));
    machine.status = 'joining';
    return machine;
  }

  /** Changes the join options of a machine that has not joined yet. Takes effect at its next start. */
  setJoinOptions(machine: Machine, join: JoinOptions): void {
    machine.options = this.#nodeOptions(machine.host, this.#membershipOf(machine.host, join));
  }

  setStatus(machine: Machine, status: Machine['status']): void {
    machine.status = status;
    machine.statusSinceUs = this.#deps.scheduler.nowUs;
    if (status !== 'out') return;
    this.#machines = this.#machines.filter((each) => each !== machine);
    this.#lastExitUs = this.#deps.scheduler.nowUs;
    for (const other of this.#machines) this.#renewSeeds(other);
  }

  /** Records that the cluster has just learned of a machine's permanent loss and begins to re-replicate its data. */
  noteExitKnown(): void {
    this.#lastExitUs = this.#deps.scheduler.nowUs;
  }

  /**
   * Gives a node a new seed if all its seeds have left, as an operator would. Otherwise it could not rejoin after
   * losing its disk. A node that is already waiting for the old seeds is restarted.
   */
  #renewSeeds(machine: Machine): void {
    const { membership } = machine.options;
    if (!('seeds' in membership) || membership.seeds.length === 0) return;
    if (membership.seeds.some((seed) => this.#machines.some(({ host }) => host === seed.host))) return;
    const seed = this.#machines.find((other) => other !== machine && other.status === 'in');
    if (seed === undefined) return;
    const seeds = [{ host: seed.host, port: PEER_PORT }];
    machine.options = this.#nodeOptions(machine.host, { ...membership, seeds });
    machine.restartIfOpening();
  }

  /** Whether every node is running and can reach every other node. */
  isFullyConnected(): boolean {
    return this.machines.every((machine) => {
      const { node } = machine;
      return node?.membership.nodes().every(({ id }) => node.isReachable(id)) === true;
    });
  }

  /** Returns the first N machines of the key's preference list, as seen by the node on `by`. */
  primariesOf(key: string, n: number, by?: Machine): readonly Machine[] {
    const ids = this.membership(by).ring().preferenceList(this.partitionOf(key)).slice(0, n);
    return ids.flatMap((id) => this.machineOf(id) ?? []);
  }

  /** Returns the membership as seen by the node on `by`, or else by the first running member. */
  membership(by?: Machine): Membership {
    const open = by?.node ?? this.#machines.find(({ node, status }) => node !== undefined && status === 'in')?.node;
    return open?.membership ?? this.#list;
  }

  machineOf(id: NodeId): Machine | undefined {
    return this.#byId.get(id);
  }

  /** Returns the machine's in-memory record of a key, without reading its disk. */
  recordInMemory(machine: Machine, key: string): Buffer | null | undefined {
    return machine.node?.replica.peek(this.addressOf(key));
  }

  partitionOf(key: string): Partition {
    return this.addressOf(key).partition;
  }

  addressOf(key: string): Address {
    return addressNamed(key, this.#options.partitionCount, this.#options.placementPatterns);
  }

  zoneOf({ host }: Pick<Machine, 'host'>): string {
    const { zones } = this.#options;
    return zones === undefined ? '' : `zone-${Number.parseInt(host.slice(1), 10) % zones}`;
  }

  get #scheme(): PlacementScheme {
    const { protocolVersionMax = VERSION_MAX, scheme = 'neighbours' } = this.#options;
    return protocolVersionMax < FEATURE_VERSIONS.neighbours ? 'scattered' : scheme;
  }

  #hostName(number: number): string {
    const { site } = this.#options;
    return site === undefined ? `n${number}` : `n${number}.${site.name}`;
  }

  #listedNode(host: string) {
    return { host, port: PORT, peerPort: PEER_PORT, zone: this.zoneOf({ host }) };
  }

  #make(host: string, membership: NodeOptions['membership']): Machine {
    this.#count++;
    const machine = new Machine(host, this.#nodeOptions(host, membership), this.#random.fork(), this.#deps);
    this.#machines = [...this.#machines, machine];
    this.#byId.set(machine.id, machine);
    return machine;
  }

  #membershipOf(host: string, join: JoinOptions | undefined): NodeOptions['membership'] {
    const { partitionCount, machineOption } = this.#options;
    const self = this.#listedNode(host);
    if (!this.#options.isElastic) return new StaticMembership(self, this.#founders, partitionCount, this.#scheme);
    const { replaces, seeds = [] } = join ?? {};
    return {
      self: { id: nodeIdOf(host, PEER_PORT), ...self, weight: 1 },
      founders: join === undefined ? this.#list.members() : [],
      seeds: seeds.map((seed) => ({ host: seed.host, port: PEER_PORT })),
      replace: replaces?.id,
      partitionCount,
      scheme: this.#scheme,
      get machine() {
        return machineOption?.(host);
      },
    };
  }

  #nodeOptions(host: string, membership: NodeOptions['membership']): NodeOptions {
    const {
      keyspaces,
      times,
      exchangePeriodMs,
      requestTimeoutMs,
      clockEntriesMax,
      memoryBytesMax,
      evicts,
      flushPeriodMs,
      retireAfterMs,
      site,
      smallElementsMax,
      protocolVersionMax = VERSION_MAX,
    } = this.#options;
    return {
      membership,
      clusterName: 'simulated',
      secrets: () => ['simulated secret'],
      listen: { host, port: PEER_PORT },
      keyspaces,
      valueBytesMax: 2 ** 20,
      requestTimeoutMs,
      protocolVersionMax,
      thresholds: this.#options.thresholds,
      placementPatterns: this.#options.placementPatterns,
      clockDriftMaxMs: times.clockDriftMaxMs,
      clockEntriesMax,
      memoryBytesMax,
      evictionPolicy: evicts === true ? 'allkeys-random' : 'noeviction',
      flushPeriodMs,
      hintBytesMax: 2 ** 20,
      hintWindowMs: times.hintWindowMs,
      exchangePeriodMs,
      tombstoneGraceMs: times.tombstoneGraceMs,
      retireAfterMs,
      site: site && {
        name: site.name,
        address: { host, port: LINK_PORT },
        listen: { host, port: LINK_PORT },
        retainBytesMax: 2 ** 30,
        databaseCount: 16,
        isLinkedChannel: () => false,
        secrets: ['link secret'],
        logBytesMax: 2 ** 20,
        ...site.link,
      },
      background: { targetMs: 0, rateMin: 500, rateMax: 50_000 },
      ...(this.#options.hasCollections === true && { commands: commandSetOf(keyFunctions) }),
      ...(smallElementsMax !== undefined && { smallElementsMax }),
    };
  }
}
