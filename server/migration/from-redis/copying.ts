/** Copies a server, or all masters of a Redis Cluster, into the cluster, and reports the progress to it. */
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { slotOf } from '../../../cluster/ring/slots.js';
import type { NodeAddress } from '../../client/connection-options.js';
import type { NodeClient } from '../../client/node-client.js';
import type { ClusterKeys } from './cluster-keys.js';
import { ClusterWatch } from './cluster-watch.js';
import { CopyNeeded, TakenOver, Unfollowable } from './fault.js';
import type { FollowState } from './follow-state.js';
import type { FollowNote, LinkNote } from './following.js';
import { FRESH_MS } from './lag.js';
import { OwnKeys, UNKNOWN_OWN_KEYS } from './own-keys.js';
import { RefusedKeys } from './refused-keys.js';
import { SourceFollower } from './source-follower.js';
import type { SourceNodes } from './source-nodes.js';
import { type ConnectionUse, Target } from './target.js';
import { eraseCopy, listContents } from './target-contents.js';

/** How often the source is asked for its offset and its slots. */
const LOOK_MS = 1000;
/** How often the local state is checked. */
const CHECK_MS = 100;
/** The note is sent at this interval, and whenever a link changes its state. */
const NOTE_MS = 2000;
/** How long `finish` waits for slots that have just arrived at the source. */
const ARRIVAL_MS = 30_000;

export interface CopyingParts {
  /** Opens a connection to a node. */
  readonly open: () => Promise<NodeClient>;
  readonly source: NodeAddress;
  /** Undefined: the source is not a Redis Cluster. */
  readonly nodes: SourceNodes | undefined;
  /** Identifies this run to the cluster. */
  readonly id: string;
  /** What the cluster had recorded when this run began. */
  readonly state: FollowState;
  /** For the spool and, in a merge, the list of the cluster's own keys. */
  readonly directory: string;
  readonly warn: (message: string) => void;
  /** Called when `problem` changes. */
  readonly onProblem?: (problem: string) => void;
}

export class Copying {
  readonly target: Target;
  /** Whether the copy has changed keys, or is about to. */
  hasBegun = false;
  isStopped = false;
  followers: SourceFollower[] = [];
  readonly #parts: CopyingParts;
  #watch: ClusterWatch | undefined;
  /** Followers whose keys are in the cluster, or are about to be. */
  readonly #copied = new Set<SourceFollower>();
  #emptied: Promise<void> = Promise.resolve();
  /** Whether a merge has just listed the cluster's keys, so that none of them is from the source. */
  #hasOnlyOwnKeys = false;
  /** When `finish` was called. */
  #finishMs: number | undefined;
  #noted = { summary: '', atMs: 0 };

  constructor(parts: CopyingParts) {
    this.#parts = parts;
    const { keyspaces, note } = parts.state;
    this.target = new Target((use) => this.#open(use), keyspaces, new RefusedKeys(note?.refused));
  }

  get isFinishing(): boolean {
    return this.#finishMs !== undefined;
  }

  /** Changes whenever something is copied. */
  get progress(): number {
    const applied = this.followers.map(({ replay }) => (replay === undefined ? 0 : replay.count + replay.keysRead));
    return applied.reduce((sum, count) => sum + count, this.target.keysWritten);
  }

  /** What keeps `run` from ending after `finish` or `stop`. */
  get waitsFor(): string {
    if (this.target.fault !== undefined) return `a link to the cluster (${this.target.fault})`;
    return this.isStopped
      ? 'the cluster to confirm the last writes'
      : "the source's last writes, and for the cluster to confirm them";
  }

  /** How many slots of the source have no master that the copy can rely on. */
  get movingSlots(): number {
    return this.#watch?.keys.slots.moving.size ?? 0;
  }

  /** Why the cluster is not in sync even if its offsets are the source's. */
  get problem(): string | undefined {
    return this.followers.find(({ problem }) => problem !== undefined)?.problem ?? this.target.refused.summary;
  }

  /** After `run`: why keys may be missing or outdated, apart from those that were refused. */
  get doubt(): string | undefined {
    const { followers } = this;
    if (followers.length === 0 || followers.some(({ replay }) => replay === undefined)) {
      return 'the copy is not complete';
    }
    const isBehind = !this.isFinishing && followers.some(({ lag }) => lag.bytes > 0);
    const reason =
      this.movingSlots > 0
        ? 'slots of the source were moving at the end'
        : followers.find(({ finalProblem }) => finalProblem !== undefined)?.finalProblem;
    if (reason === undefined && !isBehind) return undefined;
    return `the copy may not be complete: ${reason ?? 'it was behind the source at the end'}`;
  }

  /** Resolves when it was stopped and everything received is written. Rejects with an error that the user has to resolve. */
  async run(): Promise<void> {
    try {
      if (this.#parts.state.source?.merges) await this.#findOwnKeys();
      for (let { note } = this.#parts.state; !this.isStopped; note = undefined) {
        await this.#copy(note).catch((error: unknown) => {
          if (!(error instanceof CopyNeeded)) throw error;
          this.#parts.warn(`${error.message}: copying everything again`);
        });
      }
      if (this.followers.length > 0) await this.#sendNote();
    } finally {
      this.target.close();
    }
  }

