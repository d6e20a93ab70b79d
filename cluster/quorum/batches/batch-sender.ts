/**
 * HOT PATH. Sends a leader's batches: chooses their replicas, and tracks the commit notices that each replica has yet
 * to receive.
 */

import { addTo } from '../../bytes/add-to.js';
import type { KeyspaceRow } from '../../placement/keyspaces/keyspaces.js';
import type { Placement } from '../../placement/placement.js';
import { countReachable, type Target } from '../../placement/target.js';
import type { Timer } from '../../ports/timers.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { BUFFER, type Durability } from '../../storage/cache/waiters.js';
import type { Peer, QueryHandler } from '../../wire/peer.js';
import type { QuorumDependencies } from '../dependencies.js';
import { placementOf, unreachableQuorum } from '../key-placement.js';
import { type BatchContent, batchEncoder, EMPTY_BATCH, type ReadKey } from './batch-message.js';
import { COMMIT_NOTICE_MS } from './limits.js';

const NO_IDS: readonly number[] = [];
/** Estimated size of a row's fixed fields, or of the vector clock of a key that was read. */
const KEY_OVERHEAD_BYTES = 256;
const IGNORE_RESPONSE: QueryHandler = { forwardReplied: () => undefined, failed: () => undefined };

/** The replicas to which a batch is sent. */
export interface BatchRoute {
  readonly keyspace: KeyspaceRow;
  readonly placement: Placement;
  readonly peers: readonly Peer[];
}

export class BatchSender {
  readonly #committed = new Map<Peer, number[]>();
  #timer: Timer | undefined;

  constructor(
    readonly node: QuorumDependencies,
    readonly self: NodeId,
    /** Whether every node speaks protocol 13. */
    readonly isEnabled: () => boolean,
  ) {}

  /**
   * Whether the leader may skip the quorum read, and instead have one other primary validate the versions it read at
   * commit time.
   */
  canCheck({ r, w }: KeyspaceRow, { isPrimary, n, ownPosition, targets, written }: Placement): boolean {
    if (!isPrimary || written > n || Math.min(r, n) !== 2 || w < 2 || !this.isEnabled()) return false;
    return this.node.leaders.isNodeCaughtUp(targets[ownPosition]) && countReachable(targets, 0, n) >= Math.min(w, n);
  }

  /**
   * Returns undefined if the keys have different replicas or settings, no other primary is reachable, or the batch is
   * too large.
   */
  routeOf({ rows, reads, receipts, isChecked }: BatchContent): BatchRoute | undefined {
    const { keyspaces, replica, routes } = this.node;
    const { address: first } = rows[0] ?? reads[0];
    const keyspace = keyspaces.ofRow(first);
    const placement = routes.placement(first.partition, keyspace.n);
    const { group, isPrimary, n, targets } = placement;
    if (!isPrimary || keyspace.w < 2 || (isChecked && !this.canCheck(keyspace, placement))) return undefined;
    let bytes = 0;
    const fits = ({ address }: ReadKey): boolean => {
      bytes += KEY_OVERHEAD_BYTES + address.key.length;
      return keyspaces.ofRow(address) === keyspace && routes.placement(address.partition, keyspace.n).group === group;
    };
    if (rows.length > this.node.thresholds.batchRowsMax || !rows.every(fits) || !reads.every(fits)) return undefined;
    for (const { object } of rows) bytes += object.length;
    for (const list of receipts) bytes += list.bytes.length;
    if (bytes > this.node.thresholds.batchBytesMax) return undefined;
    if (rows.length > 0 && (!replica.canBuffer || unreachableQuorum(this.node, first))) return undefined;
    const peers = reachablePeers(targets.slice(0, n));
    return peers.length === 0 ? undefined : { keyspace, placement, peers };
  }

  /** Returns the first N reachable peers in the key's preference list that satisfy `isWitness`. */
  witnessesOf(address: Address, isWitness: (peer: Peer) => boolean): BatchRoute {
    const placement = placementOf(this.node, address);
    return {
      keyspace: this.node.keyspaces.ofRow(address),
      placement,
      peers: reachablePeers(placement.targets).filter(isWitness).slice(0, placement.n),
    };
  }

  /** `handler` is never called synchronously. */
  send(
    peers: readonly Peer[],
    content: BatchContent,
    id: number,
    epoch: number,
    durability: Durability,
    handler: QueryHandler,
  ): void {
    const { routes, world } = this.node;
    const bytesWith = batchEncoder(content, id, epoch, durability, routes.partitionCount);
    let isSending = true;
    const deferring: QueryHandler = {
      forwardReplied: (peer, body) => handler.forwardReplied(peer, body),
      failed: (peer, fault) =>
        isSending ? world.timers.endOfTick(() => handler.failed(peer, 'refused')) : handler.failed(peer, fault),
    };
    for (const peer of peers) peer.query(deferring, bytesWith(this.#committed.get(peer)?.splice(0) ?? NO_IDS));
    isSending = false;
  }

  noteCommitted(peers: readonly Peer[], id: number): void {
    const { leaders, world } = this.node;
    for (const peer of peers) addTo(this.#committed, peer, id);
    if (!leaders.isStopped) this.#timer ??= world.timers.after(COMMIT_NOTICE_MS, () => this.#sendNotices());
  }

  stop(): void {
    this.#timer?.stop();
  }

  #sendNotices(): void {
    const peers = [...this.#committed].flatMap(([peer, ids]) => (ids.length > 0 ? peer : []));
    this.send(peers, EMPTY_BATCH, 0, this.node.leaders.epoch, BUFFER, IGNORE_RESPONSE);
    this.#committed.clear();
    this.#timer = undefined;
  }
}

function reachablePeers(targets: readonly Target[]): Peer[] {
  const peers: Peer[] = [];
  for (const { peer } of targets) if (peer?.reachable() === true) peers.push(peer);
  return peers;
}
