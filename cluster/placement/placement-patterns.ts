/**
 * Keeps the placement patterns equal on all nodes (`../ring/README.md`). A new node starts with those of its
 * configuration, and adopts its cluster's in the first handshake. Two nodes that cannot agree get no link.
 */
import type { Log } from '../ports/log.js';
import { type Store, StoreError } from '../ports/store.js';
import { Partitioner } from '../ring/partitioner.js';
import { STORAGE_KIND, storageKey } from '../storage/disk/layout.js';
import { readRow, writeRows } from '../storage/disk/store-calls.js';
import type { PatternCheck } from '../wire/handshake.js';
import type { Peer } from '../wire/peer.js';
import { isLinked, queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import {
  decodeState,
  encodeState,
  haveSamePatterns,
  normalized,
  type PatternState,
  patternsText,
  prevails,
  RANK,
  WITHOUT_PATTERNS,
} from './pattern-state.js';

const ROW_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'placement patterns');

export interface RunningNode {
  peers(): Iterable<Peer>;
  /** Whether the node holds no rows and no hints. Undefined while it counts them. */
  isEmpty(): boolean | undefined;
}

export class PlacementPatterns implements PatternCheck {
  readonly partitioner: Partitioner;
  #state: PatternState;
  #node: RunningNode;
  /** The patterns that all nodes of this site were last asked to adopt. */
  #proposed: readonly string[] = [];

