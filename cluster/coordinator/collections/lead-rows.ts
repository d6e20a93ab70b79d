/**
 * The rows of a large collection for a transaction whose node is no replica: it asks the lead, which has given it the key, for those that it
 * needs. If they change there meanwhile, or the lead goes away, the transaction begins anew.
 */

import assert from 'node:assert/strict';
import type { Extent } from '../../census/collections.js';
import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import type { RowsToWrite } from '../../quorum/row-put.js';
import { madeRow, type Policy, type RowPut } from '../../quorum/row-put.js';
import type { Element, ElementRange } from '../../replica/elements.js';
import { type Address, elementName } from '../../ring/address.js';
import type { ObjectBytes } from '../../version/codec.js';
import { objectLength } from '../../version/encoded.js';
import type { VersionVector } from '../../version/object.js';
import { readable } from '../../wire/byte-fields.js';
import type { Peer } from '../../wire/peer.js';
import { type AnswerQuery, QUERY_KIND } from '../../wire/queries.js';
import type { Coordination } from '../coordination.js';
import { askAnyway } from '../leading/relay.js';
import { encodeFailure, failureIn } from '../transaction/message.js';
import { LEAD_GONE, type RowsAtLead } from '../transaction/taken.js';
import { isSame } from './agreement.js';
import { OwnRows, type RowsToRead } from './collection-rows.js';
import { ASKED_AT_EACH_END, ASKED_BYTES, ASKED_KEPT_MAX, ASKED_TRIES_MAX, OPENED_AT_ONCE } from './limits.js';
import {
  CHANGED,
  decodeClock,
  decodeNamed,
  decodeRange,
  decodeRowsQuestion,
  encodeClock,
  encodeNamed,
  encodeRange,
  encodeRowsQuestion,
  type RowsQuestion,
  WRITTEN,
} from './rows-message.js';

/** What the lead has given with the key. */
interface Given extends RowsAtLead {
  readonly head: ObjectBytes;
  readonly summary: Summary;
}

export class LeadRows implements RowsToRead {
  readonly areOwn = false;
  readonly atEachEnd = ASKED_AT_EACH_END;
  readonly wholeBelow = 2 * ASKED_AT_EACH_END;
  /** By the names of their addresses. */
  readonly #known = new Map<string, ObjectBytes | null>();

  constructor(
    private readonly node: Coordination,
    private readonly lead: Peer,
    private readonly owner: Address,
    private readonly given: Given,
  ) {
    this.#known.set(owner.name, given.head);
  }

  async read(whole: ElementRange): Promise<readonly Element[] | Failure> {
    const { node, lead, owner, given } = this;
    const all: Element[] = [];
    for (let range = whole; ; ) {
      const answer = await ask(node, lead, { kind: 'range', owner, summary: given.summary, range }, decodeRange);
      if ('code' in answer) return answer;
      all.push(...answer.rows);
      // Whoever changes one of them needs it again.
      if (this.#known.size < ASKED_KEPT_MAX) {
        for (const { name, object } of answer.rows) this.#known.set(owner.element(name).name, object);
      }
      const last = answer.rows.at(-1)?.name;
      if (!answer.hasMore || last === undefined) return all;
      range = { ...range, most: whole.most - all.length, ...(whole.isBack ? { to: last } : { from: `${last}\0` }) };
    }
  }

  peek({ name }: Address): ObjectBytes | null | undefined {
    return this.#known.get(name);
  }

