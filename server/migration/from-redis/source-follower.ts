/** Follows one server: copies its snapshot, applies its replication stream, and resumes after a lost link. */
import { setTimeout } from 'node:timers/promises';
import type { NodeAddress } from '../../client/connection-options.js';
import { UnreadableFile } from '../../datatypes/rdb/file-parser.js';
import type { ClusterKeys, Share } from './cluster-keys.js';
import { CopiedFile } from './copied-file.js';
import { CopyNeeded, Unfollowable } from './fault.js';
import type { LinkNote } from './following.js';
import { Lag } from './lag.js';
import { Replay, type ReplayStart } from './replay.js';
import { type LinkEvent, SILENT_MS, SourceLink } from './source-link.js';
import { Spool } from './spool.js';
import type { Target } from './target.js';
import { TouchedKeys } from './touched-keys.js';
import { type ReadValue, ValueReader } from './value-reader.js';

const PAUSE_MS = 1000;
/** Errors of the source that a retry does not resolve. */
const PERMANENT = /^(?:NOAUTH|WRONGPASS|NOPERM|ERR AUTH|ERR invalid password|ERR unknown)/;

type KeptPosition = NonNullable<LinkNote['at']>;

export interface FollowerParts {
  readonly target: Target;
  /** Deletes what an earlier copy has left. */
  readonly empty: (follower: SourceFollower) => Promise<void>;
  /** Of the Redis Cluster that the server is a master of. */
  readonly keys: ClusterKeys | undefined;
  /** For the spool. */
  readonly directory: string;
  readonly warn: (message: string) => void;
}

export class SourceFollower {
  address: NodeAddress;
  readonly reader: ValueReader;
  readonly lag: Lag;
  state: LinkNote['state'] = 'connecting';
  /** Why the copy was not known to be current when it was stopped. */
  finalProblem: string | undefined;
  readonly #parts: FollowerParts;
  readonly #share: Share | undefined;
  /** Why the last link was lost. */
  #fault = 'connecting';
  #id = '';
  #kept: KeptPosition | undefined;
  #file: CopiedFile | undefined;
  #fileOffset = 0;
  #replay: Replay | undefined;
  #link: SourceLink | undefined;
  #isStopped = false;
  /** Whether keys of the snapshot still have to be read. The stream would not bring them again. */
  #lacksKeys = false;
  /** Whether another server has replaced the one that was followed last. */
  #isReplaced = false;

  /** `kept`: where an earlier run has stopped. */
  constructor(address: NodeAddress, kept: KeptPosition | undefined, parts: FollowerParts) {
    this.#parts = parts;
    this.#share = parts.keys?.shareOf(this);
    this.address = address;
    this.reader = new ValueReader(address);
    this.#kept = kept;
    this.lag = new Lag({
      ask: () => this.reader.info('replication'),
      applied: () => this.position,
      nowMs: () => performance.now(),
    });
  }

  /** Undefined: there is no complete copy yet. */
  get replay(): Replay | undefined {
    return this.#replay;
  }

