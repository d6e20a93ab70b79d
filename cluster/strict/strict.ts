/** Entry point for strict keyspaces (see README.md). Wires the components together. */
import { Pause } from '../background/pause.js';
import type { BackgroundTask } from '../background/task.js';
import type { FastReadDone, StrictGrant, StrictKeys, StrictTransaction } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import { type Store, StoreError } from '../ports/store.js';
import type { ReplicationGroup } from '../repair/rebalance/roles.js';
import { type Address, isElement, type KeyCursor } from '../ring/address.js';
import { normalizedValue } from '../updates/strict-value.js';
import { siblingCount } from '../versioning/encoded.js';
import type { QueryResponder } from '../wire/queries.js';
import { EndNotifier, StrictCommit } from './commit.js';
import { DirectoryIds } from './directory-ids.js';
import { StrictDisk, type StrictRows } from './disk.js';
import { idsOf, type StrictGroup, strictGroup } from './epoch-config.js';
import { Epochs } from './epochs.js';
import { flushAtVoters } from './flushing.js';
import { grantKeys } from './grant-keys.js';
import { MAJORITY_WAIT_MS, RETRY_MS, STOP_MS_MAX, TRANSITION_WAIT_MS } from './limits.js';
import { serveRows } from './local-rows.js';
import { Maintenance } from './maintenance.js';
import { queriesOf } from './queries.js';
import { QuickReads } from './quick-reads.js';
import { StrictRpc } from './rpc.js';
import { nOfKey } from './rules.js';
import { groupOf, hasPrimaryMajority, noMajority, type StrictNode } from './strict-node.js';
import { Transition, type TransitionParts } from './transition.js';
import { VoterCatchUp } from './voter-catch-up.js';
import { type VoterState, voterStateOf } from './voter-state.js';
import { Voting } from './voting.js';

export interface StrictParts extends Omit<TransitionParts, 'bootstrap' | 'isVoter' | 'onComplete' | 'prepares'> {
  readonly node: Omit<StrictNode, 'rpc' | 'disk' | 'dirIds' | 'pause' | 'queries' | 'strict'>;
  readonly store: Store;
}

/** Statistics for operators. Group counts cover only the replication groups that this node is leader of. */
export interface StrictStats {
  /** Prefixes are binary strings. */
  readonly keyspaces: readonly { readonly prefix: string; readonly isServed: boolean }[];
  /** What a strict-mode transition is waiting for, or '' if nothing. */
  readonly waitsFor: string;
  readonly groups: number;
  readonly withoutMajority: number;
  readonly shortOfVoters: number;
  readonly openVotes: number;
  readonly epochsBegun: number;
}

export class Strict implements StrictKeys, BackgroundTask {
  readonly answer: QueryResponder;
  readonly #node: StrictNode;
  readonly #replicatedConfig: StrictParts['replicatedConfig'];
  readonly #voting: Voting;
  readonly #transition: Transition;
  readonly #epochs: Epochs;
  readonly #maintenance: Maintenance;
  readonly #catchUp: VoterCatchUp;
  readonly #reads: QuickReads;
  readonly #ended: EndNotifier;
  /** Monotonic time at which a link last went up or down. */
  #linkChangedUs: number;
  #running: Promise<unknown> = Promise.resolve();

