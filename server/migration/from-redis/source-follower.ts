/** Follows one server: copies its snapshot, applies its replication stream, and resumes after a lost link. */

import { setTimeout } from 'node:timers/promises';
import type { NodeAddress } from '../../client/connection-options.js';
import { UnreadableFile } from '../../datatypes/rdb/file-parser.js';
import type { ClusterKeys, ShardView } from './cluster-keys.js';
import { CopyNeeded, FatalFollowError } from './errors.js';
import type { LinkProgress } from './following.js';
import { Lag } from './lag.js';
import { Replay, type ReplayStart } from './replay.js';
import { SnapshotImport } from './snapshot-import.js';
import { noteMissingIndexes } from './source-indexes.js';
import { IDLE_TIMEOUT_MS, type LinkEvent, SourceLink } from './source-link.js';
import { Spool } from './spool.js';
import type { ClusterTarget } from './target.js';
import { TouchedKeys } from './touched-keys.js';
import { type ReadValue, ValueReader } from './value-reader.js';

const PAUSE_MS = 1000;
/** Errors of the source that a retry does not resolve. */
const PERMANENT = /^(?:NOAUTH|WRONGPASS|NOPERM|ERR AUTH|ERR invalid password|ERR unknown)/;

type SavedPosition = NonNullable<LinkProgress['at']>;

export interface FollowerDeps {
  readonly target: ClusterTarget;
  /** Deletes the data left by an earlier copy. */
  readonly empty: (follower: SourceFollower) => Promise<void>;
  /** State shared by the followers of a source Redis Cluster. Undefined for a single server. */
  readonly keys: ClusterKeys | undefined;
  /** Directory for the spool file. */
  readonly directory: string;
  readonly warn: (message: string) => void;
}

export class SourceFollower {
  address: NodeAddress;
  readonly reader: ValueReader;
  readonly lag: Lag;
  state: LinkProgress['state'] = 'connecting';
  /** Why the copy may have been out of date when it was stopped. */
  finalProblem: string | undefined;
  readonly #parts: FollowerDeps;
  readonly #shard: ShardView | undefined;
  /** Why the last link was lost. */
  #error = 'connecting';
  #id = '';
  #saved: SavedPosition | undefined;
  #file: SnapshotImport | undefined;
  #fileOffset = 0;
  #replay: Replay | undefined;
  #link: SourceLink | undefined;
  #isStopped = false;
  /** Whether keys skipped in the snapshot must still be fetched. The replication stream will not resend them. */
  #lacksKeys = false;
  /** Whether another server has replaced the one that was followed last. */
  #isReplaced = false;

  /** `saved` is the position at which an earlier run stopped. */
  constructor(address: NodeAddress, saved: SavedPosition | undefined, parts: FollowerDeps) {
    this.#parts = parts;
    this.#shard = parts.keys?.viewFor(this);
    this.address = address;
    this.reader = new ValueReader(address);
    this.#saved = saved;
    this.lag = new Lag({
      fetchInfo: () => this.reader.info('replication'),
      applied: () => this.position,
      nowMs: () => performance.now(),
    });
  }

  /** Undefined until the initial copy is complete. */
  get replay(): Replay | undefined {
    return this.#replay;
  }

