/**
 * Finds the rows that another site lacks by comparing Merkle trees, and sends them. It only pushes, because the other
 * site does the same. Dirty partitions are compared at once, and all others periodically or on request.
 */

import { BULK_ROWS_PER_UNIT } from '../background/limits.js';
import { Semaphore } from '../background/semaphore.js';
import type { BackgroundWork, Throttle } from '../background/throttle.js';
import { readU32 } from '../bytes/words.js';
import { mayHaveRows } from '../collections/key-state.js';
import type { FinalRow } from '../quorum/write-all.js';
import { HASH_BYTES, keyHash, leafOf } from '../repair/anti-entropy/merkle-tree.js';
import { type Partition, partitionOf, slotsOf } from '../ring/slots.js';
import type { ScannedRow, TakeRows } from '../storage/replica/partition-scan.js';
import { versionFingerprint } from '../versioning/encoded.js';
import { RateLimitedLog } from '../wire/rate-limited-log.js';
import { heldPartitions } from './change-log.js';
import {
  EXCHANGE_PERIOD_MS,
  EXCHANGE_RETRY_MS,
  EXCHANGE_SCANS_MAX,
  EXCHANGED_PARTITIONS_MAX,
  PROGRESS_POLL_MS,
} from './limits.js';
import type { Mesh } from './mesh.js';
import { RowBatch } from './row-batch.js';
import { type Deliver, newWindow, RowPipeline } from './row-pipeline.js';
import { asLinkError, ignoreUnknownCall, LinkError } from './rpc.js';
import type { Sender } from './sender.js';
import type { SiteNode } from './site-node.js';
import type { SiteTrees } from './site-trees.js';

const EMPTY_HASH = Buffer.alloc(HASH_BYTES);

