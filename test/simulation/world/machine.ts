/** A simulated machine. Its disk and clock persist across restarts of its node process. */

import assert from 'node:assert/strict';
import { readU64 } from '../../../cluster/bytes/words.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import { nodeIdOf } from '../../../cluster/membership/node-id.js';
import { ClusterNode } from '../../../cluster/node.js';
import type { NodeOptions } from '../../../cluster/options.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { World } from '../../../cluster/ports/world.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { STORAGE_KIND, storageKey } from '../../../cluster/storage/disk/layout.js';
import { type MemoryDisk, MemoryStore } from './memory-store.js';
import type { Network } from './network.js';
import type { Prng } from './prng.js';
import type { Process, Scheduler } from './scheduler.js';
import { SharedInterval } from './shared-interval.js';
import type { Trace } from './trace.js';

/** Wall clock time at the start of a run, without skew. It is in the year 2027. */
export const EPOCH_MS = 1_800_000_000_000;

export const PEER_PORT = 16379;

/** Delay before restarting a process whose node failed to open. */
const RESTART_US = 1_000_000;

const HEARTBEAT_ROW = storageKey(STORAGE_KIND.meta, 0, 0, 'alive').toString('latin1');

export interface OpenNode {
  readonly node: ClusterNode;
  readonly world: World;
}

/** A node's replica, sessions and transactions all expose its prefetcher, which therefore identifies the node. */
const NODES = new WeakMap<Keys['prefetcher'], OpenNode>();

/** Returns the node to which a replica, session or transaction belongs. */
export function openNodeOf({ prefetcher }: Pick<Keys, 'prefetcher'>): OpenNode {
  const found = NODES.get(prefetcher);
  assert(found !== undefined, 'the keys belong to no simulated node');
  return found;
}

/** Hooks that modify the world, store or node of a process. Mutation tests use them to inject bugs. */
export interface Tampering {
  /** Called before each process starts. */
  world?(machine: Machine, world: World): World;
  store?(machine: Machine, store: MemoryStore): MemoryStore;
  node?(machine: Machine, node: ClusterNode): void;
}

/** One process of a machine. */
export class Incarnation implements Process {
  alive = true;
  frozenUntilUs = 0;
  /** Undefined until the node has opened, and again once it begins to stop. */
  node: ClusterNode | undefined;
  hasOpened = false;
  store: MemoryStore | undefined;
  /** Called when the process has ended. */
  readonly onExit: (() => void)[] = [];
  /** Replaces `Machine.stop` for a node that has left the cluster, if the process runs more than the node. */
  shutDown: (() => Promise<void>) | undefined;
}

export interface MachineDeps {
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly trace: Trace;
  readonly tampering: Tampering;
  /** Returns the latency of one disk read or write. */
  readonly diskMs: (random: Prng) => number;
  /** Called when a node has opened, in time to instrument its replica before the first write. */
  readonly opened: (machine: Machine, node: ClusterNode) => void;
  /** Called when the node has left and its process has ended. */
  readonly left: (machine: Machine) => void;
  /** Called when the node's code fails in a way that no fault explains. */
  readonly onError: (reason: string) => void;
}

/** A machine's membership status. `in` is a full member. `out` means that it has left or is permanently dead. */
export type MemberStatus = 'joining' | 'in' | 'leaving' | 'out';

export class Machine {
  readonly host: string;
  readonly id: NodeId;
  status: MemberStatus = 'in';
  /** Simulated time of the last status change. */
  statusSinceUs = Number.NEGATIVE_INFINITY;
  /** How far the wall clock is ahead of true time. */
  skewMs = 0;
  /** Multiplier for disk latency. */
  diskFactor = 1;
  incarnation: Incarnation | undefined;
  readonly #deps: MachineDeps;
  #options: NodeOptions;
  readonly #random: Prng;
  #disk: MemoryDisk | undefined;
  #isDiskLow = false;

  constructor(host: string, options: NodeOptions, random: Prng, deps: MachineDeps) {
    this.host = host;
    this.id = nodeIdOf(host, PEER_PORT);
    this.#options = options;
    this.#random = random;
    this.#deps = deps;
  }

  get options(): NodeOptions {
    return this.#options;
  }

  /** Takes effect at the next start. */
  set options(options: NodeOptions) {
    this.#options = options;
  }

  /** The node, while it is open. */
  get node(): ClusterNode | undefined {
    return this.incarnation?.node;
  }

