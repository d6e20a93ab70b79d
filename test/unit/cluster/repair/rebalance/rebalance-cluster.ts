/** An in-process cluster for rebalancing tests. Membership and ownership changes reach all nodes instantly. */
import assert from 'node:assert/strict';
import type { Throttle } from '../../../../../cluster/background/throttle.js';
import type { Member } from '../../../../../cluster/membership/membership.js';
import { type KeyspaceRow, Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import type { Placement } from '../../../../../cluster/placement/placement.js';
import { VERIFY_DELAY_DIVISOR } from '../../../../../cluster/repair/rebalance/limits.js';
import { groupIdOf } from '../../../../../cluster/repair/rebalance/transfer-rows.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { type Partition, partitionOf, slotOf } from '../../../../../cluster/ring/slots.js';
import { STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { writeRows } from '../../../../../cluster/storage/disk/store-calls.js';
import { FSYNC, STORED } from '../../../../../cluster/storage/replica/replica.js';
import type { MemoryDisk } from '../../../../simulation/world/memory-store.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';
import { foreignObject, visibleValue } from '../../storage/replica/opened-replica.js';
import { LinkedPeer } from './linked-peer.js';
import { OpenThrottle, RETIRE_AFTER_MS, RebalanceMachine } from './rebalance-machine.js';
import { SharedMembership, SharedView } from './shared-view.js';

const KEYSPACE: KeyspaceRow = {
  prefix: '',
  n: 3,
  r: 2,
  w: 2,
  sloppy: true,
  reconcile: 'newest',
  durability: 'log',
};

export interface ClusterOptions {
  readonly partitionCount?: number;
  readonly keyspaces?: readonly Partial<KeyspaceRow>[];
  /** Number of initial members. Each holds the partitions that the ring assigns to it. */
  readonly founders?: number;
  /** Creates each node's throttle. By default, background work is not throttled. */
  readonly throttle?: (world: ManualWorld, name: string) => Throttle;
}

export class RebalanceCluster {
  readonly world = new ManualWorld();
  readonly keyspaces: Keyspaces;
  readonly truth: SharedMembership;
  /** Running nodes, by name. */
  readonly machines = new Map<string, RebalanceMachine>();
  /** The last acknowledged value of each key. */
  readonly acknowledged = new Map<string, string>();
  /**
   * The replicas that missed each key's last write. 'stray' marks a write that no primary need have until it is handed
   * off.
   */
  readonly #missed = new Map<string, ReadonlySet<NodeId> | 'stray'>();
  readonly #disks = new Map<string, MemoryDisk>();
  readonly #views = new Map<string, SharedView>();
  #counter = 0;

  readonly #throttle: ClusterOptions['throttle'];

  private constructor({ partitionCount = 8, keyspaces = [{}], throttle }: ClusterOptions) {
    this.#throttle = throttle;
    this.truth = new SharedMembership(this.world, partitionCount);
    this.keyspaces = new Keyspaces(keyspaces.map((row) => ({ ...KEYSPACE, ...row })));
  }

  static async open(options: ClusterOptions = {}): Promise<RebalanceCluster> {
    const cluster = new RebalanceCluster(options);
    const names = Array.from({ length: options.founders ?? 3 }, (_, i) => `n${i}`);
    cluster.truth.change(names.map(memberNamed), []);
    for (const name of names) {
      const held = new Set<number>();
      const { id } = memberNamed(name);
      for (let partition = 0; partition < cluster.truth.partitionCount; partition++) {
        for (const n of cluster.keyspaces.ns) {
          const wanted = cluster.truth.ring?.preferenceList(partition as Partition).slice(0, n);
          if (wanted?.includes(id)) held.add(groupIdOf({ partition: partition as Partition, n }));
        }
      }
      cluster.truth.ownership.set(id, held);
    }
    for (const self of cluster.truth.members) cluster.#views.set(self.host, new SharedView(self, cluster.truth));
    for (const name of names) await cluster.start(name);
    return cluster;
  }

  node(name: string): RebalanceMachine {
    const machine = this.machines.get(name);
    assert(machine !== undefined, `${name} is not running`);
    return machine;
  }

  throttleOf(name: string): Throttle {
    return this.#throttle?.(this.world, name) ?? new OpenThrottle();
  }

  /** Starts a node, from its previous disk if it has one. */
  async start(name: string): Promise<RebalanceMachine> {
    const view =
      this.#views.get(name) ??
      new SharedView(this.truth.members.find((m) => m.host === name) ?? memberNamed(name), this.truth);
    this.#views.set(name, view);
    const machine = await RebalanceMachine.open(this, view, this.#disks.get(name));
    for (const { id, host } of [...this.#views.values()].map(({ self }) => self)) {
      if (host !== name) machine.peers.put(new LinkedPeer(machine, id, this.machines.get(host)));
    }
    for (const other of this.machines.values()) other.peers.put(new LinkedPeer(other, machine.id, machine));
    const mark = { key: storageKey(STORAGE_KIND.membership, 0, 0, 'own'), value: Buffer.of(1) };
    view.sync = () => writeRows(machine.store, [mark], true);
    this.machines.set(name, machine);
    this.truth.notify();
    await this.world.timers.until(machine.replica.whenWarm());
    machine.start();
    return machine;
  }

  /** Starts a new node and adds it to the ring. */
  async join(name: string): Promise<RebalanceMachine> {
    const machine = await this.start(name);
    this.truth.change([...this.truth.members, machine.view.self], this.truth.leaving);
    return machine;
  }

  /** Simulates a process crash or a power loss. */
  crash(name: string, lost: 'process' | 'power' = 'process'): void {
    const machine = this.node(name);
    this.#disks.set(name, machine.store.crash(lost));
    this.machines.delete(name);
    if (machine.throttle instanceof OpenThrottle) machine.throttle.stopped = true;
    void machine.rebalancer.stop();
    void machine.hints.stop();
    void machine.sweep.stop();
    for (const other of this.machines.values()) other.peers.link(machine.id)?.setUp(false);
    machine.peers.allDown();
  }

  /** Sets the link between two nodes up or down in both directions. */
  link(a: string, b: string, up: boolean): void {
    this.node(a).peers.link(this.node(b).id)?.setUp(up);
    this.node(b).peers.link(this.node(a).id)?.setUp(up);
  }

  async put(key: string, value: string): Promise<void> {
    await this.world.timers.until(this.#put(key, value, []));
  }

  /** Whether enough of the key's primaries are running for a write quorum. */
  canPut(key: string): boolean {
    const { w } = this.keyspaces.of(key);
    const placement = this.#placementOf(key);
    const running = new Set([...this.machines.values()].map(({ id }) => id));
    const up = placement.targets.slice(0, placement.n).filter(({ id }) => running.has(id));
    return up.length >= Math.min(w, placement.n);
  }

  /** Writes to all replicas except the named nodes. */
  async putExcept(key: string, value: string, ...names: readonly string[]): Promise<void> {
    await this.world.timers.until(this.#put(key, value, names));
  }

  /** Writes `value` to `key 0`, `key 1` and so on. */
  async fill(keys: number, value: string, prefix = ''): Promise<void> {
    const puts = Array.from({ length: keys }, (_, i) => this.#put(`${prefix}key ${i}`, value, []));
    await this.world.timers.until(Promise.all(puts));
  }

  /** Writes to every running target, as a coordinator does, and waits for all of them. */
  async #put(key: string, value: string, missing: readonly string[]): Promise<void> {
    const partition = this.partitionOf(key);
    const { w } = this.keyspaces.of(key);
    const placement = this.#placementOf(key);
    const object = this.#object(value);
    const running = [...this.machines.values()];
    const written = placement.targets
      .slice(0, placement.written)
      .flatMap(({ id }) => running.filter((machine) => machine.id === id && !missing.includes(machine.view.self.host)));
    assert(written.length >= Math.min(w, placement.n), `too few nodes for ${key}`);
    const took = new Set(written.map(({ id }) => id));
    const { targets, n, receivers, written: count } = placement;
    // Receivers are left out, because their final verification finds missed writes. Existing holders can become
    // primaries again without one.
    const holders = [...targets.slice(0, n), ...targets.slice(n + receivers, count)].map(({ id }) => id);
    this.#missed.set(key, new Set(holders.filter((id) => !took.has(id))));
    await Promise.all(
      written.map(
        ({ replica }) =>
          new Promise<void>((resolve) => {
            const waiter = { stored: () => resolve() };
            if (replica.merge(addressAt(partition, 0, key), object, FSYNC, waiter) === STORED) resolve();
          }),
      ),
    );
    this.acknowledged.set(key, value);
  }

  /** Writes to one node only, like a coordinator with an outdated ring. */
  async putAt(key: string, value: string, name: string): Promise<void> {
    const object = this.#object(value);
    const done = new Promise<void>((resolve) => {
      const waiter = { stored: () => resolve() };
      if (this.node(name).replica.merge(addressAt(this.partitionOf(key), 0, key), object, FSYNC, waiter) === STORED)
        resolve();
    });
    this.#missed.set(key, 'stray');
    await this.world.timers.until(done);
    this.acknowledged.set(key, value);
  }

  /** Whether the ring is old enough for nodes to assume that every coordinator knows it. */
  isRingOld(): boolean {
    return this.world.clock.monotonicUs() - this.truth.ringUs >= (RETIRE_AFTER_MS * 1000) / VERIFY_DELAY_DIVISOR;
  }

  /** Names of the nodes that have yet to receive the key's partition. */
  receiversOf(key: string): string[] {
    const placement = this.#placementOf(key);
    const ids = placement.targets.slice(placement.n, placement.n + placement.receivers).map(({ id }) => id);
    return [...this.machines].filter(([, { id }]) => ids.includes(id)).map(([name]) => name);
  }

  /** Returns a running member that is not a write target of the key. */
  nonReplicaOf(key: string): string | undefined {
    const { targets, written } = this.#placementOf(key);
    const ids = targets.slice(0, written).map(({ id }) => id);
    return [...this.machines].find(([, { id, view }]) => !ids.includes(id) && view.state() === 'member')?.[0];
  }

  #placementOf(key: string): Placement {
    const [any] = this.machines.values();
    assert(any !== undefined);
    return any.routes.placement(this.partitionOf(key), this.keyspaces.of(key).n);
  }

  memberOf(name: string): Member {
    const view = this.#views.get(name);
    assert(view !== undefined);
    return view.self;
  }

  #object(value: string): Buffer {
    return foreignObject('ff00000000000001', this.world.clock.nowMs() * 1000 + ++this.#counter, value);
  }

  partitionOf(key: string): Partition {
    return partitionOf(slotOf(Buffer.from(key, 'latin1')), this.truth.partitionCount);
  }

  advance(ms: number): Promise<void> {
    return this.world.timers.advance(ms);
  }

  /** Advances time until rebalancing has finished. */
  async settle(limitMs = 240_000): Promise<void> {
    for (let elapsedMs = 0; elapsedMs < limitMs; elapsedMs += 1_000) {
      await this.advance(1_000);
      if (this.#isSettled()) return;
    }
    const stats = [...this.machines].map(([name, { rebalancer }]) => `${name} ${JSON.stringify(rebalancer.stats())}`);
    throw new Error(`rebalancing did not finish: ${stats.join(', ')}`);
  }

  /** Runs anti-entropy on every node. */
  async exchangeAll(): Promise<void> {
    for (const { antiEntropy } of this.machines.values()) await this.world.timers.until(antiEntropy.exchangeNow());
  }

  /** Names of the key's primaries according to the ring. */
  wanted(key: string): string[] {
    const { ring } = this.truth;
    const ids = ring?.preferenceList(this.partitionOf(key)).slice(0, this.keyspaces.of(key).n) ?? [];
    return ids.map((id) => this.truth.members.find((member) => member.id === id)?.host ?? id).sort();
  }

  /** Describes each key whose last acknowledged value is not on exactly its primaries. */
  async misplaced(): Promise<string[]> {
    const held = new Map<string, Map<string, string | undefined>>();
    for (const [name, machine] of this.machines) held.set(name, await machine.rows());
    const wrong: string[] = [];
    for (const [key, value] of this.acknowledged) {
      const having = [...held].filter(([, rows]) => rows.has(key)).map(([name]) => name);
      const current = [...held].filter(([, rows]) => rows.get(key) === value).map(([name]) => name);
      const wanted = this.wanted(key).join();
      if (having.sort().join() !== wanted || current.sort().join() !== wanted) {
        wrong.push(`${key}=${value}: wanted at ${wanted}, held at ${having}, current at ${current}`);
      }
    }
    return wrong;
  }

  /** Stops the nodes that have announced their departure. */
  stopDeparted(): void {
    for (const [name, { isGone, view }] of this.machines) if (isGone && view.state() === 'gone') this.crash(name);
  }

  /** Describes each running primary that lacks a key's last acknowledged value although it did not miss the write. */
  lacking(): string[] {
    const wrong: string[] = [];
    for (const [key, value] of this.acknowledged) {
      const missed = this.#missed.get(key);
      if (missed === 'stray') continue;
      const partition = this.partitionOf(key);
      const placement = this.#placementOf(key);
      for (const { id } of placement.targets.slice(0, placement.n)) {
        const machine = [...this.machines.values()].find((running) => running.id === id);
        const holds = machine?.view.holds(id, partition, this.keyspaces.of(key).n) === true;
        if (machine === undefined || !holds || missed?.has(id) === true) continue;
        const held = visibleValue(machine.replica.peek(addressAt(partition, 0, key)));
        if (held !== value) wrong.push(`${key}=${value}: ${machine.view.self.host} holds ${held}`);
      }
    }
    return wrong;
  }

  #isSettled(): boolean {
    this.stopDeparted();
    for (const { rebalancer, view } of this.machines.values()) {
      const { receiving, retiring, clearing } = rebalancer.stats();
      if (receiving + retiring + clearing > 0 || view.state() !== 'member') return false;
    }
    return this.#ownershipMatchesRing();
  }

  /** Checks ownership directly, because the rebalancer's stats lag the membership by a second. */
  #ownershipMatchesRing(): boolean {
    const { ring, ownership, members, partitionCount } = this.truth;
    for (let partition = 0; partition < partitionCount; partition++) {
      for (const n of this.keyspaces.ns) {
        const wanted = ring?.preferenceList(partition as Partition).slice(0, n) ?? [];
        for (const { id } of members) {
          const holds = ownership.get(id)?.has(groupIdOf({ partition: partition as Partition, n })) === true;
          if (holds !== wanted.includes(id)) return false;
        }
      }
    }
    return true;
  }
}

function memberNamed(name: string): Member {
  const id = Buffer.from(name.padEnd(20, '.')).toString('hex') as NodeId;
  return { id, host: name, port: 6379, peerPort: 16379, zone: '', weight: 1 };
}