  /** Stops once everything that the source has now is written, or once that can't be confirmed. */
  finish(): void {
    this.#finishMs ??= performance.now();
  }

  /** Makes `run` write what has been received, and end. */
  stop(): void {
    this.isStopped = true;
    for (const follower of this.followers) follower.stop();
  }

  async #findOwnKeys(): Promise<void> {
    const { state, directory, warn } = this.#parts;
    const token = state.note?.ownKeys;
    if (token !== undefined) {
      this.target.own = await OwnKeys.load(directory, token);
      return;
    }
    // An earlier release began this merge, and kept no list.
    if (state.note?.links.some(({ at }) => at !== undefined)) throw new Unfollowable(UNKNOWN_OWN_KEYS);
    this.target.own = await OwnKeys.create(directory, listContents(this.target), warn);
    this.#hasOnlyOwnKeys = true;
  }

  /** One full copy or resumption, and the stream after it. Rejects with `CopyNeeded` if a Redis Cluster has to be copied again. */
  async #copy(note: FollowNote | undefined): Promise<void> {
    const { source, nodes, directory, warn } = this.#parts;
    const kept = resumableLinks(note, nodes?.layout.masters.map((id) => nodes.addressOf(id)) ?? [source]);
    const running: Promise<void>[] = [];
    const over = new AbortController();
    const follow = (address: NodeAddress, keys?: ClusterKeys): SourceFollower => {
      const at = kept.find((link) => isAt(link, address))?.at;
      const empty = (whose: SourceFollower): Promise<void> => this.#empty(whose);
      const follower = new SourceFollower(address, at, { target: this.target, empty, keys, directory, warn });
      if (at !== undefined) this.#markCopied(follower);
      if (this.isStopped || over.signal.aborted) follower.stop();
      this.followers.push(follower);
      running.push(follower.run().catch((error: unknown) => over.abort(error)));
      return follower;
    };
    this.followers = [];
    this.#copied.clear();
    const watch = nodes && new ClusterWatch(nodes, follow);
    this.#watch = watch;
    if (nodes === undefined) follow(source);
    const watching = watch && this.#repeat(over, LOOK_MS, () => watch.look());
    void this.#repeat(over, LOOK_MS, () => this.#look());
    void this.#repeat(over, CHECK_MS, () => this.#stopIfFinished());
    void this.#repeat(over, CHECK_MS, () => this.#sendNoteIfDue());
    const failed = once(over.signal, 'abort');
    await Promise.race([Promise.all(running), failed]);
    await watching;
    // Followers that the last look has added.
    await Promise.race([Promise.all(running), failed]);
    // A slot may have begun to move in the last second.
    if (!over.signal.aborted) await watch?.look().catch((error: unknown) => over.abort(error));
    for (const follower of this.followers) {
      if (over.signal.aborted) follower.abandon();
      follower.reader.close();
    }
    if (over.signal.reason instanceof CopyNeeded) await Promise.all(running);
    over.signal.throwIfAborted();
  }

  /** Until the copy is stopped or something has failed. */
  async #repeat(over: AbortController, pauseMs: number, work: () => Promise<void> | void): Promise<void> {
    while (!this.isStopped && !over.signal.aborted) {
      try {
        await work();
      } catch (error) {
        over.abort(error);
      }
      await setTimeout(pauseMs);
    }
  }

  async #open(use: ConnectionUse): Promise<NodeClient> {
    const client = await this.#parts.open();
    const reply = await client.ask('DYNAMO', 'FOLLOW', 'AS', this.#parts.id, use);
    if (!(reply instanceof Error)) return client;
    client.close();
    throw new TakenOver(reply.message);
  }

  #look(): void {
    const { followers } = this;
    for (const follower of followers) follower.look();
    if (followers.some(({ state }) => state !== 'following')) return;
    for (const key of this.target.refused.takeDue(performance.now())) {
      const owner = this.#watch?.keys.slots.ownerOf(slotOf(key.name));
      (followers.find((follower) => follower === owner) ?? followers[0]).replay?.doubt([key]);
    }
  }

  #stopIfFinished(): void {
    const sinceMs = this.#finishMs;
    if (sinceMs === undefined) return;
    const waitedMs = performance.now() - sinceMs;
    for (const follower of this.followers) follower.look();
    const isLost = this.followers.some(
      ({ state, problem }) => state !== 'following' || (problem !== undefined && waitedMs > FRESH_MS),
    );
    const awaitsSlots = this.#watch?.maySlotsArrive(sinceMs) === true && waitedMs < ARRIVAL_MS;
    const hasAll = this.followers.every(({ lag }) => lag.hasReached(sinceMs));
    if (isLost || (hasAll && !awaitsSlots)) this.stop();
  }

  async #sendNoteIfDue(): Promise<void> {
    // Counters in the text, such as seconds of silence, are no change.
    const problem = this.problem?.replaceAll(/\d+/g, '');
    const summary = [problem, ...this.followers.map((follower) => this.#stateOf(follower))].join();
    const hasChanged = summary !== this.#noted.summary;
    if (!hasChanged && performance.now() - this.#noted.atMs < NOTE_MS) return;
    if (hasChanged && this.problem !== undefined && this.#noted.atMs > 0) this.#parts.onProblem?.(this.problem);
    this.#noted = { summary, atMs: performance.now() };
    await this.#sendNote();
  }

  /** Nodes report `master_link_status:up` only for `following`. */
  #stateOf({ state, problem }: SourceFollower): LinkNote['state'] {
    if (state !== 'following') return state;
    if (problem !== undefined || this.target.refused.size > 0) return 'connecting';
    return this.movingSlots > 0 ? 'copying' : state;
  }

  /** Resolves to whether the cluster has stored the note. */
  async #sendNote(): Promise<boolean> {
    const { target } = this;
    const client = await target.client();
    const links = this.followers.map((follower) => {
      const { address, position } = follower;
      return { host: address.host, port: address.port, state: this.#stateOf(follower), at: position };
    });
    const { problem } = this;
    const note: FollowNote = {
      atMs: Date.now(),
      links,
      problem,
      refused: target.refused.note,
      ownKeys: target.own?.token,
    };
    const reply = await client.ask('DYNAMO', 'FOLLOW', 'NOTE', this.#parts.id, JSON.stringify(note)).catch(() => null);
    if (reply instanceof Error && /any more/.test(reply.message)) throw new TakenOver(reply.message);
    return Buffer.isBuffer(reply);
  }

  /** Called before the snapshot of a follower is written. */
  #empty(follower: SourceFollower): Promise<void> {
    const isAgain = this.#copied.has(follower);
    // Its keys are mixed with those of the other masters.
    if (isAgain && this.#watch !== undefined) {
      throw new CopyNeeded(`${follower.address.host}:${follower.address.port} can't resume at the copy's offset`);
    }
    if (isAgain || this.#copied.size === 0) this.#emptied = this.#erase();
    this.#markCopied(follower);
    return this.#emptied;
  }

  #markCopied(follower: SourceFollower): void {
    this.#copied.add(follower);
    this.hasBegun = true;
  }

  async #erase(): Promise<void> {
    // A restart after a crash must not find the offsets of deleted data.
    while (!(await this.#sendNote())) await setTimeout(LOOK_MS);
    // Keys of an interrupted snapshot may still be in flight. Their errors no longer matter.
    await this.target.alone(async () => (await this.target.keys()).end()).catch(() => undefined);
    if (!this.#hasOnlyOwnKeys) await eraseCopy(this.target);
    this.#hasOnlyOwnKeys = false;
    this.target.refused.clear();
  }
}

/** The links of `note`, if every master can resume and every refused key is known by name. Otherwise all start with a full copy. */
function resumableLinks(note: FollowNote | undefined, masters: readonly NodeAddress[]): readonly LinkNote[] {
  if (note === undefined || (note.refused !== undefined && note.refused.count > note.refused.keys.length)) return [];
  const { links } = note;
  const areKnown = masters.every((master) => links.some((link) => link.at !== undefined && isAt(link, master)));
  return areKnown && links.length === masters.length ? links : [];
}

function isAt(link: LinkNote, { host, port }: NodeAddress): boolean {
  return link.host === host && link.port === port;
}
