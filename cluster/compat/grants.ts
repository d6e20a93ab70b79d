/**
 * The locks that this node, as leader, has granted to batches with several participants, and the commits that it knows of.
 *
 * The node of a batch may fail. The leader then asks the other nodes for the commit. Whoever knows it has all of its rows. If nobody does,
 * nothing was written, and the locks are released.
 */

import { readable } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import { KEEPS_CHANGING } from '../collections/large-collections.js';
import { type LockDependencies, LockSet } from '../executor/lock-set.js';
import { type Granted, LEADER_GONE, type LockRequest, NOT_LEADER } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import type { Peers } from '../membership/peers.js';
import type { Timer } from '../ports/timers.js';
import { mergeLocally } from '../quorum/merge-locally.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import { type FinalRow, type WriteProgress, writeAll } from '../quorum/write-all.js';
import type { NodeId } from '../ring/ring.js';
import type { Durability } from '../storage/cache/waiters.js';
import { lifeOf } from '../versioning/actor.js';
import { ask } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { CHECKS_GONE, COMMIT_LATE_MS, GRANT_MS_MAX, GRANTS_CHECK_MS } from './limits.js';
import { lockMessages } from './lock-messages.js';

/** The leader had revoked the locks, and has written nothing. Other nodes compare the reason as a string. */
export const REVOKED = {
  code: 'Overloaded',
  reason: 'the transaction took too long, and its keys were given to others',
} as const satisfies Failure;

/** A batch, and when its node was last heard of (monotonic). `life` is the incarnation of that node. */
interface Owned {
  readonly owner: NodeId;
  readonly id: number;
  readonly life: string | undefined;
  heardUs: number;
}

interface Grant extends Owned {
  readonly locks: LockSet;
  /** The result of the latest request for locks. */
  granted?: Promise<Granted | Failure>;
  isGranting: boolean;
  /** How many checks in a row have found its node gone. */
  checksGone: number;
}

/** A commit with rows of other leaders. It is kept until all of them have it. */
interface KnownCommit extends Owned {
  readonly rows: readonly FinalRow[];
  /** Set once this node writes all rows itself. */
  writing?: Promise<unknown>;
}

export class Grants {
  /** Both by `nameOf`. */
  readonly #grants = new Map<string, Grant>();
  readonly #commits = new Map<string, KnownCommit>();
  /** The commits of this node's own batches that are in flight. */
  readonly #writing = new Set<Promise<unknown>>();
  #timer: Timer | undefined;

  constructor(
    private readonly around: LockDependencies,
    private readonly peers: Pick<Peers, 'get' | 'values'>,
    readonly self: NodeId,
  ) {}

  get hasGrants(): boolean {
    return this.#grants.size > 0;
  }

  /**
   * `take` waits for the locks, and keeps its place if it is repeated. `add` and `more` only lock free keys, the latter for a batch that
   * still holds some here. Undefined: nothing was locked.
   */
  async lock(
    kind: 'take' | 'add' | 'more',
    owner: NodeId,
    id: number,
    wanted: readonly LockRequest[],
  ): Promise<Granted | Failure | undefined> {
    const known = this.#grants.get(nameOf(owner, id));
    if (kind !== 'take' || known?.granted === undefined) {
      const isFree = wanted.every(({ address }) => this.around.table.isFree(address.name));
      if (kind === 'more' ? known?.isGranting !== false || !isFree : kind === 'add' && !isFree) return undefined;
    }
    const grant = known ?? this.register(owner, id, new LockSet(this.around));
    if (kind !== 'take' || grant.granted === undefined) grant.granted = grant.locks.lock(wanted);
    grant.isGranting = true;
    const granted = await grant.granted;
    grant.isGranting = false;
    if ('code' in granted)
      return granted === NOT_LEADER || granted === LEADER_GONE || granted === KEEPS_CHANGING ? undefined : granted;
    return granted.keys.find(({ readFailure }) => readFailure !== undefined)?.readFailure ?? granted;
  }