  async load(rows: readonly Address[]): Promise<Failure | undefined> {
    const { node, lead, owner, given } = this;
    const unknown = rows.filter(({ name }) => !this.#known.has(name));
    for (let at = 0; at < unknown.length; ) {
      const names = fitting(unknown.slice(at, at + OPENED_AT_ONCE).map(elementName), ({ length }) => length);
      const objects = await ask(node, lead, { kind: 'named', owner, summary: given.summary, names }, decodeNamed);
      if ('code' in objects) return objects;
      for (const object of objects.slice(0, names.length)) this.#known.set(unknown[at++].name, object);
    }
    return undefined;
  }

  extent(): Extent | undefined {
    return this.given.extent;
  }

  clock(): VersionVector {
    return this.given.clock;
  }
}

/** Has the lead write the rows of a new collection. */
export function writtenByLead(node: Coordination, lead: Peer, owner: Address): RowsToWrite {
  const put = async (puts: readonly RowPut[], loose: Policy['loose']): Promise<Failure | undefined> => {
    const all = puts.map(({ address, made }) => {
      assert(made !== undefined, 'a row of a new collection is not made');
      return { name: elementName(address), object: made };
    });
    for (let at = 0; at < all.length; ) {
      const rows = fitting(all.slice(at), bytesOf);
      const answer = await ask(node, lead, { kind: 'put', owner, loose, rows }, () => rows);
      if ('code' in answer) return answer;
      at += rows.length;
    }
    return undefined;
  };
  return { seen: () => ask(node, lead, { kind: 'seen', owner }, decodeClock), put };
}

async function ask<T>(
  { leads, routes }: Coordination,
  lead: Peer,
  question: RowsQuestion,
  decode: (answer: Buffer) => T,
): Promise<T | Failure> {
  const body = encodeRowsQuestion(question, routes.partitionCount);
  for (let tries = 0; tries < ASKED_TRIES_MAX; tries++) {
    const answer = await askAnyway(leads, lead, QUERY_KIND.rows, body);
    if (answer === 'timeout') continue;
    if (typeof answer === 'string' || answer.equals(CHANGED)) break;
    return readable(() => failureIn(answer) ?? decode(answer)) ?? LEAD_GONE;
  }
  return LEAD_GONE;
}

/** Answers `QUERY_KIND.rows`. */
export function answerRows(node: Coordination): AnswerQuery {
  return (_from, body, answer) => {
    const question = readable(() => decodeRowsQuestion(body, node.routes.partitionCount));
    if (question === undefined || !node.takenKeys.isTaken(question.owner)) answer(CHANGED);
    else void answerTo(node, question).then((made) => answer(Buffer.isBuffer(made) ? made : encodeFailure(made)));
  };
}

async function answerTo(node: Coordination, question: RowsQuestion): Promise<Buffer | Failure> {
  const { owner } = question;
  const own = new OwnRows(node, owner);
  if (question.kind === 'seen') {
    const seen = await own.seen();
    return 'code' in seen ? seen : encodeClock(seen);
  }
  if (question.kind === 'put') {
    const rows = question.rows.map(({ name, object }) => madeRow(owner.element(name), object));
    return (await own.put(rows, question.loose)) ?? WRITTEN;
  }
  const answer = await (question.kind === 'range' ? range(own, question.range) : named(own, owner, question.names));
  const isStill = isSame(question.summary, node.replica.elements.knownSummary(owner));
  return isStill ? answer : CHANGED;
}

async function range(own: OwnRows, asked: ElementRange): Promise<Buffer | Failure> {
  const read = await own.read({ ...asked, most: Math.min(asked.most, OPENED_AT_ONCE) });
  if ('code' in read) return read;
  const rows = fitting(read, bytesOf);
  return encodeRange({
    rows,
    hasMore: rows.length < asked.most && (rows.length < read.length || read.length === OPENED_AT_ONCE),
  });
}

async function named(own: OwnRows, owner: Address, names: readonly string[]): Promise<Buffer | Failure> {
  const rows = names.map((name) => owner.element(name));
  const failure = await own.load(rows);
  if (failure !== undefined) return failure;
  const objects = rows.map((row) => own.peek(row));
  if (!objects.every((object) => object !== undefined)) return CHANGED;
  return encodeNamed(fitting(objects, (object) => (object === null ? 0 : objectLength(object))));
}

function bytesOf({ name, object }: Element): number {
  return name.length + objectLength(object);
}

/** The first items that fit in one message: at least one. */
function fitting<T>(items: readonly T[], bytesOfItem: (item: T) => number): readonly T[] {
  let bytes = 0;
  const end = items.findIndex((item, at) => {
    bytes += bytesOfItem(item);
    return at > 0 && bytes > ASKED_BYTES;
  });
  return end < 0 ? items : items.slice(0, end);
}