  private constructor(
    private readonly store: Store,
    private readonly log: Log,
    partitionCount: number,
    state: PatternState,
    isNew: boolean,
  ) {
    this.#state = state;
    this.#node = { peers: () => [], isEmpty: () => isNew || undefined };
    this.partitioner = new Partitioner(partitionCount);
    this.partitioner.setPatterns(state.patterns);
    this.partitioner.onMatch = () => {
      if (!this.#state.isFixed) void this.#change({ ...this.#state, isFixed: true });
    };
  }

  /** `configured` applies only to a new directory. Rejects with `StoreError`. */
  static async open(
    store: Store,
    log: Log,
    partitionCount: number,
    configured: readonly string[],
    isNew: boolean,
  ): Promise<PlacementPatterns> {
    const row = await readRow(store, ROW_KEY);
    const fresh = { patterns: normalized(configured), isFixed: false, rank: RANK.starting };
    const state = row === undefined ? (isNew ? fresh : WITHOUT_PATTERNS) : decodeState(row);
    if (state === undefined) throw new StoreError('the stored placement patterns are damaged');
    if (!haveSamePatterns(state, fresh)) {
      const fields = { stored: patternsText(state.patterns), configured: patternsText(fresh.patterns) };
      log.info(fields, 'the cluster keeps its placement patterns: the option applies only to a new cluster');
    }
    return new PlacementPatterns(store, log, partitionCount, state, isNew);
  }

  /** Call before the node's identity is stored. Rejects with `StoreError`. */
  async start(): Promise<void> {
    if (this.#state === WITHOUT_PATTERNS) return;
    this.#state = { ...this.#state, rank: Math.max(this.#state.rank, RANK.alone) };
    // The identity is synced next, and the store keeps the order of writes.
    await writeRows(this.store, [{ key: ROW_KEY, value: encodeState(this.#state) }], false);
  }

  attach(node: RunningNode): void {
    this.#node = node;
  }

  get patterns(): readonly string[] {
    return this.#state.patterns;
  }

  /** HOT PATH. Whether this node has compared its patterns with another node's, at any time. */
  get areConfirmed(): boolean {
    return this.#state.rank >= RANK.linked;
  }

  /** Whether no key would move. While the patterns are not fixed, they have matched no key. */
  mayAdopt(patterns: readonly string[]): boolean {
    return !this.#state.isFixed && (this.#hasAll(patterns) || this.#node.isEmpty() === true);
  }

  /** Like `mayAdopt`, for a change of the whole cluster. */
  vote(patterns: readonly string[]): boolean {
    const agrees = this.mayAdopt(patterns);
    this.#proposed = agrees ? normalized(patterns) : [];
    return agrees;
  }

  /** Gives the whole cluster these patterns. Every node must have voted for them. */
  async adopt(patterns: readonly string[]): Promise<void> {
    const rank = Math.max(this.#state.rank, RANK.linked) + 1;
    if (this.mayAdopt(patterns)) await this.#change({ patterns: normalized(patterns), isFixed: false, rank });
  }

  announce(): Buffer {
    return encodeState(this.#announced);
  }

  check(sent: Buffer, received: Buffer | undefined): string | undefined {
    const [own, theirs] = [decodeState(sent), received === undefined ? WITHOUT_PATTERNS : decodeState(received)];
    if (own === undefined || theirs === undefined) return 'the placement patterns are malformed';
    // The other side decides by the same two announcements.
    const mustYield = !haveSamePatterns(own, theirs) && prevails(own, theirs);
    if (mustYield ? !theirs.isFixed && haveSamePatterns(own, this.#state) : this.#merge(theirs)) return undefined;
    const [one, other] = [theirs, this.#state].map(({ patterns }) => `"${patternsText(patterns)}"`);
    return `one side has the placement patterns ${one}, the other ${other}: restart the newer node on an empty directory`;
  }

  /**
   * Call on each new link. A node whose patterns have prevailed in the handshake learns only now that they were
   * adopted.
   */
  confirmWith(peer: Peer): void {
    if (!this.areConfirmed) void this.#exchange(peer, this.announce());
  }

  /** Serves `QUERY_KIND.patterns`, by which a peer announces a change. The response is this node's state. */
  readonly answer: QueryResponder = (from, body, respond) => {
    const peer = [...this.#node.peers()].find(({ id }) => id === from);
    this.#compare(peer, body);
    respond(this.announce());
  };

  /** If the patterns still differ, a new handshake settles that or refuses the link. */
  #compare(peer: Peer | undefined, announcement: Buffer): void {
    const theirs = decodeState(announcement);
    if (theirs !== undefined && !this.#merge(theirs)) peer?.reconnect('the placement patterns have changed');
  }

  get #announced(): PatternState {
    const state = this.#state;
    if (state.isFixed || this.#node.isEmpty() !== false) return state;
    // Without patterns, no match records that keys were placed.
    return { ...state, isFixed: state.patterns.length === 0, rank: Math.max(state.rank, RANK.holding) };
  }

  /** A member of a cluster adds patterns only together with all others, which might not be empty. */
  #yieldsTo(theirs: PatternState): boolean {
    const isProposed = haveSamePatterns(theirs, { patterns: this.#proposed });
    const mayChange = !this.areConfirmed || isProposed || this.#hasAll(theirs.patterns);
    return mayChange && prevails(theirs, this.#announced) && this.mayAdopt(theirs.patterns);
  }

  #hasAll(patterns: readonly string[]): boolean {
    return patterns.every((pattern) => this.patterns.includes(pattern));
  }

  /** Returns whether this node has the other's patterns afterwards. */
  #merge(theirs: PatternState): boolean {
    const own = this.#state;
    const isSame = haveSamePatterns(own, theirs);
    if (!isSame && !this.#yieldsTo(theirs)) return false;
    const [isFixed, rank] = [own.isFixed || theirs.isFixed, Math.max(own.rank, theirs.rank, RANK.linked)];
    const isChanged = !isSame || isFixed !== own.isFixed || (rank > own.rank && own !== WITHOUT_PATTERNS);
    if (isChanged) void this.#change({ patterns: theirs.patterns, isFixed, rank });
    return true;
  }

  /** The store and the links keep their order, so the change precedes every row that depends on it. */
  async #change(state: PatternState): Promise<void> {
    const { log, partitioner, store } = this;
    const before = this.#state;
    this.#state = state;
    if (!haveSamePatterns(before, state)) {
      partitioner.setPatterns(state.patterns);
      const fields = { before: patternsText(before.patterns), now: patternsText(state.patterns) };
      log.info(fields, 'adopted the placement patterns of the cluster or of its linked sites');
    }
    const bytes = encodeState(state);
    store.write([{ key: ROW_KEY, value: bytes }], true, (error) => {
      if (error !== undefined) log.error({ reason: error.message }, 'could not store the placement patterns');
    });
    const peers = [...this.#node.peers()].filter(isLinked);
    await Promise.all(peers.map((peer) => this.#exchange(peer, bytes)));
  }

  async #exchange(peer: Peer, announcement: Buffer): Promise<void> {
    const response = await queryPeer(peer, QUERY_KIND.patterns, announcement);
    if (typeof response !== 'string') this.#compare(peer, response);
  }
}
