/**
 * Keeps a small, mergeable state on every node: stores it in one row, sends changes to peers and waits for their
 * acknowledgements. The owner supplies the merge rule and the encodings (README.md).
 */
import type { Failure } from '../failure.js';
import type { PeerSet } from '../membership/peers.js';
import type { Store, StoreError } from '../ports/store.js';
import type { Timer } from '../ports/timers.js';
import type { World } from '../ports/world.js';
import type { NodeId } from '../ring/ring.js';
import { DurableRow, type RowFormat } from '../storage/disk/durable-row.js';
import type { Peer, QueryHandler } from '../wire/peer.js';
import { isLinked } from '../wire/peer-calls.js';
import { RETRY_MS } from './limits.js';

export interface ReplicationDependencies {
  readonly world: Pick<World, 'timers' | 'log'>;
  readonly store: Store;
  readonly peers: Pick<PeerSet, 'get' | 'values'>;
}

interface StateOwner<State> {
  /** Names the state in the log. */
  readonly name: string;
  readonly queryKind: number;
  readonly row: RowFormat<State>;
  /** Must return `local` itself if `received` has nothing new. */
  join(local: State, received: State): State;
  syncWith(peer: Peer): void;
  onMerged(before: State, received: State): void;
  onStored?(before: State): void;
}

export type QueryResult<Reply> = Reply | 'unreachable' | 'refused';

export class ReplicatedState<State> {
  /** The latest state on disk. */
  stored: State;
  isStopped = false;
  readonly #row: DurableRow<State>;
  #retry: Timer | undefined;

  /** `current` starts as the state on disk. For a local change, the owner replaces it and calls `broadcast`. */
  constructor(
    private readonly deps: ReplicationDependencies,
    public current: State,
    private readonly owner: StateOwner<State>,
  ) {
    this.stored = current;
    const onSaved = (saved: State): void => {
      const before = this.stored;
      this.stored = saved;
      owner.onStored?.(before);
    };
    this.#row = new DurableRow(deps.store, owner.row, () => this.current, onSaved);
  }

  linkedPeers(): Peer[] {
    return [...this.deps.peers.values()].filter(isLinked);
  }

  /**
   * Stores the state here and on all reachable peers. `push` resolves to whether the peer has it on disk. Peers on
   * probation get it too, because they may already serve clients, but their failures do not count.
   */
  async broadcast(push: (peer: Peer) => Promise<QueryResult<boolean>>): Promise<Failure | undefined> {
    const peers = this.linkedPeers().filter((peer) => peer.reachable());
    const returning = this.linkedPeers().filter((peer) => !peer.reachable());
    const [error, ...results] = await Promise.all([this.save(), ...[...peers, ...returning].map(push)]);
    if (error !== undefined) return { code: 'StoreFailed', reason: error.message };
    for (const [at, { address }] of peers.entries()) {
      if (results[at] === true || results[at] === 'unreachable') continue;
      const why = results[at] === 'refused' ? 'it is overloaded' : 'its store failed';
      return {
        code: 'OutcomeUnknown',
        reason: `${address.host}:${address.port} has not stored the change yet: ${why}`,
      };
    }
    return undefined;
  }

  /** Merges a peer's state in memory. Returns whether anything changed. */
  merge(received: State, source: NodeId): boolean {
    const before = this.current;
    this.current = this.owner.join(before, received);
    if (this.current === before) return false;
    this.owner.onMerged(before, received);
    // The source may not reach all of this node's peers.
    for (const peer of this.linkedPeers()) if (peer.id !== source) this.owner.syncWith(peer);
    return true;
  }

  /** Retries timeouts while the peer is reachable. `read` runs before the link's next response is processed. */
  query<Reply>(peer: Peer, request: () => Buffer, read: (body: Buffer) => Reply): Promise<QueryResult<Reply>> {
    return new Promise((resolve) => {
      const send = (): void => peer.query(handler, Buffer.concat([Buffer.of(this.owner.queryKind), request()]));
      const handler: QueryHandler = {
        forwardReplied: (_peer, body) => resolve(read(body)),
        failed: (_peer, reason) => {
          if (reason === 'timeout' && peer.reachable() && !this.isStopped) send();
          else resolve(reason === 'refused' ? 'refused' : 'unreachable');
        },
      };
      send();
    });
  }

  /** Resolves when the state is on disk, or to the store's error. A failed write is retried in the background. */
  async save({ evenIfUnchanged = false } = {}): Promise<StoreError | undefined> {
    if (this.stored === this.current && !evenIfUnchanged) return undefined;
    const error = await this.#row.save();
    if (error === undefined || this.isStopped) return error;
    this.deps.world.log.error({ reason: error.message }, `the ${this.owner.name} could not be stored`);
    this.#retry ??= this.deps.world.timers.after(RETRY_MS, () => {
      this.#retry = undefined;
      void this.save();
    });
    return error;
  }

  stop(): Promise<void> {
    this.isStopped = true;
    this.#retry?.stop();
    return this.#row.idle();
  }
}
