/**
 * The question for the keys of leaves (`QUERY_KIND.leafKeys`) and its answer.
 *
 * ```
 *   question:  TREE_VERSION u8 | n u8 | partition u16 | leaves, 128 bytes | after: mark | up to: mark
 *   answer:    0 u8: busy, ask again
 *              1 u8 | up to: mark | count u32 | count x ( db u8 | key | fingerprint u32 | counter u64 | bytes u32 )
 *   mark:      0 u8: none | 1 u8 | db u8 | key          key: length u32, then the bytes
 * ```
 *
 * An empty answer means that the question was malformed or about trees of another version, or that the store could not
 * be read. Each page needs a scan. So one is read at a time, when the governor allows it.
 */

import { within } from '../../background/deadline.js';
import type { Governor } from '../../background/governor.js';
import { readable } from '../../bytes/byte-fields.js';
import { decode, encode, fieldsOf, listOf, prefixed, rawOf, TEXT, U8, U32, U64 } from '../../bytes/codecs.js';
import { StoreError } from '../../ports/store.js';
import type { World } from '../../ports/world.js';
import { compareMarks, type KeyMark } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import type { Replica } from '../../storage/replica/replica.js';
import type { AnswerQuery } from '../../wire/queries.js';
import { MARK, PARTITION } from '../../wire/row-fields.js';
import { LEAF_SET_BYTES, type LeafKeys, type LeafPage, type LeafRow, LeafSet, readLeafPage } from './leaf-page.js';
import { ANSWER_WAIT_MS, PAGE_KEYS } from './limits.js';
import type { MerkleForest } from './merkle-forest.js';
import { TREE_VERSION } from './merkle-tree.js';

const BUSY = 0;
const PAGE = 1;
const NOTHING = Buffer.alloc(0);

interface LeafQuestion extends LeafKeys {
  readonly after: KeyMark | undefined;
  readonly upTo: KeyMark | undefined;
}

const QUESTION = prefixed(
  TREE_VERSION,
  fieldsOf({ n: U8, partition: PARTITION, leaves: rawOf(LEAF_SET_BYTES), after: MARK, upTo: MARK }),
);
const ROW = fieldsOf<LeafRow>({ db: U8, key: TEXT, fingerprint: U32, counter: U64, bytes: U32 });
const ANSWER = prefixed(PAGE, fieldsOf<LeafPage>({ upTo: MARK, rows: listOf(ROW) }));

export function encodeLeafQuestion(
  { n, partition, leaves }: LeafKeys,
  after: KeyMark | undefined,
  upTo: KeyMark | undefined,
): Buffer {
  return encode(QUESTION, { n, partition, leaves: leaves.bytes, after, upTo });
}

/** Undefined if the answer is invalid. */
export function decodeLeafAnswer(answer: Buffer): LeafPage | 'busy' | undefined {
  if (answer.length === 1 && answer[0] === BUSY) return 'busy';
  const page = readable(() => decode(ANSWER, answer));
  return page?.rows.every((row, at, rows) => at === 0 || compareMarks(rows[at - 1], row) < 0) ? page : undefined;
}

/** Answers `QUERY_KIND.leafKeys` from a replica. */
export class LeafKeyAnswers {
  readonly #timers: World['timers'];
  readonly #replica: Replica;
  readonly #forest: MerkleForest;
  readonly #governor: Governor;
  /** The governor's permission for the next page. If it comes too late for one question, the next one uses it. */
  #admission: Promise<boolean> | undefined;
  #answering = false;

  constructor(world: Pick<World, 'timers'>, replica: Replica, forest: MerkleForest, governor: Governor) {
    this.#timers = world.timers;
    this.#replica = replica;
    this.#forest = forest;
    this.#governor = governor;
  }

  readonly answer: AnswerQuery = (_from, body, answer) => {
    const question = decodeLeafQuestion(this.#forest, body);
    if (question === undefined) answer(NOTHING);
    else if (this.#answering) answer(Buffer.of(BUSY));
    else void this.#answer(question, answer);
  };

  async #answer(question: LeafQuestion, answer: (reply: Buffer) => void): Promise<void> {
    this.#answering = true;
    try {
      const admitted = await this.#admitted(question.partition);
      if (admitted === 'timeout') return answer(Buffer.of(BUSY));
      if (!admitted) return answer(NOTHING);
      const { after, upTo } = question;
      answer(encode(ANSWER, await readLeafPage(this.#replica, this.#forest, question, after, upTo)));
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      answer(NOTHING);
    } finally {
      this.#answering = false;
    }
  }

  async #admitted(partition: Partition): Promise<boolean | 'timeout'> {
    this.#admission ??= this.#governor.admit('exchange', pageUnits(this.#forest, partition));
    const outcome = await within(this.#timers, ANSWER_WAIT_MS, this.#admission);
    if (outcome !== 'timeout') this.#admission = undefined;
    return outcome;
  }
}

/** The approximate cost of reading a page of the partition, in keys. */
export function pageUnits(forest: MerkleForest, partition: Partition): number {
  return Math.min(PAGE_KEYS, forest.keys(partition)) + 1;
}

function decodeLeafQuestion(forest: MerkleForest, body: Buffer): LeafQuestion | undefined {
  const question = readable(() => decode(QUESTION, body));
  if (question === undefined || question.partition >= forest.partitionCount) return undefined;
  return { ...question, leaves: new LeafSet(Buffer.from(question.leaves)) };
}