  /** Also for the local locks of this node's own batches. */
  register(owner: NodeId, id: number, locks: LockSet): Grant {
    const grant = { ...this.#owned(owner, id), locks, isGranting: false, checksGone: 0 };
    this.#grants.set(nameOf(owner, id), grant);
    this.#watch();
    return grant;
  }

  /** Renews a batch's locks, and resolves to whether it still holds them. */
  async renew(owner: NodeId, id: number): Promise<boolean> {
    const { leads, world } = this.around.quorum;
    await leads.whenBack();
    const grant = this.#held(owner, id);
    if (grant === undefined) return false;
    grant.checksGone = 0;
    grant.heardUs = world.clock.monotonicUs();
    return true;
  }

  /**
   * Writes a batch's rows and unlocks its keys. The first `own` rows are of this leader. If there are others, the rows are written even
   * without locks, because other leaders may have written theirs. With `durability`, all rows are only merged here, and the batch's node
   * sends them to the other replicas. Without rows: the batch was written without this node.
   */
  commit(
    owner: NodeId,
    id: number,
    rows: readonly FinalRow[],
    own: number,
    done: (failure: Failure | undefined) => void,
    durability?: Durability,
  ): void {
    const { quorum } = this.around;
    const name = nameOf(owner, id);
    quorum.leads.look();
    const grant = this.#held(owner, id);
    if (rows.length === 0) {
      this.#commits.delete(name);
      this.#grants.delete(name);
      void Promise.resolve(grant?.locks.abandon()).then(() => done(undefined));
      return;
    }
    if (own < rows.length) {
      this.#commits.set(name, { ...this.#owned(owner, id), rows });
      this.#watch();
    } else if (grant === undefined) {
      this.unlock(owner, id);
      done(REVOKED);
      return;
    }
    const ownRows = rows.slice(0, own);
    const progressed = (progress: WriteProgress): void => {
      // The batch's node has other replicas write the rows, or aborts, and then unlocks.
      if (progress === 'nowhere') return;
      if (this.#grants.get(name) === grant) this.#grants.delete(name);
      grant?.locks.unlockAfter(ownRows, progress);
    };
    if (durability !== undefined)
      mergeLocally(quorum, rows, { durability, isWhole: true }, () => progressed('local'), done);
    else {
      const answer = (failure: Failure | undefined): void => {
        if (failure !== undefined && !mayHaveWritten(failure) && failure.code !== 'StoreFailed') this.unlock(owner, id);
        done(failure);
      };
      writeAll(quorum, ownRows, own < rows.length ? 'part' : 'led', answer, progressed);
    }
  }

  /** The batch has not written the keys that it holds here, or this node has all of its rows. */
  unlock(owner: NodeId, id: number): void {
    const name = nameOf(owner, id);
    const grant = this.#grants.get(name);
    this.#commits.delete(name);
    this.#grants.delete(name);
    // An abandoned set unlocks itself, once this node has a new actor.
    if (grant?.locks.isEnded === false) grant.locks.unlock();
  }

  /** The rows of a commit that this node knows of. */
  rowsOf(owner: NodeId, id: number): readonly FinalRow[] {
    return this.#commits.get(nameOf(owner, id))?.rows ?? [];
  }

  /** Notes that a batch of this node has started to write. */
  track<T>(writing: Promise<T>): Promise<T> {
    this.#writing.add(writing);
    void writing.then(() => this.#writing.delete(writing));
    return writing;
  }

  /** Writes the commits that this node knows of, because their nodes may have failed. */
  completeCommits(): Promise<unknown>[] {
    return [...this.#writing, ...Array.from(this.#commits.values(), (commit) => this.#complete(commit))];
  }

  stop(): void {
    this.#timer?.stop();
  }

  #held(owner: NodeId, id: number): Grant | undefined {
    const grant = this.#grants.get(nameOf(owner, id));
    return grant?.locks.isEnded === false ? grant : undefined;
  }

  #owned(owner: NodeId, id: number): Owned {
    return { owner, id, life: this.#lifeOf(owner), heardUs: this.around.quorum.world.clock.monotonicUs() };
  }

  /** Writes all rows of a commit in place of its node, once. */
  #complete(commit: KnownCommit): Promise<unknown> {
    commit.writing ??= new Promise((resolve) => writeAll(this.around.quorum, commit.rows, 'part', resolve));
    return commit.writing;
  }

  #watch(): void {
    const { leads, world } = this.around.quorum;
    if (!leads.isStopped) this.#timer ??= world.timers.every(GRANTS_CHECK_MS, () => this.#check());
  }

  #check(): void {
    for (const [name, grant] of this.#grants) {
      if (grant.locks.isEnded) this.#grants.delete(name);
      else if (!this.#isGone(grant)) grant.checksGone = 0;
      // Not at the first check: its commit may still be in the sockets of other nodes.
      else if (++grant.checksGone >= CHECKS_GONE) void this.#resolve(grant);
    }
    for (const [name, commit] of this.#commits) {
      // Another leader may have missed it, or may have stalled. Its successor must find the rows.
      if (!this.#isGone(commit) && this.#ageMs(commit) < COMMIT_LATE_MS) continue;
      void this.#complete(commit);
      if (this.#ageMs(commit) > 2 * GRANT_MS_MAX) this.#commits.delete(name);
    }
    if (this.#grants.size > 0 || this.#commits.size > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }

  #isGone(batch: Owned): boolean {
    const { owner, life } = batch;
    const isReachable =
      this.peers.get(owner)?.reachable() === true || this.around.quorum.leads.via(owner) !== undefined;
    // A node that has restarted knows nothing of its batches.
    const isThere = owner === this.self || (isReachable && this.#lifeOf(owner) === life);
    return !isThere || this.#ageMs(batch) > GRANT_MS_MAX;
  }

  #lifeOf(owner: NodeId): string | undefined {
    const actor = this.peers.get(owner)?.actor();
    return actor && lifeOf(actor);
  }

  #ageMs({ heardUs }: Owned): number {
    return (this.around.quorum.world.clock.monotonicUs() - heardUs) / 1000;
  }

  /** Finds out whether a batch whose node has gone has committed. */
  async #resolve(grant: Grant): Promise<void> {
    const { owner, id, locks } = grant;
    const { quorum } = this.around;
    const messages = lockMessages(quorum.routes.partitionCount);
    const question = encode(messages.question, { kind: 'ask', owner, id });
    const answers = await Promise.all(
      [...this.peers.values()].map((peer) => ask(peer, QUERY_KIND.transaction, question)),
    );
    const rows = answers
      .map((answer) => (typeof answer === 'string' ? undefined : readable(() => decode(messages.knownRows, answer))))
      .find((known) => known !== undefined && known.length > 0);
    // It has ended meanwhile, or its node is back. And a stalled node may know the commit, so it is asked again.
    if (this.#held(owner, id) !== grant || grant.checksGone < CHECKS_GONE) return;
    if (rows === undefined && answers.includes('timeout')) return;
    quorum.counters.transactions_resolved++;
    this.#grants.delete(nameOf(owner, id));
    // Its node may only be partitioned away, and may still write under this leader's actors.
    if (rows === undefined) return locks.abandon();
    const names = new Set(locks.names);
    const own = rows.filter(({ address }) => names.has(address.owner.name));
    writeAll(quorum, own, 'part', () => undefined);
    locks.unlockAfter(own, 'elsewhere');
  }
}

function nameOf(owner: NodeId, id: number): string {
  return `${owner} ${id}`;
}
