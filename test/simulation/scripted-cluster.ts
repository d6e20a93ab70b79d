/**
 * A simulated cluster without random faults: the test scripts the joins, network partitions and writes. All puts have
 * an empty context, so every acknowledged value must survive as a sibling.
 */

import { isElastic } from '../../cluster/membership/membership.js';
import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import { objectLength } from '../../cluster/versioning/encoded.js';
import { Cluster } from './cluster.js';
import { Convergence } from './convergence.js';
import type { Machine, Tampering } from './machine.js';
import { Prng } from './prng.js';
import { DEFAULT_TIMES, GENTLE } from './random-config.js';
import { DB } from './row-name.js';
import { Scheduler } from './scheduler.js';
import { Trace } from './trace.js';

const PARTITIONS = 16;
const POLL_US = 20_000;
const TIMEOUT_US = 180_000_000;
const FOREVER_US = 3_600_000_000;
const EMPTY_CONTEXT = new Map();

export interface ScriptedClusterOptions {
  readonly nodes: number;
  readonly keys: number;
  readonly sloppy: boolean;
  readonly tampering: Tampering;
  /** Defaults to `siblings`. */
  readonly reconcile?: KeyspaceRow['reconcile'];
  /** Defaults to `fsync`. */
  readonly durability?: KeyspaceRow['durability'];
  /** Defaults to N = 3, R = 2, W = 2. */
  readonly quorum?: Pick<KeyspaceRow, 'n' | 'r' | 'w'>;
}

export class ScriptedCluster {
  readonly cluster: Cluster;
  readonly keys: readonly string[];
  readonly row: KeyspaceRow;
  readonly #scheduler = new Scheduler();
  readonly #convergence: Convergence;
  readonly #acknowledged: { readonly key: string; readonly value: string }[] = [];
  #onFailure: string | undefined;

  private constructor(options: ScriptedClusterOptions) {
    const { nodes, keys, sloppy, tampering, reconcile = 'siblings', durability = 'fsync' } = options;
    const { quorum = { n: 3, r: 2, w: 2 } } = options;
    this.row = { prefix: '', ...quorum, reconcile, durability, sloppy };
    this.keys = Array.from({ length: keys }, (_, i) => `${i}`);
    const clusterOptions = {
      ...GENTLE,
      nodes,
      times: DEFAULT_TIMES,
      isElastic: true,
      partitionCount: PARTITIONS,
      keyspaces: [this.row],
      exchangePeriodMs: 2_000,
      memoryBytesMax: 2 ** 26,
      flushPeriodMs: 100,
      retireAfterMs: 2_000,
    };
    const trace = new Trace(() => this.#scheduler.nowUs, undefined);
    const onFailure = (reason: string): void => {
      this.#onFailure = reason;
    };
    this.cluster = new Cluster(
      clusterOptions,
      this.#scheduler,
      new Prng(1),
      trace,
      tampering,
      () => undefined,
      onFailure,
    );
    this.#convergence = new Convergence({
      cluster: this.cluster,
      rows: [this.row],
      keys: this.keys,
      rowOf: () => this.row,
    });
  }

  /** Starts a cluster and waits until all nodes hold their partitions. */
  static async begin(options: ScriptedClusterOptions): Promise<ScriptedCluster> {
    const scripted = new ScriptedCluster(options);
    for (const machine of scripted.cluster.machines) machine.start();
    await scripted.settle();
    return scripted;
  }

  /** Adds a node and waits until it is a member. This changes the ring and starts a rebalance. */
  async join(): Promise<Machine> {
    const [seed] = this.cluster.machines;
    const machine = this.cluster.add({ seeds: seed === undefined ? [] : [seed] });
    machine.start();
    await this.until(`${machine.host} to join`, () => stateOf(machine) === 'member');
    this.cluster.setStatus(machine, 'in');
    return machine;
  }

  /** Starts removing the machine's node, which leaves once it has handed off all its data. */
  leave(machine: Machine): void {
    const membership = machine.node?.membership;
    if (membership === undefined || !isElastic(membership)) throw new Error(`${machine.host} can't leave`);
    this.cluster.setStatus(machine, 'leaving');
    void membership.leave();
  }

  /** Cuts all connections between the two sides, and waits until the nodes of the first side have noticed. */
  async cut(side: readonly Machine[], otherSide: readonly Machine[]): Promise<void> {
    for (const a of side) {
      for (const b of otherSide) {
        this.cluster.network.stall(a.host, b.host, FOREVER_US);
        this.cluster.network.stall(b.host, a.host, FOREVER_US);
      }
    }
    await this.until('the network partition to be detected', () =>
      side.every(({ node }) => otherSide.every(({ id }) => node?.isReachable(id) === false)),
    );
  }

  async heal(): Promise<void> {
    this.cluster.network.heal();
    await this.until('all nodes to reach each other', () => this.cluster.isFullyConnected());
  }

  /** Waits until the replicas have converged and each node holds only the data that it owns. */
  async settle(): Promise<void> {
    await this.until(
      'the cluster to converge',
      () => this.cluster.isFullyConnected() && this.#convergence.problems().length === 0,
    );
  }

  /** Adds a sibling to the key through this machine's node. Throws unless the write is acknowledged. */
  async put(machine: Machine, key: string): Promise<void> {
    const value = `${this.#acknowledged.length}`;
    const written = { tombstone: false, expiryMs: 0, value: Buffer.from(value) };
    let ended = false;
    const session = machine.node?.openSession();
    session?.put(session.addressOf(DB, Buffer.from(key)), EMPTY_CONTEXT, written, undefined, (_state, failure) => {
      if (failure !== undefined) throw new Error(`a put at ${machine.host} failed: ${failure.code}`);
      ended = true;
    });
    await this.until(`the put of ${key} at ${machine.host}`, () => ended);
    this.#acknowledged.push({ key, value });
  }

  /** Returns the acknowledged values that no primary holds any more, as `key: value`. */
  lost(): string[] {
    const copies = this.#convergence.copies();
    const held = new Map<string, Set<string>>();
    for (const key of this.keys) {
      const values = [...(copies.get(key)?.values() ?? [])].flatMap((bytes) => valuesIn(bytes));
      held.set(key, new Set(values));
    }
    return this.#acknowledged.flatMap(({ key, value }) =>
      held.get(key)?.has(value) === true ? [] : [`${key}: ${value}`],
    );
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    const untilUs = this.#scheduler.nowUs + TIMEOUT_US;
    while (!isDone()) {
      if (this.#onFailure !== undefined) throw new Error(this.#onFailure);
      if (this.#scheduler.nowUs >= untilUs) throw new Error(`timed out waiting for ${what}`);
      await this.#scheduler.run(this.#scheduler.nowUs + POLL_US);
    }
  }
}

function stateOf({ node }: Machine): string | undefined {
  return node !== undefined && isElastic(node.membership) ? node.membership.state() : undefined;
}

function valuesIn(bytes: Buffer | undefined): string[] {
  if (bytes === undefined) return [];
  const { siblings } = decodeObject(Buffer.from(bytes.subarray(0, objectLength(bytes))));
  return siblings.map(({ value }) => value.toString());
}