  /** Whether the disk is nearly full. */
  set isDiskLow(isLow: boolean) {
    this.#isDiskLow = isLow;
    if (this.incarnation?.store !== undefined) this.incarnation.store.diskSpace.isLow = isLow;
  }

  get disk(): MemoryDisk | undefined {
    return this.incarnation?.store?.disk ?? this.#disk;
  }

  /** Starts a process, unless one is running or the machine has left the cluster. */
  start(): void {
    if (this.incarnation !== undefined || this.status === 'out') return;
    const { scheduler, tampering, trace, diskMs, network } = this.#deps;
    const incarnation = new Incarnation();
    this.incarnation = incarnation;
    network.poweredOn(this.host);
    const random = this.#random.fork();
    const diskRandom = this.#random.fork();
    const timers = timersOf(scheduler, incarnation);
    const disk = this.#disk;
    const fresh = new MemoryStore(timers, {
      latencyMs: () => diskMs(diskRandom) * this.diskFactor,
      ...(disk && { disk }),
    });
    const store = tampering.store?.(this, fresh) ?? fresh;
    store.diskSpace.isLow = this.#isDiskLow;
    incarnation.store = store;
    const world: World = {
      clock: {
        nowMs: () => this.nowMs,
        monotonicUs: () => scheduler.nowUs,
      },
      timers,
      random: { bytes: (count) => random.bytes(count), below: (bound) => random.below(bound) },
      transport: network.transportOf(this.host, incarnation),
      latencies: { recorder: () => ({ record: () => undefined }) },
      log: trace.log(this.host),
    };
    trace.line(this.host, 'starts');
    const tampered = tampering.world?.(this, world) ?? world;
    ClusterNode.open(tampered, store, this.#options).then(
      (node) => this.#opened(incarnation, node, tampered),
      (error: unknown) => {
        if (incarnation.alive) this.#openFailed(incarnation, error);
      },
    );
  }

  /** Ends the process immediately. `process` simulates kill -9, and `power` a power loss. */
  crash(lost: 'process' | 'power'): void {
    const { incarnation } = this;
    if (incarnation === undefined) return;
    this.#deps.trace.line(this.host, lost === 'power' ? 'loses power' : 'is killed');
    incarnation.alive = false;
    this.#disk = incarnation.store?.crash(lost);
    if (lost === 'power') this.#deps.network.powerLost(incarnation);
    else this.#deps.network.processDied(incarnation);
    this.incarnation = undefined;
    for (const notify of incarnation.onExit) notify();
  }

  /**
   * Returns the time of the last heartbeat that the node wrote to disk, by its own clock, or undefined if there is
   * none. `synced` reads what would survive a power loss. Heartbeats are not fsynced, so on an idle node the synced one
   * may be much older.
   */
  lastHeartbeatMs(level: 'rows' | 'synced' = 'rows'): number | undefined {
    const row = this.disk?.[level].get(HEARTBEAT_ROW);
    return row === undefined ? undefined : readU64(row, 0);
  }

