/** Copies a server, or all masters of a Redis Cluster, into ours, and tells ours how far that is. */
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import type { NodeClient } from '../dump-files/node-client.js';
import type { NodeAddress } from '../status/connection-options.js';
import type { ClusterKeys } from './cluster-keys.js';
import { ClusterWatch } from './cluster-watch.js';
import { CopyNeeded, TakenOver } from './fault.js';
import type { FollowNote, LinkNote } from './following.js';
import { SourceFollower } from './source-follower.js';
import type { SourceNodes } from './source-nodes.js';
import { Target } from './target.js';

const LOOK_MS = 1000;
/** The note is told so often, and when a link has changed its state. */
const NOTE_MS = 5000;
const LAST_LOOKS_MAX = 30;

export interface CopyingParts {
  /** Opens a connection to a node of ours. */
  readonly open: () => Promise<NodeClient>;
  readonly source: NodeAddress;
  /** Undefined: the source is in no cluster. */
  readonly nodes: SourceNodes | undefined;
  /** By which our cluster knows this program. */
  readonly id: string;
  /** Whether keys that the source does not have stay. */
  readonly merges: boolean;
  /** How far the last one was. */
  readonly note: FollowNote | undefined;
  /** Hears why a link was lost. */
  readonly onFault?: (reason: string) => void;
  /** Hears why a cluster is copied anew. */
  readonly onAnew: (reason: string) => void;
}

export class Copying {
  readonly target: Target;
  readonly #parts: CopyingParts;
  #followers: SourceFollower[] = [];
  #watch: ClusterWatch | undefined;
  /** Those whose keys are here, or will be. What they copy anew must not add to that. */
  readonly #copied = new Set<SourceFollower>();
  #emptied: Promise<void> = Promise.resolve();
  #hasBegun = false;
  #isStopped = false;
  /** Undefined: nobody has asked to finish. */
  #looksLeft: number | undefined;
  #told = '';
  #toldMs = 0;