  /** Where another run could resume. Undefined: it would need a full copy. */
  get position(): KeptPosition | undefined {
    if (this.#lacksKeys) return undefined;
    return this.#replay === undefined ? this.#kept : { id: this.#id, ...this.#replay.applied };
  }

  /** Why the copy may lack writes that `lag` does not show. */
  get problem(): string | undefined {
    if (this.state === 'connecting') return `no link to ${this.#name}: ${this.#fault}`;
    const problem = this.state === 'following' ? this.lag.problem : undefined;
    return problem && `the source ${this.#name} ${problem}`;
  }

  /** Whether everything that the server writes from now on will arrive. */
  get isHeard(): boolean {
    return this.state === 'copying' || (this.#replay ?? this.#kept) !== undefined;
  }

  hasWritten(offset: number): boolean {
    return !this.#lacksKeys && (this.#replay?.applied.offset ?? -1) >= offset;
  }

  holds(value: ReadValue): void {
    this.#replay?.holds(value);
  }

  /** Samples the lag, and drops a connection on which the source has gone silent. */
  look(): void {
    if (this.lag.waitingMs > SILENT_MS) this.reader.close();
    void this.lag.look();
  }

  /** Continues at a server that has replaced this one. */
  turnTo(address: NodeAddress): void {
    this.address = address;
    this.#isReplaced = true;
    this.state = 'connecting';
    if (this.#isStopped) this.finalProblem = `the master was replaced by ${this.#name} at the end`;
    this.#link?.close();
  }

  /** Resolves when it was stopped. Rejects with an error that the user has to resolve, and in a Redis Cluster with `CopyNeeded`. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#follow();
      if (!this.#isStopped) await setTimeout(PAUSE_MS);
    }
    try {
      await this.#replay?.settle();
    } catch (error) {
      if (error instanceof Unfollowable) throw error;
      this.finalProblem ??= `keys could not be read from ${this.#name}: ${String(error)}`;
    }
  }

  /** Makes `run` write what has been received, and end. */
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
    this.#replay = this.#kept = undefined;
    this.#link?.close();
    this.reader.disable();
  }

  get #name(): string {
    return `${this.address.host}:${this.address.port}`;
  }

  async #follow(): Promise<void> {
    const from = this.#replay === undefined ? this.#kept : { id: this.#id, offset: this.#replay.position };
    const link = new SourceLink(this.address, from, new Spool(this.#parts.directory, this.#parts.warn));
    this.#link = link;
    try {
      for (;;) await this.#takeFrom(link);
    } catch (error) {
      this.#fault = error instanceof Error ? error.message : String(error);
      if (PERMANENT.test(this.#fault) || error instanceof Unfollowable || error instanceof UnreadableFile) throw error;
      if (error instanceof CopyNeeded) {
        if (this.#share !== undefined) throw error;
        // Batches in flight must not be written after the cluster is emptied.
        await this.#replay?.drain();
        this.#replay = this.#kept = undefined;
        this.#parts.warn(`${error.message}: copying everything again`);
      }
    } finally {
      this.state = 'connecting';
      link.close();
      if (!this.#isStopped) this.reader.close();
    }
  }

  async #takeFrom(link: SourceLink): Promise<void> {
    for (const event of await link.take()) {
      if (event.kind === 'command') await this.#replay?.take(event);
      else await this.#takeOther(event);
    }
    const replay = this.#replay;
    if (replay === undefined || this.state !== 'following') return;
    if (this.#lacksKeys) await replay.settle();
    this.#lacksKeys = false;
    if (link.waiting === 0) await replay.rest();
    link.applied = replay.applied.offset;
  }

  async #takeOther(event: Exclude<LinkEvent, { readonly kind: 'command' }>): Promise<void> {
    switch (event.kind) {
      case 'whole':
        await this.#replay?.drain();
        this.#replay = this.#kept = undefined;
        this.#id = event.position.id;
        this.#fileOffset = event.position.offset;
        this.state = 'copying';
        await this.#parts.empty(this);
        this.#file = new CopiedFile(this.#parts.target, this.#share);
        return;
      case 'file':
        await this.#file?.take(event.bytes);
        return;
      case 'file ended': {
        await this.#file?.end();
        const { skipped = [], streamDb = 0 } = this.#file ?? {};
        this.#file = undefined;
        this.#startReplay({ offset: this.#fileOffset, db: streamDb, wasRunUntil: 0 }).doubt(skipped);
        this.#lacksKeys = skipped.length > 0;
        break;
      }
      case 'further':
        await this.#resume(event.id);
    }
    await this.lag.look();
    this.state = 'following';
  }

  /** `id`: the source's replication id, which changes in a failover. Empty before Redis 4. */
  async #resume(id: string): Promise<void> {
    const kept = this.#kept;
    if (this.#replay !== undefined) {
      if (this.#isReplaced || (id !== '' && id !== this.#id)) this.#replay.doubtAhead();
      this.#replay.reconnect();
      this.#id = id || this.#id;
    } else if (kept !== undefined) {
      // The earlier run may have applied writes after its last note that the new master never received.
      if (id !== '' && id !== kept.id) throw new CopyNeeded('the source failed over while the copy was not running');
      this.#parts.target.expiry.noteUnseen(await this.reader.info('keyspace'));
      const wasRunUntil = await this.reader.offset();
      this.#id = kept.id;
      this.#startReplay({ ...kept, wasRunUntil });
    }
    this.#isReplaced = false;
  }

  #startReplay(start: ReplayStart): Replay {
    const keys = new TouchedKeys((...words) => this.reader.ask(...words));
    this.#replay = new Replay({ target: this.#parts.target, keys, reader: this.reader, share: this.#share }, start);
    return this.#replay;
  }
}
