/**
 * Counts the keys of the whole cluster. Each partition is counted by the first reachable node that serves it.
 *
 * ```
 *   query:     kind u8 | db u8 | bitmap of the partitions to count
 *   response:  count u64
 * ```
 */

import { addTo } from '../../bytes/add-to.js';
import { readFields, tryDecode } from '../../bytes/byte-fields.js';
import { type Codec, decode, encode, fieldsOf, prefixed, REST, U8, U64 } from '../../bytes/codecs.js';
import { readU64 } from '../../bytes/words.js';
import { isReachable, type Target } from '../../placement/target.js';
import type { QuorumDependencies } from '../../quorum/dependencies.js';
import type { Partition } from '../../ring/slots.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { Peer, QueryHandler } from '../../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';

const QUERY = fieldsOf({ db: U8, bitmap: REST });
/** Unlike `U64`, this accepts any eight bytes. */
const COUNT: Codec<number> = { write: U64.write, read: (from) => from.fixed(8, readU64) };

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
    const query = readFields(body, QUERY.read);
    if (query === undefined) {
      respond(Buffer.alloc(0));
      return;
    }
    const { db, bitmap } = query;
    const partitions: Partition[] = [];
    for (let bit = 0; bit < bitmap.length * 8; bit++) {
      if ((bitmap[bit >> 3] & (1 << (bit & 7))) !== 0) partitions.push(bit as Partition);
    }
    // Other replicas may have acknowledged a write that still waits for its key to be loaded here.
    replica.afterHeldWrites(() => respond(encode(COUNT, replica.counts.live(db, partitions))));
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
        const count = tryDecode(() => decode(COUNT, body));
        if (count === undefined) this.#missing += partitions.length;
        else this.#count += count;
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
  const bitmap = Buffer.alloc(Math.ceil(partitionCount / 8));
  for (const partition of partitions) bitmap[partition >> 3] |= 1 << (partition & 7);
  return encode(prefixed(QUERY_KIND.countKeys, QUERY), { db, bitmap });
}

function allPartitions(node: QuorumDependencies): Partition[] {
  return Array.from({ length: node.routes.partitionCount }, (_, partition) => partition as Partition);
}