  /** The position from which another run could resume, or undefined if it would need a full copy. */
  get position(): SavedPosition | undefined {
    if (this.#lacksKeys) return undefined;
    return this.#replay === undefined ? this.#saved : { id: this.#id, ...this.#replay.applied };
  }

  /** Why the copy may lack writes that `lag` does not show. */
  get problem(): string | undefined {
    if (this.state === 'connecting') return `no link to ${this.#name}: ${this.#error}`;
    const problem = this.state === 'following' ? this.lag.problem : undefined;
    return problem && `the source ${this.#name} ${problem}`;
  }

  /** Whether this follower will receive all future writes of its server. */
  get isStreaming(): boolean {
    return this.state === 'copying' || (this.#replay ?? this.#saved) !== undefined;
  }

  hasWritten(offset: number): boolean {
    return !this.#lacksKeys && (this.#replay?.applied.offset ?? -1) >= offset;
  }

  onRefetched(value: ReadValue): void {
    this.#replay?.onRefetched(value);
  }

  /** Samples the lag, and drops a connection on which the source has gone silent. */
  poll(): void {
    if (this.lag.waitingMs > IDLE_TIMEOUT_MS) this.reader.close();
    void this.lag.poll();
  }

  /** Switches to the new master after a failover. */
  switchTo(address: NodeAddress): void {
    this.address = address;
    this.#isReplaced = true;
    this.state = 'connecting';
    if (this.#isStopped) this.finalProblem = `the master was replaced by ${this.#name} at the end`;
    this.#link?.close();
  }

  /**
   * Resolves after `stop`. Rejects on errors that need user action or, for a Redis Cluster source, with `CopyNeeded`.
   */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#follow();
      if (!this.#isStopped) await setTimeout(PAUSE_MS);
    }
    try {
      await this.#replay?.settle();
    } catch (error) {
      if (error instanceof FatalFollowError) throw error;
      this.finalProblem ??= `keys could not be read from ${this.#name}: ${String(error)}`;
    }
  }

  /** Makes `run` apply the data received so far and then return. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.finalProblem = this.state === 'connecting' ? `there was no link to ${this.#name} at the end` : this.problem;
    if (this.finalProblem !== undefined) this.reader.disable();
    if (this.state === 'following') this.#link?.finish();
    else this.#link?.close();
  }

  /** Makes `run` end soon, without a complete copy. */
  abandon(): void {
    this.#isStopped = true;
    this.#replay = this.#saved = undefined;
    this.#link?.close();
    this.reader.disable();
  }

  get #name(): string {
    return `${this.address.host}:${this.address.port}`;
  }

  async #follow(): Promise<void> {
    const from = this.#replay === undefined ? this.#saved : { id: this.#id, offset: this.#replay.position };
    const link = new SourceLink(this.address, from, new Spool(this.#parts.directory, this.#parts.warn));
    this.#link = link;
    try {
      for (;;) await this.#readFrom(link);
    } catch (error) {
      this.#error = error instanceof Error ? error.message : String(error);
      if (PERMANENT.test(this.#error) || error instanceof FatalFollowError || error instanceof UnreadableFile)
        throw error;
      if (error instanceof CopyNeeded) {
        if (this.#shard !== undefined) throw error;
        // Batches in flight must not be written after the cluster is emptied.
        await this.#replay?.drain();
        this.#replay = this.#saved = undefined;
        this.#parts.warn(`${error.message}: copying everything again`);
      }
    } finally {
      this.state = 'connecting';
      link.close();
      if (!this.#isStopped) this.reader.close();
    }
  }

  async #readFrom(link: SourceLink): Promise<void> {
    for (const event of await link.read()) {
      if (event.kind === 'command') await this.#replay?.push(event);
      else await this.#handleEvent(event);
    }
    const replay = this.#replay;
    if (replay === undefined || this.state !== 'following') return;
    if (this.#lacksKeys) await replay.settle();
    this.#lacksKeys = false;
    if (link.waiting === 0) await replay.rest();
    link.applied = replay.applied.offset;
  }

  async #handleEvent(event: Exclude<LinkEvent, { readonly kind: 'command' }>): Promise<void> {
    switch (event.kind) {
      case 'whole':
        await this.#replay?.drain();
        this.#replay = this.#saved = undefined;
        this.#id = event.position.id;
        this.#fileOffset = event.position.offset;
        this.state = 'copying';
        await this.#parts.empty(this);
        this.#file = new SnapshotImport(this.#parts.target, this.#shard);
        return;
      case 'file':
        await this.#file?.push(event.bytes);
        return;
      case 'file ended': {
        await this.#file?.end();
        const { skipped = [], streamDb = 0 } = this.#file ?? {};
        this.#file = undefined;
        this.#startReplay({ offset: this.#fileOffset, db: streamDb, maybeAppliedUntil: 0 }).markStale(skipped);
        this.#lacksKeys = skipped.length > 0;
        break;
      }
      case 'further':
        await this.#resume(event.id);
    }
    const listing = noteMissingIndexes(this.#parts.target, (...words) => this.reader.call(...words));
    await Promise.all([listing, this.lag.poll()]);
    this.state = 'following';
  }

  /** `id`: the source's replication id, which changes in a failover. Empty before Redis 4. */
  async #resume(id: string): Promise<void> {
    const saved = this.#saved;
    if (this.#replay !== undefined) {
      if (this.#isReplaced || (id !== '' && id !== this.#id)) this.#replay.markAheadStale();
      this.#replay.reconnect();
      this.#id = id || this.#id;
    } else if (saved !== undefined) {
      // After its last progress report, the earlier run may have applied writes that the new master never received.
      if (id !== '' && id !== saved.id) throw new CopyNeeded('the source failed over while the copy was not running');
      this.#parts.target.expiry.noteUnseen(await this.reader.info('keyspace'));
      const maybeAppliedUntil = await this.reader.offset();
      this.#id = saved.id;
      this.#startReplay({ ...saved, maybeAppliedUntil });
    }
    this.#isReplaced = false;
  }

  #startReplay(start: ReplayStart): Replay {
    const keys = new TouchedKeys((...words) => this.reader.call(...words));
    this.#replay = new Replay({ target: this.#parts.target, keys, reader: this.reader, shard: this.#shard }, start);
    return this.#replay;
  }
}
