/** Tracks the epochs that this node started as leader, and resolves prepared writes inherited from earlier epochs. */

import { addTo } from '../bytes/add-to.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { incarnationOf } from '../versioning/actor.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { newestDot, siblingCount } from '../versioning/encoded.js';
import { applyInherited } from './apply-rows.js';
import { type Bootstrap, beginEpoch, type Epoch, type EpochRequest } from './begin-epoch.js';
import { counterIn, type PreparedWrite, type PrepareId, type StrictGroup, type Voters } from './epoch-config.js';
import { COMMITTED_KEPT_US, POLL_MS } from './limits.js';
import { queryOutcome } from './outcome.js';
import { type ByGroup, type GroupOutcome, OUTCOME } from './queries.js';
import { hasPrimaryMajority, leaderOfGroup, type StrictNode } from './strict-node.js';
import type { Transition } from './transition.js';
import type { Voting } from './voting.js';

export interface OwnEpoch extends Epoch {
  /** Every write from an earlier epoch has a lower counter. */
  readonly floor: number;
}

export class Epochs {
  /** Number of epochs started since startup. */
  begun = 0;
  readonly #own = new Map<StrictGroup, OwnEpoch>();
  readonly #beginning = new Map<StrictGroup, Promise<void>>();
  /** The epochs to start together at the end of this tick. */
  #next: { readonly requests: Map<StrictGroup, EpochRequest>; readonly ended: Promise<void> } | undefined;
  readonly #failing = new Map<StrictGroup, number>();
  readonly #resolving = new Set<PrepareId>();