  /** The machine's wall clock, including skew. */
  get nowMs(): number {
    return EPOCH_MS + Math.floor(this.#deps.scheduler.nowUs / 1000) + this.skewMs;
  }

  snapshotDisk(): MemoryDisk {
    const rows = this.disk?.rows ?? [];
    return { rows: new Map(rows), unsynced: [], synced: new Map(rows) };
  }

  /** Replaces the disk of a stopped machine. Pass undefined for an empty disk. */
  replaceDisk(disk: MemoryDisk | undefined): void {
    if (this.incarnation !== undefined) throw new Error('cannot replace the disk of a running machine');
    this.#deps.trace.line(this.host, disk === undefined ? 'has its disk emptied' : 'gets an older copy of its disk');
    this.#disk = disk;
  }

  /** Lets the node hand over its keys, as a server does before it stops. */
  drain(): Promise<void> {
    const { incarnation } = this;
    return new Promise((resolve) => {
      this.#deps.scheduler.after(0, incarnation, () => resolve(incarnation?.node?.drain()));
    });
  }

  /** Shuts the node down cleanly, then calls `done`. */
  stop(done: () => void): void {
    const { incarnation } = this;
    const node = incarnation?.node;
    if (incarnation === undefined || node === undefined) {
      done();
      return;
    }
    this.#deps.trace.line(this.host, 'is asked to stop');
    incarnation.node = undefined;
    this.#deps.scheduler.after(0, incarnation, () => this.#close(incarnation, node, done));
  }

  /**
   * Restarts the process with the current options if its node has not opened yet, for example because it is waiting for
   * a seed.
   */
  restartIfOpening(): void {
    if (this.incarnation?.hasOpened !== false) return;
    this.crash('process');
    this.start();
  }

  /** Stalls the process, like SIGSTOP or a long GC pause. Never shortens a stall in progress. */
  freeze(durationUs: number): void {
    if (this.incarnation === undefined) return;
    this.#deps.trace.line(this.host, `freezes for ${durationUs} µs`);
    this.incarnation.frozenUntilUs = Math.max(this.incarnation.frozenUntilUs, this.#deps.scheduler.nowUs + durationUs);
  }

  /** Ends a freeze early. */
  thaw(): void {
    if (this.incarnation === undefined) return;
    this.incarnation.frozenUntilUs = 0;
    this.#deps.scheduler.thaw(this.incarnation);
  }

  #close(incarnation: Incarnation, node: ClusterNode, done: () => void): void {
    const closed = node.close().then(() => incarnation.store?.close());
    closed.then(
      () => {
        if (!incarnation.alive) return;
        this.#deps.trace.line(this.host, 'has stopped');
        this.#ended(incarnation);
        done();
      },
      (error: unknown) => {
        if (incarnation.alive) this.#deps.onError(`${this.host} could not stop: ${String(error)}`);
      },
    );
  }

  /**
   * Two failures to open are expected: a node that has left may refuse to start, and a joiner's seed may not have the
   * data it needs yet, in which case the joiner retries.
   */
  #openFailed(incarnation: Incarnation, error: unknown): void {
    const { membership } = this.#options;
    const joins = 'seeds' in membership && membership.seeds.length > 0;
    if (this.status !== 'leaving' && !joins) {
      this.#deps.onError(`${this.host} could not open: ${String(error)}`);
      return;
    }
    this.#deps.trace.line(this.host, `could not open: ${String(error)}`);
    this.#ended(incarnation);
    if (this.status === 'leaving') this.#deps.left(this);
    else this.#deps.scheduler.after(RESTART_US, undefined, () => this.start());
  }

  #ended(incarnation: Incarnation): void {
    incarnation.alive = false;
    this.#disk = incarnation.store?.disk;
    this.#deps.network.processDied(incarnation);
    this.incarnation = undefined;
    for (const notify of incarnation.onExit) notify();
  }

  #opened(incarnation: Incarnation, node: ClusterNode, world: World): void {
    node.replica.lifecycle.start();
    NODES.set(node.replica.prefetcher, { node, world });
    if (!incarnation.alive) return;
    incarnation.node = node;
    incarnation.hasOpened = true;
    node.rebalancer?.onGone(() => {
      if (incarnation.node !== node) return;
      const left = (): void => this.#deps.left(this);
      if (incarnation.shutDown === undefined) this.stop(left);
      else void incarnation.shutDown().then(left);
    });
    this.#deps.opened(this, node);
    this.#deps.tampering.node?.(this, node);
    this.#deps.trace.line(this.host, 'is open');
  }
}

function timersOf(scheduler: Scheduler, incarnation: Incarnation): Timers {
  /** The most recently created interval for each period. */
  const intervals = new Map<number, SharedInterval>();
  let tickCallbacks: (() => void)[] = [];
  let spare: (() => void)[] = [];
  const runTick = (): void => {
    const callbacks = tickCallbacks;
    tickCallbacks = spare;
    for (const callback of callbacks) callback();
    callbacks.length = 0;
    spare = callbacks;
  };
  return {
    after(delayMs, callback) {
      return scheduler.after(delayMs * 1000, incarnation, callback);
    },
    every(periodMs, callback) {
      // Timers started at the same instant share one event, because a node has such a timer for every peer.
      let interval = intervals.get(periodMs);
      if (interval === undefined || interval.sinceUs !== scheduler.nowUs) {
        interval = new SharedInterval(scheduler, incarnation, periodMs);
        intervals.set(periodMs, interval);
      }
      return interval.add(callback);
    },
    endOfTick(callback) {
      if (tickCallbacks.push(callback) === 1) scheduler.atEndOfInstant(incarnation, runTick);
    },
  };
}