  /** `rows` is the state from `loadStrictRows`. Throws `MalformedFields`. */
  constructor({ node: base, store, ...parts }: StrictParts, rows: StrictRows) {
    const { peers, routes, self, world } = base;
    const disk = new StrictDisk(world, store);
    const dirIds = new DirectoryIds(world, disk, rows);
    const queries = queriesOf(routes.partitionCount);
    const rpc = new StrictRpc(base, peers, self, dirIds, queries);
    const node = { ...base, rpc, disk, dirIds, pause: new Pause(world.timers), queries };
    this.#node = node;
    this.#replicatedConfig = parts.replicatedConfig;
    this.answer = rpc.answer;
    this.#voting = new Voting(node, rows);
    serveRows(node, this.#voting);
    // The lost version may have been this node's part of a majority. With fewer than three replicas, all have it.
    base.replica.damage.beforeReplace = (address) => {
      const { n } = routes.placement(address.partition, base.keyspaces.ofRow(address).n);
      if (n <= 2 || !this.covers(address)) return undefined;
      dirIds.renew('the data folder has a damaged strict key');
      return disk.sync();
    };
    const transitionParts: TransitionParts = {
      ...parts,
      bootstrap: (n) => this.#bootstrap(n),
      isVoter: (n) => this.#isVoter(n),
      prepares: () => Array.from(this.#voting.prepares(), ({ prepare }) => prepare),
      onComplete: () => this.#resolveSiblings(),
    };
    this.#transition = new Transition(node, transitionParts, rows);
    this.#epochs = new Epochs(node, this.#voting, this.#transition);
    this.#maintenance = new Maintenance(node, this.#epochs, this.#voting, this.#transition);
    this.#catchUp = new VoterCatchUp(node);
    this.#reads = new QuickReads(node, this.#voting);
    this.#ended = new EndNotifier(node);
    this.#linkChangedUs = world.clock.monotonicUs();
    peers.onAdded((peer) =>
      peer.onReachableChange(() => {
        this.#linkChangedUs = world.clock.monotonicUs();
      }),
    );
  }

  start(): void {
    this.#running = Promise.all([this.#transition.run(), this.#maintenance.run()]);
  }

  async stop(): Promise<void> {
    const { rpc, disk, pause, world } = this.#node;
    pause.stop();
    rpc.stop();
    // Bound the wait: a key that a transaction has locked may never be released during shutdown.
    await Promise.race([
      Promise.all([this.#running, this.#catchUp.stop()]),
      new Promise<void>((resolve) => void world.timers.after(STOP_MS_MAX, resolve)),
    ]);
    await Promise.all([disk.stop(), this.#replicatedConfig.stop()]);
  }

  get isOn(): boolean {
    return this.#transition.isOn;
  }

  covers(address: Address): boolean {
    return this.#transition.covers(address);
  }

  /** Whether the default keyspace is strict, or is becoming so. */
  get defaultStrictness(): 'no' | 'pending' | 'yes' {
    if (!this.covers(this.#node.routes.partitioner.addressOf(0, Buffer.alloc(0)))) return 'no';
    return this.#transition.serves('') ? 'yes' : 'pending';
  }

  /** Whether any key with this prefix is strict, or is becoming so. */
  overlaps(prefix: string): boolean {
    if (!this.isOn) return false;
    const { prefixes } = this.#transition;
    return nOfKey(prefixes, prefix) > 0 || [...prefixes].some(([inner, n]) => n > 0 && inner.startsWith(prefix));
  }

  /** The keys whose local replica may lack a committed write, because a prepared one has not been applied. */
  unappliedKeys(): KeyCursor[] {
    return this.#voting.unappliedKeys();
  }

  /** See `Transition.hasFormerWrites`. */
  get hasFormerWrites(): boolean {
    return this.#transition.hasFormerWrites;
  }

  blocker(address: Address): Failure | undefined {
    const node = this.#node;
    const refusal = node.site.strictRefusal(address);
    if (refusal !== undefined) return refusal;
    const group = groupOf(node, address);
    if (this.#transition.serves(address.key))
      return hasPrimaryMajority(node, group, node.rpc.isReachable) ? undefined : noMajority(group);
    if (!this.#transition.covers(address)) return undefined;
    const waitsFor = this.#transition.waitsFor || 'the nodes do not agree on its N';
    return { code: 'Unavailable', reason: `the keyspace is not strict yet: ${waitsFor}` };
  }

  async waits(address: Address, sinceUs: number): Promise<boolean> {
    const { pause, site, world } = this.#node;
    if (site.strictRefusal(address) !== undefined) return false;
    const untilUs = this.#transition.serves(address.key)
      ? Math.min(this.#linkChangedUs, sinceUs + MAJORITY_WAIT_MS * 1000) + MAJORITY_WAIT_MS * 1000
      : sinceUs + TRANSITION_WAIT_MS * 1000;
    return world.clock.monotonicUs() < untilUs && pause.sleep(RETRY_MS);
  }

  read(address: Address, done: FastReadDone): ReturnType<StrictKeys['read']> {
    const isServed = this.#transition.serves(address.key) && this.#node.site.strictRefusal(address) === undefined;
    return isServed ? this.#reads.read(address, done) : undefined;
  }

  begin(id: number, unlock: (leader: Target, isUnsure: boolean) => void): StrictTransaction {
    return new StrictCommit(this.#node, id, unlock, this.#ended, this.#reads.learned);
  }

  grant(addresses: readonly Address[]): Promise<StrictGrant | Failure | undefined> {
    return grantKeys(this.#node, this.#epochs, addresses);
  }

  touch(address: Address): Promise<boolean> {
    return new Promise((resolve) => {
      const wanted = [{ address, reads: true }];
      this.#node.openSession().transact(
        wanted,
        (_within, end) => end(),
        (failure) => resolve(failure === undefined),
      );
    });
  }

  isLeader(address: Address): boolean {
    const epoch = this.#epochs.own.get(groupOf(this.#node, address));
    return epoch !== undefined && !this.#epochs.isInDoubt(epoch, address);
  }

  /** Whether this node is still a voter of the group, and so must keep its rows. */
  readonly votesOn = ({ partition, n }: ReplicationGroup): boolean => {
    const voters = this.#voting.configOf(strictGroup(partition, n))?.voters ?? [];
    return this.#transition.bootstrappedAt(n) > 0 && idsOf(voters).includes(this.#node.self);
  };

  /** Whether any strict keyspace has this N. */
  hasKeysWith(n: number): boolean {
    return this.#transition.bootstrappedAt(n) > 0;
  }

  /** Returns undefined if the group has no strict keys. */
  voterState({ partition, n }: ReplicationGroup): VoterState | undefined {
    if (!this.hasKeysWith(n)) return undefined;
    const { dirIds, self } = this.#node;
    const config = this.#voting.configOf(strictGroup(partition, n));
    return voterStateOf(config, { id: self, dirId: dirIds.own.dirId }, (id) => dirIds.of(id));
  }

  /** Runs a database flush or swap, which must reach a majority of every group's voters. */
  atVoters(change: () => Promise<Failure | undefined>): Promise<Failure | undefined> {
    return this.isOn ? flushAtVoters(this.#node, [...this.#transition.rules.bootstrapped.keys()], change) : change();
  }

  /**
   * Assigns new voters to all groups, to recover from the permanent loss of a majority. Resolves to an error message if
   * that is not possible.
   */
  async reset(): Promise<string | undefined> {
    const { rpc, membership } = this.#node;
    const down = membership.nodes().find(({ id }) => !rpc.isReachable(id));
    if (this.#transition.rules.bootstrapped.size === 0) return 'no keyspace is strict';
    if (down !== undefined) return `${down.host}:${down.port} is down: start it, or remove it with CLUSTER FORGET`;
    this.#node.world.log.warn(
      {},
      'DYNAMO STRICT RESET: strict keys get new voters, and acknowledged writes may be missing',
    );
    await this.#transition.resetVoters();
    return undefined;
  }

  /** The age of the oldest prepared write that this node has not applied. Its client may already have the reply. */
  unappliedUs(): number {
    for (const { isApplied, sinceUs } of this.#voting.prepares())
      if (!isApplied) return this.#node.world.clock.monotonicUs() - sinceUs;
    return 0;
  }

  /** See `Transition.syncReplicas`. */
  syncReplicas(): Promise<string> {
    return this.#transition.syncReplicas();
  }

  stats(): StrictStats {
    const { prefixes, waitsFor } = this.#transition;
    return {
      keyspaces: [...prefixes].flatMap(([prefix, n]) =>
        n > 0 ? { prefix, isServed: this.#transition.serves(prefix) } : [],
      ),
      waitsFor,
      groups: this.#epochs.own.size,
      withoutMajority: this.#maintenance.withoutMajority(),
      shortOfVoters: this.#maintenance.shortOfVoters(),
      openVotes: [...this.#voting.prepares()].length,
      epochsBegun: this.#epochs.begun,
    };
  }

  async #bootstrap(n: number): Promise<void> {
    const bootstrappedAt = this.#transition.bootstrappedAt(n);
    const isBootstrapped = (group: StrictGroup): boolean =>
      (this.#epochs.own.get(group)?.config.epoch ?? 0) >= bootstrappedAt;
    const groups = this.#maintenance.led(n);
    for (const group of groups) if (!isBootstrapped(group)) this.#epochs.release(group);
    await this.#epochs.begin(groups);
  }

  #isVoter(n: number): boolean {
    const { keyspaces, routes, self } = this.#node;
    return (keyspaces.ns.includes(n) ? routes.own(n) : []).every((partition) => {
      const placement = routes.placement(partition, n);
      if (!placement.targets.slice(0, placement.n).some(({ id }) => id === self)) return true;
      const epoch = this.#voting.configOf(strictGroup(partition, n))?.epoch ?? 0;
      return epoch >= this.#transition.bootstrappedAt(n) && this.voterState({ partition, n }) === 'voter';
    });
  }

  /**
   * Runs an empty transaction on each strict key with siblings, which reduces it to one value. Otherwise that happens
   * on first use.
   */
  async #resolveSiblings(): Promise<void> {
    const { pause, replica, routes, self, world } = this.#node;
    const [n] = this.#node.keyspaces.ns;
    const first = routes.own(n).filter((partition) => routes.placement(partition, n).targets[0].id === self);
    try {
      for (const partition of first) {
        await replica.scans.scanPartition(partition, async (rows) => {
          const keys = rows.filter(({ address }) => !isElement(address));
          const several = keys.filter(({ address, record }) => siblingCount(record) > 1 && this.covers(address));
          const unresolved = several.filter(({ record }) => normalizedValue(record, world.clock.nowMs()) !== undefined);
          await Promise.all(unresolved.map(({ address }) => this.touch(address)));
          return keys.length === rows.length && !pause.isStopped;
        });
        if (pause.isStopped) return;
      }
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      world.log.error({ reason: error.message }, 'strict keys could not be searched for siblings');
    }
  }
}