export class SiteExchange {
  readonly #log: RateLimitedLog;
  readonly #window = newWindow();
  /** Interleaving all scans would keep many pages in memory, which makes garbage collection expensive. */
  readonly #scans = new Semaphore(EXCHANGE_SCANS_MAX);
  /** The hybrid time at which the last complete comparison of each partition began. */
  readonly #comparedAt = new Map<Partition, number>();

  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    private readonly trees: SiteTrees,
    private readonly throttle: Throttle,
    private readonly sender: Sender,
  ) {
    this.#log = new RateLimitedLog(node.world.clock, node.world.log);
  }

  /** Runs until the link is removed or the node stops. */
  async run(): Promise<void> {
    const { pause, world } = this.node;
    const { sender } = this;
    const { dirty, due, restarted } = sender;
    let startedUs = world.clock.monotonicUs();
    let pauseMs = PROGRESS_POLL_MS;
    while ((await pause.sleep(pauseMs)) && !sender.isStopped) {
      // Poll often at first, so that seeding starts as soon as a new link is up.
      pauseMs = Math.min(EXCHANGE_RETRY_MS, pauseMs + PROGRESS_POLL_MS);
      if (world.clock.monotonicUs() - startedUs >= EXCHANGE_PERIOD_MS * 1000) {
        startedUs = world.clock.monotonicUs();
        for (const partition of heldPartitions(this.node)) due.add(partition);
      }
      if (dirty.size + due.size + restarted.size === 0 && sender.verifiedAt > 0) continue;
      await this.#repairAll();
      await this.#forEach([...restarted], (partition) => this.#requestComparison(partition));
      await this.#forEach([...due], (partition) => this.#verifyDue(partition));
      // A partition that has just moved here was last compared by its previous holder.
      const times = heldPartitions(this.node).map((each) => this.#comparedAt.get(each) ?? sender.verifiedAt);
      sender.verifiedAt = Math.min(Number.MAX_SAFE_INTEGER, ...times);
    }
  }

  /** Differences go through the log, because sending them directly could split a commit that is still in it. */
  verify(partition: Partition): Promise<void> {
    const { sender } = this;
    return this.#compare(partition, 'exchange', async (rows) => {
      for (const { address } of rows) sender.add(address, sender.progress.sent);
    });
  }

  async #verifyDue(partition: Partition): Promise<void> {
    const { dirty, due } = this.sender;
    if (dirty.size > 0) return;
    const at = this.node.hybridClock.nowUs();
    // A request that arrives during the comparison needs another one.
    due.delete(partition);
    await this.verify(partition).catch((error: unknown) => {
      due.add(partition);
      throw error;
    });
    this.#comparedAt.set(partition, at);
  }

  /** If the trees still differ after this node has sent its rows, the other site may have more. */
  async #requestComparison(partition: Partition): Promise<void> {
    const { dirty, restarted, site } = this.sender;
    if (dirty.has(partition)) return;
    const { calls } = this.node;
    const range = this.#rangeOf(partition);
    const root = { ...range, withLeaves: false };
    const ourRoot = await this.trees.hashes(root);
    if (!ourRoot.equals(await this.mesh.call(site, calls.tree, root)))
      await this.mesh.call(site, calls.compare, range).catch(ignoreUnknownCall);
    restarted.delete(partition);
  }

  /** First primaries go first. The other replicas then find few differences, and do not send the same rows again. */
  async #repairAll(): Promise<void> {
    const { node, sender } = this;
    const repair = (areFirst: boolean): Promise<void> =>
      this.#forEach(
        [...sender.dirty.keys()].filter((each) => node.routes.isFirst(each) === areFirst),
        (each) => this.#repair(each),
      );
    sender.isRepairing = true;
    await repair(true);
    sender.isRepairing = false;
    if (!sender.isSiteRepairing) await repair(false);
  }

  async #repair(partition: Partition): Promise<void> {
    const { dirty } = this.sender;
    const [mark, at] = [dirty.get(partition), this.node.hybridClock.nowUs()];
    // Send headers last, so that a large collection does not appear without its elements.
    const headers: FinalRow[] = [];
    const isHeader = ({ object }: FinalRow): boolean => mayHaveRows(object);
    await this.#compare(partition, 'copies', (rows) => {
      headers.push(...rows.filter(isHeader));
      return this.#send(rows.filter((row) => !isHeader(row)));
    });
    const pipeline = new RowPipeline(this.#window);
    await pipeline.push(headers, (rows) => this.#send(rows));
    await pipeline.drain();
    if (dirty.get(partition) !== mark) return;
    dirty.delete(partition);
    this.#comparedAt.set(partition, at);
  }

  #send(rows: readonly FinalRow[]): Promise<unknown> {
    const { sender } = this;
    const sent: Promise<void>[] = [];
    for (let at = 0; at < rows.length;) {
      const batch = new RowBatch(sender.progress.sent, rows.length - at);
      while (at < rows.length && batch.add(rows[at].address, rows[at].object)) at++;
      sent.push(sender.send(batch));
    }
    return Promise.all(sent);
  }

  async #forEach(partitions: Partition[], work: (partition: Partition) => Promise<void>): Promise<void> {
    const queue = partitions.values();
    const worker = async (): Promise<void> => {
      for (const partition of queue) {
        if (this.sender.isStopped || !this.mesh.reaches(this.sender.site)) return;
        await work(partition).catch((error: unknown) => {
          const reason = asLinkError(error).message;
          this.#log.warn(reason, { site: this.sender.site, partition, reason }, 'an exchange with another site failed');
        });
      }
    };
    await Promise.all(Array.from({ length: Math.min(partitions.length, EXCHANGED_PARTITIONS_MAX) }, worker));
  }

  async #compare(partition: Partition, work: BackgroundWork, deliver: Deliver): Promise<void> {
    const range = this.#rangeOf(partition);
    const [root, leaves] = [
      { ...range, withLeaves: false },
      { ...range, withLeaves: true },
    ];
    const ourRoot = await this.trees.hashes(root);
    if (ourRoot.equals(EMPTY_HASH)) return;
    const remote = (request: typeof root): Promise<Buffer> =>
      this.mesh.call(this.sender.site, this.node.calls.tree, request);
    const theirRoot = await remote(root);
    if (ourRoot.equals(theirRoot)) return;
    const trees = theirRoot.equals(EMPTY_HASH)
      ? undefined
      : await Promise.all([this.trees.hashes(leaves), remote(leaves)]);
    const pipeline = new RowPipeline(this.#window);
    const takeRows: TakeRows = async (scanned) => {
      if (!(await this.throttle.admit(work, Math.ceil(scanned.length / BULK_ROWS_PER_UNIT))) || this.sender.isStopped)
        throw new LinkError('the link has stopped');
      const { missing, unsure } = this.#differing(scanned, trees);
      await pipeline.push(missing, deliver);
      await pipeline.push(unsure, (rows) => this.#offer(rows).then(deliver));
      return true;
    };
    await this.#scans
      .run(1, () => this.node.replica.scans.scanPartition(partition, takeRows))
      .finally(() => pipeline.drain());
  }

  /** `trees` are the leaves of both sites, or undefined if the other site has no rows in the range. */
  #differing(
    scanned: readonly ScannedRow[],
    trees: [Buffer, Buffer] | undefined,
  ): Record<'missing' | 'unsure', FinalRow[]> {
    const missing: FinalRow[] = [];
    const unsure: FinalRow[] = [];
    for (const { address, record: object } of scanned) {
      if (!this.node.site.isShared(address)) continue;
      if (trees === undefined) {
        missing.push({ address, object });
        continue;
      }
      const [ours, theirs] = trees;
      const at = leafOf(keyHash(address)) * HASH_BYTES;
      if (!isSameHash(theirs, at, ours, at))
        (isSameHash(theirs, at, EMPTY_HASH, 0) ? missing : unsure).push({ address, object });
    }
    return { missing, unsure };
  }

  /** Returns the smallest slot range that contains the partition and consists of whole partitions at both sites. */
  #rangeOf(partition: Partition): ReturnType<typeof slotsOf> {
    const { registry, routes } = this.node;
    const { site } = this.sender;
    const count = Math.min(routes.partitionCount, registry.state.table.get(site)?.partitionCount ?? 1);
    return slotsOf(partitionOf(slotsOf(partition, routes.partitionCount).first, count), count);
  }

  /** Returns the rows of which the other site has no version or a different one. */
  async #offer(rows: readonly FinalRow[]): Promise<FinalRow[]> {
    const versions = rows.map(({ address, object }) => ({ address, fingerprint: versionFingerprint(object) }));
    const differing = await this.mesh.call(this.sender.site, this.node.calls.offer, versions);
    const wanted = new Set(differing.map(({ name }) => name));
    return rows.filter(({ address }) => wanted.has(address.name));
  }
}

function isSameHash(a: Buffer, atA: number, b: Buffer, atB: number): boolean {
  return readU32(a, atA) === readU32(b, atB) && readU32(a, atA + 4) === readU32(b, atB + 4);
}
