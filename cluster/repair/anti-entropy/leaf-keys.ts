/**
 * The query that lists the keys in Merkle tree leaves (`QUERY_KIND.leafKeys`).
 *
 * ```
 *   request:   TREE_VERSION u8 | n u8 | partition u16 | leaves, 128 bytes | after: cursor | up to: cursor
 *   response:  0 u8: busy, retry
 *              1 u8 | up to: cursor | count u32 | count x ( db u8 | key | fingerprint u32 | counter u64 | bytes u32 )
 *   cursor:    0 u8: none | 1 u8 | db u8 | key          key: length u32, then the bytes
 * ```
 *
 * An empty response means a malformed request, another tree version, or a store error. Each page needs a scan, so pages
 * are served one at a time, subject to the background throttle.
 */

import { withTimeout } from '../../background/deadline.js';
import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode, fieldsOf, listOf, prefixed, rawOf, TEXT, U8, U32, U64 } from '../../bytes/codecs.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import { compareCursors, type KeyCursor } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { QueryResponder } from '../../wire/queries.js';
import { PARTITION, SCAN_CURSOR } from '../../wire/row-fields.js';
import { LEAF_SET_BYTES, type LeafKeys, type LeafPage, type LeafRow, LeafSet, readLeafPage } from './leaf-page.js';
import { THROTTLE_WAIT_MS } from './limits.js';
import type { MerkleForest } from './merkle-forest.js';
import { TREE_VERSION } from './merkle-tree.js';

const BUSY = 0;
const PAGE = 1;
const NOTHING = Buffer.alloc(0);

interface LeafRequest extends LeafKeys {
  readonly after: KeyCursor | undefined;
  readonly upTo: KeyCursor | undefined;
}

const REQUEST = prefixed(
  TREE_VERSION,
  fieldsOf({ n: U8, partition: PARTITION, leaves: rawOf(LEAF_SET_BYTES), after: SCAN_CURSOR, upTo: SCAN_CURSOR }),
);
const ROW = fieldsOf<LeafRow>({ db: U8, key: TEXT, fingerprint: U32, counter: U64, bytes: U32 });
const RESPONSE = prefixed(PAGE, fieldsOf<LeafPage>({ upTo: SCAN_CURSOR, rows: listOf(ROW) }));

export function encodeLeafRequest(
  { n, partition, leaves }: LeafKeys,
  after: KeyCursor | undefined,
  upTo: KeyCursor | undefined,
): Buffer {
  return encode(REQUEST, { n, partition, leaves: leaves.bytes, after, upTo });
}

/** Returns undefined if the response is invalid. */
export function decodeLeafResponse(answer: Buffer): LeafPage | 'busy' | undefined {
  if (answer.length === 1 && answer[0] === BUSY) return 'busy';
  const page = tryDecode(() => decode(RESPONSE, answer));
  return page?.rows.every((row, at, rows) => at === 0 || compareCursors(rows[at - 1], row) < 0) ? page : undefined;
}

/** Asks the throttle for one page of these leaves. */
type AdmitPage = (leaves: LeafKeys, requester: NodeId) => Promise<boolean>;

/** Serves `QUERY_KIND.leafKeys` from the local replica. */
export class LeafKeyServer {
  readonly #timers: World['timers'];
  readonly #replica: Replica;
  readonly #forest: MerkleForest;
  readonly #admit: AdmitPage;
  /**
   * The pending throttle permit for the next page. If it arrives too late for one request, the next request uses it.
   */
  #admission: Promise<boolean> | undefined;
  #isServing = false;

  constructor(world: Pick<World, 'timers'>, replica: Replica, forest: MerkleForest, admit: AdmitPage) {
    this.#timers = world.timers;
    this.#replica = replica;
    this.#forest = forest;
    this.#admit = admit;
  }

  readonly answer: QueryResponder = (from, body, answer) => {
    const request = decodeLeafRequest(this.#forest, body);
    if (request === undefined) answer(NOTHING);
    else if (this.#isServing) answer(Buffer.of(BUSY));
    else void this.#respond(from, request, answer);
  };

  async #respond(from: NodeId, request: LeafRequest, answer: (reply: Buffer) => void): Promise<void> {
    this.#isServing = true;
    try {
      const admitted = await this.#admitted(from, request);
      if (admitted === 'timeout') return answer(Buffer.of(BUSY));
      if (!admitted) return answer(NOTHING);
      const { after, upTo } = request;
      answer(encode(RESPONSE, await readLeafPage(this.#replica, this.#forest, request, after, upTo)));
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      answer(NOTHING);
    } finally {
      this.#isServing = false;
    }
  }

  async #admitted(from: NodeId, leaves: LeafKeys): Promise<boolean | 'timeout'> {
    this.#admission ??= this.#admit(leaves, from);
    const outcome = await withTimeout(this.#timers, THROTTLE_WAIT_MS, this.#admission);
    if (outcome !== 'timeout') this.#admission = undefined;
    return outcome;
  }
}

function decodeLeafRequest(forest: MerkleForest, body: Buffer): LeafRequest | undefined {
  const request = tryDecode(() => decode(REQUEST, body));
  if (request === undefined || request.partition >= forest.partitionCount) return undefined;
  return { ...request, leaves: new LeafSet(Buffer.from(request.leaves)) };
}