  constructor(
    private readonly node: StrictNode,
    private readonly voting: Voting,
    private readonly transition: Bootstrap & Pick<Transition, 'isObsolete'>,
  ) {
    node.rpc.on(node.queries.fate, (prepare) => this.#outcomes(prepare));
  }

  get own(): ByGroup<OwnEpoch> {
    return this.#own;
  }

  /** Groups whose last attempt reached no majority, with the monotonic time of the first failure. */
  get failing(): ByGroup<number> {
    return this.#failing;
  }

  /** Stops granting locks in this epoch. The next request for the group starts a new one. */
  end(group: StrictGroup, epoch: number): void {
    if (this.#own.get(group)?.config.epoch === epoch) this.#own.delete(group);
  }

  /** Drops a group's state, as when another node has become its leader. */
  release(group: StrictGroup): void {
    this.#own.delete(group);
    this.#failing.delete(group);
  }

  /** Makes one attempt to start an epoch for each group that has none. Never rejects. */
  async begin(groups: Iterable<StrictGroup>): Promise<void> {
    const tries = Array.from(groups, (group) => {
      if (this.#own.has(group)) return undefined;
      return this.#beginning.get(group) ?? this.#try(group, { known: this.voting.configOf(group) });
    });
    await Promise.all(new Set(tries));
  }

  /** Starts a new epoch with different voters. */
  change(group: StrictGroup, voters: Voters): void {
    const known = this.#own.get(group)?.config;
    if (this.#own.delete(group)) void this.#try(group, { known, voters });
  }

  /** Whether an unresolved prepared write from an earlier epoch affects the key. */
  isInDoubt({ open }: OwnEpoch, { name }: Address): boolean {
    for (const { rows } of open.values()) if (rows.some(({ address }) => address.owner.name === name)) return true;
    return false;
  }

  /** Whether this node wrote the local version in this epoch, in which case the local replica is up to date. */
  isWrittenInEpoch({ floor }: OwnEpoch, object: ObjectBytes | null | undefined): boolean {
    if (!object || siblingCount(object) === 0) return false;
    const { actor, counter } = newestDot(object);
    return counter > floor && incarnationOf(actor) === incarnationOf(this.node.identity.actor);
  }

  #try(group: StrictGroup, request: EpochRequest): Promise<void> {
    if (this.#next === undefined) {
      const requests = new Map<StrictGroup, EpochRequest>();
      const tickEnded = new Promise<void>((resolve) => this.node.world.timers.endOfTick(resolve));
      this.#next = { requests, ended: tickEnded.then(() => this.#beginAll(requests)) };
    }
    this.#next.requests.set(group, request);
    this.#beginning.set(group, this.#next.ended);
    return this.#next.ended;
  }

  async #beginAll(requests: ByGroup<EpochRequest>): Promise<void> {
    const { node } = this;
    this.#next = undefined;
    // Skip groups without a reachable majority. A futile promise would only lock a voter out of the epoch that the
    // others use.
    const viable = new Map([...requests].filter(([group]) => hasPrimaryMajority(node, group, node.rpc.isReachable)));
    const epochs = await beginEpoch(node, this.transition, viable);
    const floor = node.hybridClock.next();
    for (const group of requests.keys()) {
      const epoch = epochs.get(group);
      this.#beginning.delete(group);
      if (epoch === undefined) {
        this.#failing.set(group, this.#failing.get(group) ?? node.world.clock.monotonicUs());
        continue;
      }
      this.begun++;
      this.#failing.delete(group);
      this.#own.set(group, { ...epoch, floor });
      for (const prepare of epoch.open.values()) void this.#resolveInDoubt(prepare);
    }
  }

  async #outcomes({ id, epochs }: Omit<PreparedWrite, 'rows'>): Promise<ByGroup<GroupOutcome>> {
    const led = [...epochs].filter(([group]) => leaderOfGroup(this.node, group) === this.node.self);
    for (const [group, epoch] of led) if ((this.#own.get(group)?.config.epoch ?? 0) <= epoch) this.#own.delete(group);
    await this.begin(led.map(([group]) => group));
    const isOld = this.node.hybridClock.last - counterIn(id) > COMMITTED_KEPT_US / 2;
    const outcomes = new Map<StrictGroup, GroupOutcome>();
    for (const [group, epoch] of led) {
      const own = this.#own.get(group);
      if (own === undefined || own.config.epoch <= epoch) continue;
      const ended = own.committed.includes(id) ? OUTCOME.committed : isOld ? OUTCOME.forgotten : OUTCOME.absent;
      outcomes.set(group, { outcome: own.open.has(id) ? OUTCOME.open : ended, config: own.config });
    }
    return outcomes;
  }

  /** Resolves a prepared write on behalf of its coordinator, retrying without a time limit. */
  async #resolveInDoubt(prepare: PreparedWrite): Promise<void> {
    const { node } = this;
    const { id } = prepare;
    if (this.#resolving.has(id)) return;
    this.#resolving.add(id);
    const isObsolete = (row: Address): boolean => this.transition.isObsolete(prepare, row);
    while ([...prepare.epochs.keys()].some((group) => this.#own.get(group)?.open.has(id))) {
      const { outcome, outcomes } = await queryOutcome(node, prepare);
      const config = new Map(Array.from(outcomes, ([group, report]) => [group, report.config]));
      const isOver =
        outcome === OUTCOME.open ? await applyInherited(node, config, prepare, isObsolete) : outcome !== undefined;
      if (isOver) this.#close(prepare, outcome === OUTCOME.open || outcome === OUTCOME.committed);
      else if (!(await node.pause.sleep(POLL_MS))) break;
    }
    this.#resolving.delete(id);
  }

  #close({ id, epochs }: PreparedWrite, isCommitted: boolean): void {
    const byNode = new Map<NodeId, StrictGroup[]>();
    for (const group of epochs.keys()) {
      const own = this.#own.get(group);
      if (own === undefined || !own.open.delete(id)) continue;
      if (isCommitted) own.committed.push(id);
      for (const voter of own.installed.keys()) addTo(byNode, voter, group);
    }
    const { rpc, counters, queries } = this.node;
    counters.transactions_resolved++;
    for (const [voter, groups] of byNode) void rpc.call(voter, queries.close, { id, isCommitted, groups });
  }
}
