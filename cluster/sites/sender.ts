/**
 * HOT PATH (`written`). Sends this node's share of the changed rows to one site. Unfinished work has a time `since`: it
 * concerns no write that was acknowledged earlier.
 */

import { chunksOf } from '../bytes/chunks.js';
import { decode } from '../bytes/codecs.js';
import { GROUP_ROWS_MAX } from '../quorum/limits.js';
import type { Address } from '../ring/address.js';
import type { Partition } from '../ring/slots.js';
import { whenKnown } from '../storage/replica/when-known.js';
import type { SiteId } from '../versioning/actor.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { LOG_ENTRY_BYTES, SEND_DELAY_MS, WINDOW_BYTES, WINDOW_ROWS } from './limits.js';
import type { Mesh } from './mesh.js';
import { RecentRows } from './recent-rows.js';
import { RowBatch } from './row-batch.js';
import { asLinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';
import type { LinkProgress } from './site-state.js';

interface Backlog {
  since: number;
  /** By address name, so that a hot key is sent once per batch. */
  readonly rows: Map<string, Address>;
}

export interface SenderStats {
  logBytes: number;
  rowsSent: number;
  bytesSent: number;
  rowsRefused: number;
  rowsReceived: number;
}

export class Sender {
  readonly progress: LinkProgress = { sent: 0, received: 0, spread: 0 };
  readonly stats: SenderStats = { logBytes: 0, rowsSent: 0, bytesSent: 0, rowsRefused: 0, rowsReceived: 0 };
  /** Partitions with changes that the log does not hold. An entry is replaced whenever it is marked again. */
  readonly dirty = new Map<Partition, { readonly since: number }>();
  /** Partitions that await a routine comparison. */
  readonly due = new Set<Partition>();
  /** Partitions of which the other site may have rows that this node lost in its restart. */
  readonly restarted = new Set<Partition>();
  /** The time of the last acknowledged marker. An empty log proves nothing about a silent link. */
  markedUpTo = 0;
  /** The start of the last exchange that has covered all of this node's partitions, or 0. */
  verifiedAt = 0;
  /** `LinkReport.isRepairing` of this node, and of any other node of the site. */
  isRepairing = false;
  isSiteRepairing = false;
  /** How far the other site's wall clock is ahead, at least. */
  skewMs: number | undefined;
  readonly #backlogs = new Map<Partition, Backlog>();
  readonly #inFlight = new Set<RowBatch>();
  /** While the link keeps up, rows never enter a backlog. */
  readonly #recent = new RecentRows();
  #isLoading = false;
  #isScheduled = false;

  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    readonly site: SiteId,
  ) {}

  get isStopped(): boolean {
    return this.node.pause.isStopped || !this.node.registry.links.has(this.site);
  }

  /** This node has sent its share of the writes before the returned hybrid time. */
  doneUpTo(): number {
    let done = Math.min(this.markedUpTo, this.#recent.since);
    for (const work of [this.#backlogs.values(), this.#inFlight, this.dirty.values()]) {
      for (const { since } of work) done = Math.min(done, since);
    }
    return done;
  }

  /** `record` is valid only during the call. */
  written(address: Address, hash: number, record: ObjectBytes, since: number): void {
    if (this.#backlogs.size === 0 && this.#recent.add(address, hash, record, since)) this.schedule();
    else this.add(address, since);
  }

  /** Adds a row to the backlog of its partition. */
  add(address: Address, since: number): void {
    const { key, name, partition } = address;
    const backlog = this.#backlogs.get(partition) ?? { since, rows: new Map() };
    backlog.since = Math.min(backlog.since, since);
    if (backlog.rows.has(name)) return;
    const bytes = LOG_ENTRY_BYTES + key.length;
    if (this.stats.logBytes + bytes > this.node.options.logBytesMax) {
      this.markDirty(partition, since);
      return;
    }
    if (backlog.rows.size === 0) this.#backlogs.set(partition, backlog);
    backlog.rows.set(name, address);
    this.stats.logBytes += bytes;
    this.schedule();
  }

  markDirty(partition: Partition, since: number): void {
    this.dirty.set(partition, { since: Math.min(since, this.dirty.get(partition)?.since ?? since) });
  }

  schedule(): void {
    if (this.#isScheduled || (this.#backlogs.size === 0 && this.#recent.isEmpty)) return;
    this.#isScheduled = true;
    this.node.world.timers.after(SEND_DELAY_MS, () => {
      this.#isScheduled = false;
      this.#flush();
    });
  }

  /** A refused row makes its partition dirty, and does not hold up later rows. Rejects with `LinkError`. */
  async send({ bytes, count, since }: RowBatch): Promise<void> {
    const refused = await this.mesh.call(this.site, this.node.calls.mergeEncoded, bytes);
    this.stats.rowsSent += count;
    this.stats.rowsRefused += refused.length;
    this.stats.bytesSent += bytes.length;
    for (const { partition } of refused) this.markDirty(partition, since);
  }

  #flush(): void {
    if (this.isStopped) return;
    const isUp = this.mesh.reaches(this.site);
    if (!this.#recent.isEmpty) {
      // A backlog may hold the rest of a commit.
      if (isUp && this.#backlogs.size === 0 && !this.#isWindowFull()) void this.#transmit(this.#recent.take());
      else this.#postpone(this.#recent.take());
    }
    if (isUp && this.#backlogs.size > 0) this.#sendBacklogs();
  }

  #sendBacklogs(): void {
    let batch: RowBatch | undefined;
    for (const [partition, backlog] of [...this.#backlogs]) {
      if (this.#isWindowFull()) break;
      const part = this.#take(partition, backlog);
      if (part === undefined || batch?.append(part)) continue;
      if (batch !== undefined) void this.#transmit(batch);
      batch = part;
    }
    if (batch !== undefined) void this.#transmit(batch);
    this.schedule();
  }

  #isWindowFull(): boolean {
    let [rows, bytes] = [0, 0];
    for (const batch of this.#inFlight) [rows, bytes] = [rows + batch.count, bytes + batch.byteLength];
    return rows >= WINDOW_ROWS || bytes >= WINDOW_BYTES;
  }

  /**
   * Reads a partition's changed rows in one step, so that commits stay together. Returns undefined if some must be
   * loaded.
   */
  #take(partition: Partition, backlog: Backlog): RowBatch | undefined {
    const [addresses] = chunksOf(backlog.rows.values(), GROUP_ROWS_MAX);
    const part = new RowBatch(backlog.since, addresses.length);
    let count = 0;
    for (const address of addresses) {
      const record = this.node.replica.peek(address);
      if (record === undefined) return this.#load(partition, backlog, addresses);
      if (record !== null && !part.add(address, record)) break;
      count++;
    }
    this.#remove(partition, backlog, addresses.slice(0, count));
    return part;
  }

  #load(partition: Partition, backlog: Backlog, addresses: readonly Address[]): undefined {
    if (this.#isLoading) return;
    this.#isLoading = true;
    whenKnown(this.node.replica, addresses, (failure) => {
      this.#isLoading = false;
      if (failure !== undefined && this.#backlogs.get(partition) === backlog) {
        this.markDirty(partition, backlog.since);
        this.#remove(partition, backlog, [...backlog.rows.values()]);
      }
      this.#flush();
    });
  }

  /** A partition that still has rows moves to the end, so that it cannot starve the others. */
  #remove(partition: Partition, backlog: Backlog, addresses: readonly Address[]): void {
    for (const { key, name } of addresses) {
      backlog.rows.delete(name);
      this.stats.logBytes -= LOG_ENTRY_BYTES + key.length;
    }
    this.#backlogs.delete(partition);
    if (backlog.rows.size > 0) this.#backlogs.set(partition, backlog);
  }

  async #transmit(batch: RowBatch): Promise<void> {
    this.#inFlight.add(batch);
    const error = await this.send(batch).catch(asLinkError);
    this.#inFlight.delete(batch);
    if (error !== undefined) this.#postpone(batch);
  }

  #postpone(batch: RowBatch): void {
    for (const { address } of decode(this.node.calls.merge.request, batch.rows)) this.add(address, batch.since);
  }
}