  constructor(parts: CopyingParts) {
    this.#parts = parts;
    this.target = new Target(() => this.#open());
  }

  get followers(): readonly SourceFollower[] {
    return this.#followers;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether the copy has changed keys, or will. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /** How many slots of the source are between two masters, as far as the copy is concerned. */
  get movingSlots(): number {
    return this.#watch?.keys.slots.moving.size ?? 0;
  }

  /** Why keys may be missing or old, once it has ended. */
  get doubt(): string | undefined {
    const followers = this.#followers;
    if (followers.length === 0 || followers.some(({ replay }) => replay === undefined))
      return 'the copy is not complete';
    if (this.#watch === undefined) return undefined;
    if (this.movingSlots > 0) return 'the copy may not be complete: slots of the source were moving at the end';
    const lost = followers.find(({ wasLinked }) => !wasLinked)?.address;
    return lost && `the copy may not be complete: there was no link to ${lost.host}:${lost.port} at the end`;
  }

  /** Resolves when it was stopped and all that had come is written. Rejects with what the user has to do something about. */
  async run(): Promise<void> {
    try {
      for (let { note } = this.#parts; !this.#isStopped; note = undefined) {
        await this.#copy(note).catch((error: unknown) => {
          if (!(error instanceof CopyNeeded)) throw error;
          this.#parts.onAnew(`${error.message}: all has to be copied anew`);
        });
      }
      await this.#tell();
    } finally {
      this.target.close();
    }
  }

  /** As `stop`, but slots that have just arrived at the source get some seconds to arrive here. */
  finish(): void {
    if (this.#watch === undefined) this.stop();
    else this.#looksLeft = LAST_LOOKS_MAX;
  }

  /** Has `run` write what has come, and end. */
  stop(): void {
    this.#isStopped = true;
    for (const follower of this.#followers) follower.stop();
  }

  /** One copy and what follows it. Rejects with `CopyNeeded` if a cluster has to be copied anew. */
  async #copy(note: FollowNote | undefined): Promise<void> {
    const { source, nodes, onFault } = this.#parts;
    const kept = keptLinks(note, nodes?.layout.masters.map((id) => nodes.addressOf(id)) ?? [source]);
    const running: Promise<void>[] = [];
    const over = new AbortController();
    const follow = (address: NodeAddress, keys?: ClusterKeys): SourceFollower => {
      const at = kept.find((link) => isAt(link, address))?.at;
      const follower = new SourceFollower(address, this.target, at, (whose) => this.#empty(whose), keys);
      if (onFault !== undefined) follower.onFault = onFault;
      if (at !== undefined) this.#note(follower);
      if (this.#isStopped || over.signal.aborted) follower.stop();
      this.#followers.push(follower);
      running.push(follower.run().catch((error: unknown) => over.abort(error)));
      return follower;
    };
    this.#followers = [];
    this.#copied.clear();
    const watch = nodes && new ClusterWatch(nodes, follow);
    this.#watch = watch;
    if (nodes === undefined) follow(source);
    const watching = watch && this.#repeat(over, () => this.#lookAt(watch));
    void this.#repeat(over, () => this.#look());
    const failed = once(over.signal, 'abort');
    await Promise.race([Promise.all(running), failed]);
    await watching;
    // Those that the last look has added.
    await Promise.race([Promise.all(running), failed]);
    // A slot may have begun to move in the last second.
    if (!over.signal.aborted) await watch?.look().catch((error: unknown) => over.abort(error));
    for (const follower of this.#followers) {
      if (over.signal.aborted) follower.abandon();
      follower.reader.close();
    }
    if (over.signal.reason instanceof CopyNeeded) await Promise.all(running);
    over.signal.throwIfAborted();
  }

  /** Each second, until it is stopped or something has failed. */
  async #repeat(over: AbortController, work: () => Promise<void>): Promise<void> {
    while (!this.#isStopped && !over.signal.aborted) {
      await work().catch((error: unknown) => over.abort(error));
      await setTimeout(LOOK_MS);
    }
  }

  async #open(): Promise<NodeClient> {
    const client = await this.#parts.open();
    const reply = await client.ask('DYNAMO', 'FOLLOW', 'AS', this.#parts.id);
    if (!(reply instanceof Error)) return client;
    client.close();
    throw new TakenOver(reply.message);
  }

  async #lookAt(watch: ClusterWatch): Promise<void> {
    const left = this.#looksLeft;
    await watch.look();
    if (left === undefined) return;
    this.#looksLeft = left - 1;
    if (left <= 0 || !watch.areSlotsArriving) this.stop();
  }

  async #look(): Promise<void> {
    // A master that stands still must not hide that the others go on.
    await Promise.race([Promise.all(this.#followers.map(({ lag }) => lag.look())), setTimeout(LOOK_MS)]);
    const states = this.#followers.map((follower) => this.#stateOf(follower)).join();
    const isDue = states !== this.#told || performance.now() - this.#toldMs >= NOTE_MS;
    if (isDue && !this.#isStopped) await this.#tell();
    this.#told = states;
  }

  /** While slots move, keys may be missing for a moment. */
  #stateOf({ state }: SourceFollower): LinkNote['state'] {
    return state === 'following' && this.movingSlots > 0 ? 'copying' : state;
  }

  async #tell(): Promise<void> {
    this.#toldMs = performance.now();
    const links = this.#followers.map((follower) => {
      const { address, position } = follower;
      return {
        host: address.host,
        port: address.port,
        state: this.#stateOf(follower),
        ...(position && { at: position }),
      };
    });
    const note: FollowNote = { atMs: Date.now(), links };
    const client = await this.target.client();
    const reply = await client.ask('DYNAMO', 'FOLLOW', 'NOTE', this.#parts.id, JSON.stringify(note)).catch(() => null);
    if (reply instanceof Error && /any more/.test(reply.message)) throw new TakenOver(reply.message);
  }

  /** Before the copy of one of them comes. */
  #empty(follower: SourceFollower): Promise<void> {
    const isAgain = this.#copied.has(follower);
    // Its keys are among those of the others.
    if (isAgain && this.#watch !== undefined) {
      throw new CopyNeeded(`${follower.address.host}:${follower.address.port} can't go on where the copy is`);
    }
    if (isAgain || this.#copied.size === 0) this.#emptied = this.#flush();
    this.#note(follower);
    return this.#emptied;
  }

  #note(follower: SourceFollower): void {
    this.#copied.add(follower);
    this.#hasBegun = true;
  }

  async #flush(): Promise<void> {
    // Whoever goes on after a crash must not find the offsets of what is deleted now.
    await this.#tell();
    // Keys of a file that broke off may still wait to be written.
    await this.target.alone(async () => (await this.target.keys()).end()).catch(() => undefined);
    if (this.#parts.merges) return;
    const client = await this.target.client();
    for (const words of [['FLUSHALL'], ['FUNCTION', 'FLUSH']]) {
      const reply = await client.ask(...words);
      if (reply instanceof Error) throw reply;
    }
  }
}

/** Where each of the masters goes on. With an unknown past of one of them, or with other masters than before, all begin anew. */
function keptLinks(note: FollowNote | undefined, masters: readonly NodeAddress[]): readonly LinkNote[] {
  const links = note?.links ?? [];
  const areKnown = masters.every((master) => links.some((link) => link.at !== undefined && isAt(link, master)));
  return areKnown && links.length === masters.length ? links : [];
}

function isAt(link: LinkNote, { host, port }: NodeAddress): boolean {
  return link.host === host && link.port === port;
}
