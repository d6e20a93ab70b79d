/**
 * Texts with names that this node knows, and how all nodes learn the same. A change is told to every node that can
 * be reached, and on its disk, before it is answered. Nodes compare what they know on each new link.
 */

import type { Failure } from '../failure.js';
import type { PeerSet } from '../membership/peers.js';
import type { Store, StoreError } from '../ports/store.js';
import type { Timer } from '../ports/timers.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import { KeptRow } from '../storage/disk/kept-row.js';
import type { HybridClock } from '../versioning/hybrid-clock.js';
import type { Peer } from '../wire/peer.js';
import { ask } from '../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../wire/queries.js';
import { RETRY_MS, TEXT_BYTES_MAX } from './limits.js';
import {
  decodePart,
  decodeQuestion,
  encodePart,
  encodeQuestion,
  NOT_ON_DISK,
  ON_DISK,
  type TextQuestion,
  type TextSummary,
} from './text-message.js';
import { textRow } from './text-row.js';
import { joinTexts, latestStamp, newerIn, type TextState, type TextVersion, textBytes } from './text-state.js';

/** What is shared. */
export interface TextKind {
  readonly name: 'libraries' | 'users' | 'following' | 'strict keyspaces';
  /** By which question nodes tell each other. */
  readonly question: number;
  /** The log does not tell of each change. */
  readonly changesOften?: true;
}

export const LIBRARIES: TextKind = { name: 'libraries', question: QUERY_KIND.libraries };
export const USERS: TextKind = { name: 'users', question: QUERY_KIND.users };
/** Which server the cluster follows, and how far it is. */
export const FOLLOWING: TextKind = { name: 'following', question: QUERY_KIND.following, changesOften: true };

export const STRICT_RULES: TextKind = { name: 'strict keyspaces', question: QUERY_KIND.strictRules };

export interface SharedTextsParts {
  readonly world: Pick<World, 'timers' | 'log'>;
  readonly store: Store;
  readonly peers: Pick<PeerSet, 'get' | 'values'>;
  readonly hybridClock: Pick<HybridClock, 'next' | 'observe'>;
  readonly self: NodeId;
}

/** New texts by their names. Undefined: it is to be deleted. */
export type TextChanges = ReadonlyMap<string, Buffer | undefined>;

export class SharedTexts {
  readonly #kind: TextKind;
  readonly #parts: SharedTextsParts;
  readonly #row: KeptRow<TextState>;
  #state: TextState;
  /** The latest state on disk. */
  #stored: TextState;
  #retry: Timer | undefined;
  #stopped = false;
  #heard: () => void = () => undefined;
  /** Whether a peer has told what it knows, and who waits for that. */
  #hasHeard = false;
  #onFirst: () => void = () => undefined;

