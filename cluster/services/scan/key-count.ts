/**
 * Counts the keys of the whole cluster. Each partition is counted by the first reachable node that serves it.
 *
 * ```
 *   query:     kind u8 | db u8 | bitmap of the partitions to count
 *   response:  count u64
 * ```
 */

import { addTo } from '../../bytes/add-to.js';
import { readU64, writeU64 } from '../../bytes/words.js';
import { isReachable, type Target } from '../../placement/target.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import type { Partition } from '../../ring/slots.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { Peer, QueryHandler } from '../../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';

const DB_BYTES = 1;
const QUERY_HEADER_BYTES = 1 + DB_BYTES;
const RESPONSE_BYTES = 8;

/**
 * Counts the live keys of database `db`. If a node fails meanwhile, the next reachable node counts in its place.
 * `missing` is the number of partitions that no reachable node holds; they are not counted.
 */
export function countKeys(node: QuorumDependencies, db: number, done: (count: number, missing: number) => void): void {
  new KeyCount(node, db, done).request(allPartitions(node));
}

/** Answers `QUERY_KIND.countKeys` from `replica`. */
export function keyCountHandler(replica: Replica): QueryResponder {
  return (_from, body, respond) => {
    if (body.length < DB_BYTES) {
      respond(Buffer.alloc(0));
      return;
    }
    const partitions: Partition[] = [];
    for (let bit = 0; bit < (body.length - DB_BYTES) * 8; bit++) {
      if ((body.readUInt8(DB_BYTES + (bit >> 3)) & (1 << (bit & 7))) !== 0) partitions.push(bit as Partition);
    }
    const db = body.readUInt8(0);
    // Other replicas may have acknowledged a write that still waits for its key to be loaded here.
    replica.afterHeldWrites(() => {
      const reply = Buffer.alloc(RESPONSE_BYTES);
      writeU64(reply, 0, replica.counts.live(db, partitions));
      respond(reply);
    });
  };
}

class KeyCount {
  readonly #failed: Target[] = [];
  #count = 0;
  #missing = 0;
  #outstanding = 0;

  constructor(
    private readonly node: QuorumDependencies,
    private readonly db: number,
    private readonly done: (count: number, missing: number) => void,
  ) {}

  request(partitions: readonly Partition[]): void {
    const byTarget = new Map<Target, Partition[]>();
    // A primary for the smallest N is also a primary for every larger N.
    const [leastN = 1] = this.node.keyspaces.ns;
    for (const partition of partitions) {
      const { targets } = this.node.routes.placement(partition, leastN);
      const target = targets.find((candidate) => isReachable(candidate) && !this.#failed.includes(candidate));
      if (target === undefined) this.#missing++;
      else addTo(byTarget, target, partition);
    }
    this.#outstanding++;
    for (const [target, requested] of byTarget) this.#requestFrom(target, requested);
    this.#finishOne();
  }

  #requestFrom(target: Target, partitions: readonly Partition[]): void {
    this.#outstanding++;
    if (target.peer === undefined) {
      const { replica } = this.node;
      replica.afterHeldWrites(() => {
        this.#count += replica.counts.live(this.db, partitions);
        this.#finishOne();
      });
      return;
    }
    const handler: QueryHandler = {
      forwardReplied: (_peer: Peer, body: Buffer) => {
        if (body.length === RESPONSE_BYTES) this.#count += readU64(body, 0);
        else this.#missing += partitions.length;
        this.#finishOne();
      },
      failed: () => {
        this.#failed.push(target);
        this.request(partitions);
        this.#finishOne();
      },
    };
    target.peer.query(handler, encodeQuery(this.db, partitions, this.node.routes.partitionCount));
  }

  #finishOne(): void {
    this.#outstanding--;
    if (this.#outstanding === 0) this.done(this.#count, this.#missing);
  }
}

function encodeQuery(db: number, partitions: readonly Partition[], partitionCount: number): Buffer {
  const body = Buffer.alloc(QUERY_HEADER_BYTES + Math.ceil(partitionCount / 8));
  body[0] = QUERY_KIND.countKeys;
  body[1] = db;
  for (const partition of partitions) {
    const at = QUERY_HEADER_BYTES + (partition >> 3);
    body[at] = body.readUInt8(at) | (1 << (partition & 7));
  }
  return body;
}

function allPartitions(node: QuorumDependencies): Partition[] {
  return Array.from({ length: node.routes.partitionCount }, (_, partition) => partition as Partition);
}
