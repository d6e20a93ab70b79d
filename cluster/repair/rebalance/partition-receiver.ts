/**
 * Acquires the partitions newly assigned to this node: pulls their rows, verifies them against the primaries, and
 * announces ownership.
 *
 * ```
 *   assigned ──> receiving ──(page by page, storing the cursor)──> received ──(matches the primaries)──> announced
 *                   │  ^ interrupted: resume from any reachable source  │
 *                   └──┴──────────────── no longer assigned ────────────┴──> departing (partition-retirer.ts)
 * ```
 */
import { BackgroundLoop } from '../../background/loop.js';
import { mergeRow } from '../../background/replica-calls.js';
import { StoreError } from '../../ports/store.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';
import { LOG } from '../../storage/replica/replica.js';
import { highestCounter } from '../../versioning/encoded.js';
import type { Peer } from '../../wire/peer.js';
import { type PulledRow, pullPage, refillUnits } from '../pull.js';
import {
  BUSY_PERIOD_MS,
  IDLE_PERIOD_MS,
  MERGE_ROWS,
  PULLS_MAX,
  RETRY_MAX_MS,
  RETRY_MIN_MS,
  VERIFY_BATCH_SIZE,
  VERIFY_DELAY_DIVISOR,
} from './limits.js';
import type { ProgressTracker } from './progress.js';
import { everyGroup, minW, type RebalanceNode } from './rebalance-node.js';
import type { Refill } from './refill.js';
import { isComplete, lacksCopy, mustReceive, type ReplicationGroup, rolesOf, sourcesOf } from './roles.js';
import { groupIdOf, type TransferRow, type TransferRows } from './transfer-rows.js';
import { Verifier } from './verifier.js';

interface Retry {
  readonly delayMs: number;
  readonly notBeforeUs: number;
  /** Sources from which a pull has failed. Others are tried first. */
  readonly failed: ReadonlySet<NodeId>;
}

interface Due extends ReplicationGroup {
  /** Monotonic time at which this process first saw the assignment. */
  readonly sinceUs: number;
}

export class PartitionReceiver extends BackgroundLoop {
  readonly #verifier: Verifier;
  /** The replication groups to receive, by id. Recomputed after each membership change. */
  #due = new Map<number, Due>();
  #changed = true;
  /** Pulls in progress: the source node, if any, by group id. */
  readonly #pulling = new Map<number, NodeId | undefined>();
  readonly #retries = new Map<number, Retry>();
  readonly #workers = new Set<Promise<void>>();

