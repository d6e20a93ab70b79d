/** Follows one server: copies what it has, then repeats what is written there, and goes on where a lost link has ended. */
import { setTimeout } from 'node:timers/promises';
import { UnreadableFile } from '../rdb/file-parser.js';
import type { NodeAddress } from '../status/connection-options.js';
import type { ClusterKeys, Share } from './cluster-keys.js';
import { CopiedFile } from './copied-file.js';
import { CopyNeeded, Unfollowable } from './fault.js';
import type { LinkNote } from './following.js';
import { Lag } from './lag.js';
import { Replay } from './replay.js';
import { type LinkEvent, RefusedBySource, SourceLink } from './source-link.js';
import type { Target } from './target.js';
import { TouchedKeys } from './touched-keys.js';
import { type ReadValue, ValueReader } from './value-reader.js';

const PAUSE_MS = 1000;
/** The user has to do something about these. */
const LASTING = /^(?:NOAUTH|WRONGPASS|NOPERM|ERR AUTH|ERR invalid password|ERR unknown)/;

type KeptPosition = NonNullable<LinkNote['at']>;

export class SourceFollower {
  address: NodeAddress;
  readonly reader: ValueReader;
  readonly lag: Lag;
  state: LinkNote['state'] = 'connecting';
  /** Whether it was following the master when it was stopped. */
  wasLinked = false;
  /** Why there is no link. */
  fault = '';
  /** Hears of each other reason. */
  onFault: (reason: string) => void = () => undefined;
  readonly #share: Share | undefined;
  readonly #target: Target;
  readonly #empty: (follower: SourceFollower) => Promise<void>;
  #id = '';
  #kept: KeptPosition | undefined;
  #file: CopiedFile | undefined;
  #fileOffset = 0;
  #replay: Replay | undefined;
  #link: SourceLink | undefined;
  #isStopped = false;
  /** Whether keys of the file are still to be read anew. No stream would bring them again. */
  #lacksKeys = false;
  /** Whether another server has taken the place of the one that was followed last. */
  #isReplaced = false;

  /** `kept`: where to go on. `empty`: takes away what an earlier copy has left. `keys`: of the cluster that the server is a master of. */
  constructor(
    address: NodeAddress,
    target: Target,
    kept: KeptPosition | undefined,
    empty: (follower: SourceFollower) => Promise<void>,
    keys?: ClusterKeys,
  ) {
    this.#share = keys?.shareOf(this);
    this.address = address;
    this.reader = new ValueReader(address);
    this.lag = new Lag(() => this.reader.offset());
    this.#target = target;
    this.#kept = kept;
    this.#empty = empty;
  }

  /** What was repeated. Undefined: there is no whole copy yet. */
  get replay(): Replay | undefined {
    return this.#replay;
  }

  /** Where another one could go on. Undefined: it would have to copy all anew. */
  get position(): KeptPosition | undefined {
    if (this.#lacksKeys) return undefined;
    return this.#replay === undefined ? this.#kept : { id: this.#id, ...this.#replay.applied };
  }

  /** Whether all that the server writes from now on will come. */
  get isHeard(): boolean {
    return this.state === 'copying' || (this.#replay ?? this.#kept) !== undefined;
  }

  hasWritten(offset: number): boolean {
    return !this.#lacksKeys && (this.#replay?.applied.offset ?? -1) >= offset;
  }

  holds(value: ReadValue): void {
    this.#replay?.holds(value);
  }

  /** Goes on at a server that has taken the place of this one. */
  turnTo(address: NodeAddress): void {
    this.address = address;
    this.#isReplaced = true;
    this.wasLinked = false;
    this.state = 'connecting';
    this.#link?.close();
  }

  /** Resolves when it was stopped. Rejects with what the user has to do something about; in a cluster also with `CopyNeeded`. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#follow();
      if (!this.#isStopped) await setTimeout(PAUSE_MS);
    }
    await this.#replay?.settle();
  }

  /** Has `run` write what has come, and end. */
  stop(): void {
    if (!this.#isStopped) this.wasLinked = this.state === 'following';
    this.#isStopped = true;
    if (this.state === 'copying') this.#link?.close();
    else this.#link?.finish();
  }

  /** Has `run` end soon, without a whole copy. */
  abandon(): void {
    this.#isStopped = true;
    this.#replay = this.#kept = undefined;
    this.#link?.close();
    this.reader.close();
  }

  async #follow(): Promise<void> {
    const from = this.#replay === undefined ? this.#kept : { id: this.#id, offset: this.#replay.position };
    const link = new SourceLink(this.address, from);
    this.#link = link;
    try {
      for (;;) await this.#takeFrom(link);
    } catch (error) {
      const isLasting = error instanceof RefusedBySource && LASTING.test(error.message);
      if (isLasting || error instanceof Unfollowable || error instanceof UnreadableFile) throw error;
      if (error instanceof CopyNeeded && this.#share !== undefined) throw error;
      if (error instanceof CopyNeeded) this.#replay = this.#kept = undefined;
      const fault = error instanceof Error ? error.message : String(error);
      if (fault !== this.fault && !this.#isStopped) this.onFault(fault);
      this.fault = fault;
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
    if (this.#replay === undefined) return;
    const replay = this.#replay;
    if (this.#lacksKeys) await replay.settle();
    this.#lacksKeys = false;
    if (link.waiting === 0) await replay.rest();
    link.applied = this.lag.applied = replay.applied.offset;
  }

  async #takeOther(event: Exclude<LinkEvent, { readonly kind: 'command' }>): Promise<void> {
    switch (event.kind) {
      case 'whole':
        this.#replay = this.#kept = undefined;
        this.#id = event.position.id;
        this.#fileOffset = event.position.offset;
        this.state = 'copying';
        await this.#empty(this);
        this.#file = new CopiedFile(this.#target, this.#share);
        return;
      case 'file':
        await this.#file?.take(event.bytes);
        return;
      case 'file ended': {
        await this.#file?.end();
        const moving = this.#file?.moving ?? [];
        this.#file = undefined;
        const offset = await this.reader.offset();
        this.#repeat({ offset: this.#fileOffset, db: 0, wasRunUntil: 0 }, offset).doubt(moving);
        this.#lacksKeys = moving.length > 0;
        return;
      }
      case 'further': {
        const { offset: keptOffset = 0, db = 0, id = '' } = this.#kept ?? {};
        // A source that has taken the place of another one has a new id.
        if (this.#isReplaced || (event.id !== '' && event.id !== this.#id)) this.#replay?.doubtAhead();
        this.#isReplaced = false;
        this.#id = event.id || this.#id || id;
        const offset = await this.reader.offset();
        this.#repeat({ offset: keptOffset, db, wasRunUntil: offset }, offset);
      }
    }
  }

  #repeat(start: ConstructorParameters<typeof Replay>[1], offset: number): Replay {
    const keys = new TouchedKeys((...words) => this.reader.ask(...words));
    this.#replay ??= new Replay({ target: this.#target, keys, reader: this.reader, share: this.#share }, start);
    this.#replay.goOn(offset);
    this.state = 'following';
    this.fault = '';
    return this.#replay;
  }
}
