/** HOT PATH. Forwards the plain reads of all clients as one request per coordinator and tick. */

import { tryDecode } from '../bytes/byte-fields.js';
import { chunksByBytes } from '../bytes/chunks.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { Address } from '../ring/address.js';
import { encodeStamp, type Stamp } from '../wire/forward-stamp.js';
import type { Peer, QueryHandler } from '../wire/peer.js';
import type { CallError } from '../wire/peer-calls.js';
import type { Features } from '../wire/versions.js';
import { encodeRequest } from './forward-message.js';
import { FRAME_BYTES_FULL, FRAME_REQUESTS_MAX } from './limits.js';
import { decodeResults, encodeReads, type ReadResult } from './reads-message.js';

export interface ForwardedRead extends QueryHandler {
  readonly address: Address;
}

export class ReadBatcher {
  /** A response waits for its slowest key. Reads that no hedge would rescue therefore avoid those with a larger quorum. */
  readonly #hedged = new Map<Peer, ForwardedRead[]>();
  readonly #unhedged = new Map<Peer, ForwardedRead[]>();

  constructor(
    private readonly quorum: Pick<QuorumDependencies, 'routes' | 'world'>,
    private readonly forwarding: Pick<Stamp, 'process' | 'withinMs'>,
    private readonly features: Features,
  ) {}

  /** `read` gets the same reply as to a FORWARD frame of its own. */
  send(read: ForwardedRead, peer: Peer, mayHedge: boolean): void {
    if (!this.features.has('batchedReads')) {
      this.#sendAlone(read, peer);
      return;
    }
    if (this.#hedged.size + this.#unhedged.size === 0) this.quorum.world.timers.endOfTick(this.#flush);
    const due = mayHedge ? this.#hedged : this.#unhedged;
    due.get(peer)?.push(read) ?? due.set(peer, [read]);
  }

  readonly #flush = (): void => {
    const due = [...this.#hedged, ...this.#unhedged];
    this.#hedged.clear();
    this.#unhedged.clear();
    for (const [peer, all] of due) {
      if (all.length === 1) this.#sendAlone(all[0], peer);
      else
        for (const reads of chunksByBytes(all, keyBytes, FRAME_BYTES_FULL, FRAME_REQUESTS_MAX))
          this.#sendTogether(reads, peer);
    }
  };

  #sendAlone(read: ForwardedRead, peer: Peer): void {
    const { routes, world } = this.quorum;
    const { process, withinMs } = this.forwarding;
    const stamp = encodeStamp({ process, sentUs: world.clock.monotonicUs(), withinMs });
    peer.forward(read, encodeRequest({ kind: 'get', address: read.address }, routes.partitionCount, stamp));
  }

  #sendTogether(reads: readonly ForwardedRead[], peer: Peer): void {
    const failed = (_peer: Peer, reason: CallError): void => {
      for (const read of reads) read.failed(peer, reason);
    };
    const forwardReplied = (_peer: Peer, body: Buffer): void => {
      const results = tryDecode(() => decodeResults(body, reads.length));
      if (results === undefined) failed(peer, 'refused');
      else for (let at = 0; at < reads.length; at++) this.#deliver(reads[at], peer, results[at]);
    };
    peer.query({ forwardReplied, failed }, encodeReads(reads, this.quorum.routes.partitionCount));
  }

  #deliver(read: ForwardedRead, peer: Peer, result: ReadResult): void {
    if (result === 'declined') read.failed(peer, 'refused');
    else if (result === 'ask alone') this.#sendAlone(read, peer);
    else read.forwardReplied(peer, result);
  }
}

function keyBytes({ address }: ForwardedRead): number {
  return address.key.length;
}