  /** `kept`: what the store of this node had. */
  constructor(kind: TextKind, parts: SharedTextsParts, kept: TextState) {
    this.#kind = kind;
    this.#parts = parts;
    this.#state = kept;
    this.#stored = kept;
    this.#row = new KeptRow(
      parts.store,
      textRow(kind.name),
      () => this.#state,
      (stored) => {
        this.#stored = stored;
      },
    );
    parts.hybridClock.observe(latestStamp(kept));
  }

  /** What this node knows now. Another object after each change. */
  get state(): TextState {
    return this.#state;
  }

  /** Calls `heard` whenever this node has learned of changes from others. */
  onHeard(heard: () => void): void {
    this.#heard = heard;
  }

  /** Resolves when a peer has told what it knows, at the latest after `withinMs`. */
  firstHeard(withinMs: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#hasHeard) return resolve();
      const timer = this.#parts.world.timers.after(withinMs, resolve);
      this.#onFirst = () => {
        timer.stop();
        resolve();
      };
    });
  }

  /**
   * Changes and deletes texts, all in one step; `flushes`: deletes all others. It holds here at once. Resolves when it is on
   * the disks of all nodes that can be reached; the others learn of it when they are back.
   */
  async change(changes: TextChanges, flushes = false): Promise<Failure | undefined> {
    const { hybridClock, self } = this.#parts;
    const flushedUpTo = flushes ? hybridClock.next() : 0;
    const versions = new Map<string, TextVersion>();
    for (const [name, text] of changes) versions.set(name, { stamp: hybridClock.next(), node: self, text });
    const part = { flushedUpTo, versions };
    const changed = joinTexts(this.#state, part);
    const adds = [...changes.values()].some((text) => text !== undefined);
    if (adds && textBytes(changed) > TEXT_BYTES_MAX) {
      return { code: 'Refused', reason: `all ${this.#kind.name} together may have ${TEXT_BYTES_MAX} bytes` };
    }
    this.#state = changed;
    const peers = [...this.#parts.peers.values()].filter((peer) => peer.reachable());
    const [error, ...failures] = await Promise.all([this.#save(), ...peers.map((peer) => this.#tell(peer, part))]);
    if (error !== undefined) return { code: 'StoreFailed', reason: error.message };
    return failures.find((failure) => failure !== undefined);
  }

  /** Learns what a peer knows and this node does not. To be called on each new link. Never rejects. */
  async hear(peer: Peer): Promise<void> {
    for (;;) {
      const answer = await this.#ask(peer, { kind: 'what else', summary: this.#state });
      const part = typeof answer === 'string' ? undefined : decodePart(answer);
      // One answer may not have room for all.
      if (part === undefined || !this.#take(part, peer.id)) {
        this.#hasHeard ||= typeof answer !== 'string';
        if (this.#hasHeard) this.#onFirst();
        return;
      }
      void this.#save();
    }
  }

  /** Learns what all reachable peers know. Never rejects. */
  async hearAll(): Promise<void> {
    await Promise.all([...this.#parts.peers.values()].map((peer) => this.hear(peer)));
  }

  /** Answers the question of this kind. */
  readonly answer: AnswerQuery = (from, body, answer) => {
    const question = decodeQuestion(body);
    if (question?.kind === 'what else') {
      answer(encodePart(this.#beyond(question.summary)));
      if (this.#isBehind(question.summary)) this.#hearFrom(from);
    } else if (question?.kind === 'news') {
      this.#take(question.part, from);
      void this.#save().then((error) => answer(Buffer.of(error === undefined ? ON_DISK : NOT_ON_DISK)));
    } else {
      answer(Buffer.alloc(0));
    }
  };

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#retry?.stop();
    await this.#row.idle();
  }

  async #tell(peer: Peer, part: TextState): Promise<Failure | undefined> {
    const answer = await this.#ask(peer, { kind: 'news', part });
    if (answer === 'unreachable' || (answer !== 'refused' && answer[0] === ON_DISK)) return undefined;
    const { host, port } = peer.address;
    const reason = answer === 'refused' ? 'it has too much to do' : 'its store failed';
    return { code: 'OutcomeUnknown', reason: `${host}:${port} has yet to take it: ${reason}` };
  }

  /** Asks again as long as the peer can be reached and has not answered. */
  async #ask(peer: Peer, question: TextQuestion): Promise<Buffer | 'unreachable' | 'refused'> {
    const bytes = encodeQuestion(question);
    for (;;) {
      if (!peer.reachable() || this.#stopped) return 'unreachable';
      const answer = await ask(peer, this.#kind.question, bytes);
      if (answer !== 'timeout') return answer;
    }
  }

  /** What a peer with this summary lacks, as much as fits an answer. */
  #beyond({ versions }: TextSummary): TextState {
    let bytes = 0;
    const lacking = newerIn(this.#state.versions, versions).filter(([name, { text }]) => {
      const isFirst = bytes === 0;
      bytes += name.length + (text?.length ?? 0);
      return isFirst || bytes <= TEXT_BYTES_MAX;
    });
    return { flushedUpTo: this.#state.flushedUpTo, versions: new Map(lacking) };
  }

  #isBehind({ flushedUpTo, versions }: TextSummary): boolean {
    const own = this.#state;
    if (flushedUpTo > own.flushedUpTo) return true;
    return newerIn(versions, own.versions).some(([, { stamp }]) => stamp > own.flushedUpTo);
  }

  #hearFrom(id: NodeId): void {
    const peer = this.#parts.peers.get(id);
    if (peer !== undefined) void this.hear(peer);
  }

  /** Takes what a peer knows. Returns whether it was new. */
  #take(part: TextState, source: NodeId): boolean {
    const joined = joinTexts(this.#state, part);
    if (joined === this.#state) return false;
    this.#state = joined;
    this.#parts.hybridClock.observe(latestStamp(part));
    const { name, changesOften } = this.#kind;
    this.#parts.world.log[changesOften ? 'debug' : 'info'](
      { [name]: part.versions.size },
      `${name} were changed through another node`,
    );
    this.#heard();
    // The node that told it may not reach all nodes that this one reaches. They ask back when they see that they are behind.
    for (const peer of this.#parts.peers.values()) if (peer.id !== source) void this.hear(peer);
    return true;
  }

  /** Resolves when the present state is on disk, or with the reason why it is not. */
  async #save(): Promise<StoreError | undefined> {
    if (this.#stored === this.#state) return undefined;
    const error = await this.#row.save();
    if (error === undefined || this.#stopped) return error;
    this.#parts.world.log.error({ reason: error.message }, `the ${this.#kind.name} could not be stored`);
    this.#retry ??= this.#parts.world.timers.after(RETRY_MS, () => {
      this.#retry = undefined;
      void this.#save();
    });
    return error;
  }
}
