/** HOT PATH. Sends this node's commit records, and tracks the commit notices that each witness has yet to receive. */

import { addTo } from '../../bytes/add-to.js';
import type { Timer } from '../../ports/timers.js';
import type { NodeId } from '../../ring/ring.js';
import { BUFFER, type Durability } from '../../storage/cache/waiters.js';
import type { Peer, QueryHandler } from '../../wire/peer.js';
import { QUERY_KIND } from '../../wire/queries.js';
import type { Features } from '../../wire/versions.js';
import type { QuorumDependencies } from '../dependencies.js';
import { queryOrRelay } from '../eligibility/relay.js';
import { type BatchContent, batchEncoder, EMPTY_BATCH, type Portion } from './batch-message.js';
import type { IntentLog } from './intent-log.js';
import { COMMIT_NOTICE_MS } from './limits.js';
import { Patcher } from './patched-rows.js';

const NO_IDS: readonly number[] = [];
const IGNORE_RESPONSE: QueryHandler = { forwardReplied: () => undefined, failed: () => undefined };

/** A record of this node that it is still sending or writing. */
export interface OwnRecord {
  /** Resolves once the leader of the keys that satisfy `leads` may read them. Undefined if it need not wait. */
  whenSettled(leads: (name: string) => boolean): Promise<unknown> | undefined;
  /** Resolves once the record is refused, written or in doubt. */
  readonly outcome: Promise<unknown>;
}

export class BatchSender {
  /** By id. Omits the single messages of a leader while they are in flight, which `WritesInFlight` tracks. */
  readonly unfinished = new Map<number, OwnRecord>();
  readonly #committed = new Map<Peer, number[]>();
  readonly patcher: Patcher;
  #timer: Timer | undefined;

  constructor(
    readonly node: QuorumDependencies,
    readonly self: NodeId,
    readonly features: Features,
    readonly log: IntentLog,
  ) {
    this.patcher = new Patcher(node, features);
  }

  /** `handler` is never called synchronously. */
  send(
    peers: readonly Peer[],
    content: BatchContent,
    id: number,
    epoch: number,
    durability: Durability,
    handler: QueryHandler,
    portionOf?: (peer: Peer) => Portion | undefined,
  ): void {
    const { leaders, routes, world } = this.node;
    const bytesWith = batchEncoder(content, id, epoch, durability, routes.partitionCount);
    let isSending = true;
    const deferring: QueryHandler = {
      forwardReplied: (peer, body) => handler.forwardReplied(peer, body),
      failed: (peer, fault) =>
        isSending ? world.timers.endOfTick(() => handler.failed(peer, 'refused')) : handler.failed(peer, fault),
    };
    for (const peer of peers) {
      const body = bytesWith(this.#committed.get(peer)?.splice(0) ?? NO_IDS, portionOf?.(peer));
      if (peer.reachable() || leaders.via(peer.id) === undefined) peer.query(deferring, body);
      else void this.#relay(peer, body, handler);
    }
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

  async #relay(peer: Peer, body: Buffer, handler: QueryHandler): Promise<void> {
    const response = await queryOrRelay(this.node.leaders, peer, QUERY_KIND.batch, body.subarray(1));
    if (typeof response === 'string') handler.failed(peer, response);
    else handler.forwardReplied(peer, response);
  }

  #sendNotices(): void {
    const peers = [...this.#committed].flatMap(([peer, ids]) => (ids.length > 0 ? peer : []));
    this.send(peers, EMPTY_BATCH, 0, this.node.leaders.epoch, BUFFER, IGNORE_RESPONSE);
    this.#committed.clear();
    this.#timer = undefined;
  }
}