  /**
   * `retireAfterMs` is the time allowed for ownership changes to propagate. For `beforeTakeover`, see
   * `RebalanceOptions`.
   */
  constructor(
    private readonly node: RebalanceNode,
    private readonly rows: TransferRows,
    private readonly refill: Refill,
    private readonly progress: ProgressTracker,
    private readonly retireAfterMs: number,
    private readonly beforeTakeover: (partition: Partition) => Promise<void>,
  ) {
    super(node.world.timers);
    this.#verifier = new Verifier(node, this.pause, (group, pulled) =>
      this.#mergeAll(pulled, lacksCopy(node.membership, group)),
    );
    node.membership.onChange(() => {
      this.#changed = true;
    });
  }

  /** The number of replication groups still to be received. */
  get left(): number {
    return this.#due.size;
  }

  override async stop(): Promise<void> {
    await super.stop();
    await Promise.all(this.#workers);
  }

  /** Ids of the groups still to be received, by current or expected source node. */
  leftBySource(): Map<NodeId, Set<number>> {
    const left = new Map<NodeId, Set<number>>();
    for (const [groupId, group] of this.#due) {
      const source = this.#pulling.get(groupId) ?? this.#sourceOf(group)?.id;
      if (source !== undefined) left.set(source, (left.get(source) ?? new Set()).add(groupId));
    }
    return left;
  }

  protected async run(): Promise<void> {
    while (await this.pause.sleep(this.#due.size > 0 ? BUSY_PERIOD_MS : IDLE_PERIOD_MS)) {
      try {
        await this.#round();
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.node.world.log.error({ reason: error.message }, 'rebalancing progress could not be stored');
      }
    }
  }

  async #round(): Promise<void> {
    if (this.#changed) {
      this.#changed = false;
      await this.#replan();
    }
    await this.refill.save();
    if (this.#due.size === 0) return;
    while (this.#workers.size < PULLS_MAX && this.#next() !== undefined) this.#startWorker();
    await this.#verify();
  }

  async #replan(): Promise<void> {
    const { membership, world } = this.node;
    const before = this.#due.size;
    const nowUs = world.clock.monotonicUs();
    const due = new Map<number, Due>();
    for (const group of everyGroup(this.node)) {
      if (!mustReceive(membership, group)) continue;
      const groupId = groupIdOf(group);
      due.set(groupId, { ...group, sinceUs: this.#due.get(groupId)?.sinceUs ?? nowUs });
    }
    this.#due = due;
    if (before === 0 && due.size > 0)
      world.log.info({ partitions: due.size }, 'this node has started receiving partitions');
    if (before > 0 && due.size === 0) world.log.info({}, 'this node has received all its partitions');
    for (const groupId of this.#retries.keys()) if (!due.has(groupId)) this.#retries.delete(groupId);
    await this.#dropStale();
  }

  /** Discards the progress of groups that this node is no longer receiving. */
  async #dropStale(): Promise<void> {
    const { membership } = this.node;
    const { id } = membership.self;
    const stale = this.rows.all().filter((row) => row.state !== 'departing' && !this.#due.has(groupIdOf(row)));
    const [held, unwanted]: [TransferRow[], TransferRow[]] = [[], []];
    for (const row of stale) (membership.holds(id, row.partition, row.n) ? held : unwanted).push(row);
    await this.rows.delete(held);
    // Rows already received go through cleanup, which hands them off before removing them.
    await this.rows.put(...unwanted.map((row): TransferRow => ({ ...row, state: 'departing', cursor: undefined })));
  }

  #next(): ReplicationGroup | undefined {
    const nowUs = this.node.world.clock.monotonicUs();
    for (const [groupId, group] of this.#due) {
      if (this.#pulling.has(groupId) || this.rows.of(group)?.state === 'received') continue;
      if ((this.#retries.get(groupId)?.notBeforeUs ?? 0) > nowUs) continue;
      return group;
    }
    return undefined;
  }

  #startWorker(): void {
    const worker = this.#work();
    this.#workers.add(worker);
    void worker.finally(() => this.#workers.delete(worker));
  }

  async #work(): Promise<void> {
    for (let group = this.#next(); group !== undefined && !this.pause.isStopped; group = this.#next()) {
      const groupId = groupIdOf(group);
      const source = this.#sourceOf(group);
      this.#pulling.set(groupId, source?.id);
      try {
        if (await this.#pull(group, source)) this.#retries.delete(groupId);
        else this.#retryLater(group, source);
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        this.node.world.log.error(
          { partition: group.partition, reason: error.message },
          'a partition transfer could not be stored',
        );
        this.#retryLater(group, undefined);
      } finally {
        this.#pulling.delete(groupId);
      }
    }
  }

  /**
   * Pulls the group's rows from `source`, resuming at the stored cursor. Returns false if it must be retried. Rejects
   * with `StoreError`.
   */
  async #pull(group: ReplicationGroup, source: Peer | undefined): Promise<boolean> {
    const { membership, replica, world } = this.node;
    const roles = rolesOf(membership, group);
    if (!replica.serves(group.partition)) return false;
    let row = this.#rowFor(group);
    if (roles.isLost) return this.#adoptLost(row);
    if (source === undefined) return false;
    while (row.state === 'receiving') {
      const page = await pullPage(source, group.partition, row.cursor, group.n);
      if (this.pause.isStopped) return false;
      if (page === undefined || !(await this.#mergeAll(page.rows, lacksCopy(membership, group)))) {
        this.node.counters.transfer_pulls_broken_off++;
        return false;
      }
      if (!this.#due.has(groupIdOf(group))) return true;
      const bytes = page.rows.reduce((sum, { address, object }) => sum + address.key.length + object.length, 0);
      row = this.#moved(row, source.id, page.rows.length, bytes, page.next);
      await this.rows.put(row);
    }
    this.progress.done(source.id, groupIdOf(group), { nowMs: world.clock.nowMs(), nowUs: world.clock.monotonicUs() });
    return true;
  }

  #rowFor(group: ReplicationGroup): TransferRow {
    const row = this.rows.of(group);
    if (row !== undefined && row.state !== 'departing') return row;
    const beganMs = this.node.world.clock.nowMs();
    return { ...group, state: 'receiving', keys: 0, bytes: 0, beganMs, source: '', cursor: undefined };
  }

  /**
   * Marks a group that no node holds as received, with whatever data is left. Returns false until membership has been
   * stable long enough to rule out an unknown holder.
   */
  async #adoptLost(row: TransferRow): Promise<boolean> {
    const { membership, world } = this.node;
    if (world.clock.monotonicUs() - membership.unchangedSinceUs() < this.retireAfterMs * 1000) return false;
    await this.rows.put({ ...row, state: 'received', cursor: undefined });
    return true;
  }

  #moved(row: TransferRow, source: NodeId, keys: number, bytes: number, cursor: TransferRow['cursor']): TransferRow {
    const { counters, world } = this.node;
    counters.transfer_keys_received += keys;
    counters.transfer_bytes_received += bytes;
    this.progress.moved(source, keys, bytes, { nowMs: world.clock.nowMs(), nowUs: world.clock.monotonicUs() });
    const state = cursor === undefined ? 'received' : 'receiving';
    const only = row.cursor === undefined || row.source === source ? source : '';
    return { ...row, state, keys: row.keys + keys, bytes: row.bytes + bytes, source: only, cursor };
  }

  async #mergeAll(rows: readonly PulledRow[], isCopyMissing: boolean): Promise<boolean> {
    const { throttle } = this.node;
    for (let from = 0; from < rows.length; from += MERGE_ROWS) {
      const batch = rows.slice(from, from + MERGE_ROWS);
      const units = isCopyMissing ? refillUnits(batch) : batch.length;
      if (!(await throttle.admit('transfer', units)) || this.pause.isStopped) return false;
      const merged = await Promise.all(batch.map((row) => this.#merge(row)));
      if (!merged.every((isStored) => isStored)) return false;
    }
    return true;
  }

  #merge({ address, object }: PulledRow): Promise<boolean> {
    const { replica, hybridClock } = this.node;
    hybridClock.observe(highestCounter(object));
    return mergeRow(replica, address, object, LOG);
  }

  /** The first reachable source for the group, preferring those that have not failed. */
  #sourceOf(group: ReplicationGroup): Peer | undefined {
    const { membership, peers } = this.node;
    const reachable = sourcesOf(rolesOf(membership, group), membership.self.id).flatMap((id) => {
      const peer = peers.get(id);
      return peer?.reachable() === true ? [peer] : [];
    });
    const failed = this.#retries.get(groupIdOf(group))?.failed;
    return reachable.find(({ id }) => failed?.has(id) !== true) ?? reachable[0];
  }

  #retryLater(group: ReplicationGroup, failed: Peer | undefined): void {
    const groupId = groupIdOf(group);
    const before = this.#retries.get(groupId);
    const delayMs = Math.min(RETRY_MAX_MS, Math.max(RETRY_MIN_MS, (before?.delayMs ?? 0) * 2));
    const notBeforeUs = this.node.world.clock.monotonicUs() + delayMs * 1000;
    const known = new Set(before?.failed);
    // A source is only retried after all others have failed, so a second failure starts the rotation again.
    if (failed !== undefined && known.has(failed.id)) known.clear();
    if (failed !== undefined) known.add(failed.id);
    this.#retries.set(groupId, { delayMs, notBeforeUs, failed: known });
  }

  /**
   * Verifies a batch of received groups against their primaries, and announces ownership of the complete ones. Waits
   * until all coordinators are likely to send puts here, or later writes would be missed. Rejects with `StoreError`.
   */
  async #verify(): Promise<void> {
    const nowUs = this.node.world.clock.monotonicUs();
    const latestUs = nowUs - (this.retireAfterMs * 1000) / VERIFY_DELAY_DIVISOR;
    const ready = [...this.#due.values()]
      .filter(({ sinceUs }) => sinceUs <= latestUs)
      .filter((group) => this.rows.of(group)?.state === 'received')
      .filter((group) => (this.#retries.get(groupIdOf(group))?.notBeforeUs ?? 0) <= nowUs)
      .filter(({ partition }) => this.node.isReadyFor?.(partition) !== false)
      .slice(0, VERIFY_BATCH_SIZE);
    if (ready.length === 0) return;
    const requests = ready.map((group) => ({
      group,
      peers: this.#verifier.partnersOf(group),
    }));
    const equal = await this.#verifier.verify(requests);
    if (this.pause.isStopped) return;
    const complete: ReplicationGroup[] = [];
    for (const { group, peers } of requests) {
      const synced = equal.get(groupIdOf(group)) ?? new Set();
      if (peers.every(({ id }) => synced.has(id)) && this.#isComplete(group, synced)) complete.push(group);
      else this.#retryLater(group, undefined);
    }
    await Promise.all(complete.map(({ partition }) => this.beforeTakeover(partition)));
    await this.#declare(complete);
  }

  #isComplete(group: ReplicationGroup, synced: ReadonlySet<NodeId>): boolean {
    const { membership } = this.node;
    const row = this.rows.of(group);
    if (row?.state !== 'received' || !mustReceive(membership, group)) return false;
    const quorum = { n: group.n, w: minW(this.node, group.n) };
    return isComplete(rolesOf(membership, group), membership.self.id, quorum, row.source, synced);
  }

  async #declare(complete: readonly ReplicationGroup[]): Promise<void> {
    if (complete.length === 0) return;
    const { membership, counters, world } = this.node;
    // A source may have turned out to be empty itself, so a loss is certain only now.
    const lost = complete.filter((group) => rolesOf(membership, group).isLost);
    await this.refill.save();
    await membership.declare(complete.map(({ partition, n }) => ({ partition, n, holds: true })));
    counters.transfer_partitions_received += complete.length;
    counters.transfer_partitions_lost += lost.length;
    for (const { partition, n } of lost)
      world.log.warn(
        { partition, n },
        'no node holds the partition any more: taking it over with the data that remains',
      );
    for (const group of complete) {
      this.#due.delete(groupIdOf(group));
      this.#retries.delete(groupIdOf(group));
    }
    await this.rows.delete(complete);
  }
}
