/**
 * The rows of a large collection for a transaction whose node is no replica: it asks the lead, which has given it the key, for those that it
 * needs. If they change there meanwhile, or the lead goes away, the transaction begins anew.
 */

import assert from 'node:assert/strict';
import { type FieldReader, readable, readFields } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import { inPartsOfBytes } from '../bytes/in-parts.js';
import { isSameSummary, summaryAt } from '../collections/agreement.js';
import { OPENED_AT_ONCE } from '../collections/limits.js';
import type { LocalRows, RowSource } from '../collections/row-source.js';
import type { LockDependencies } from '../executor/lock-set.js';
import { LEADER_GONE, type LockedKey, type RowsAtLeader } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { askAnyway } from '../quorum/eligibility/relay.js';
import { madeRow, type Policy, type RowPut } from '../quorum/row-put.js';
import { type Address, elementName } from '../ring/address.js';
import { FAILURE } from '../routing/forwarded.js';
import type { Extent } from '../storage/counts/collections.js';
import type { Summary } from '../storage/counts/tally.js';
import type { Element, ElementRange } from '../storage/replica/elements.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { objectLength } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';
import type { Peer } from '../wire/peer.js';
import { type AnswerQuery, QUERY_KIND } from '../wire/queries.js';
import { ASKED_AT_EACH_END, ASKED_BYTES, ASKED_KEPT_MAX, ASKED_TRIES_MAX } from './limits.js';
import { failureIn } from './lock-messages.js';
import { CHANGED, NAMED_ROWS, RANGE_ROWS, ROWS_CLOCK, type RowsQuery, rowsQuery, WRITTEN } from './rows-message.js';

export class LeaderRows implements RowSource {
  readonly isLocal = false;
  readonly atEachEnd = ASKED_AT_EACH_END;
  readonly wholeBelow = 2 * ASKED_AT_EACH_END;
  /** By address name. */
  readonly #known = new Map<string, ObjectBytes | null>();
  readonly #owner: Address;
  readonly #rows: RowsAtLeader | undefined;
  /** The rows must still have this summary at every read. */
  #summary: Summary | undefined;

  constructor(
    private readonly node: QuorumDependencies,
    private readonly lead: Peer,
    { address, atLead, summary }: LockedKey,
  ) {
    this.#owner = address;
    this.#rows = atLead;
    this.#summary = summary;
  }

  async read(whole: ElementRange): Promise<Element[] | Failure> {
    const [owner, summary] = [this.#owner, await this.#summaryNow()];
    if (summary === undefined) return LEADER_GONE;
    const all: Element[] = [];
    for (let range = whole; ; ) {
      const answer = await this.#ask({ kind: 'range', owner, summary, range }, RANGE_ROWS.read);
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
    const [owner, summary] = [this.#owner, await this.#summaryNow()];
    if (summary === undefined) return LEADER_GONE;
    const unknown = rows.filter(({ name }) => !this.#known.has(name));
    for (let at = 0; at < unknown.length; ) {
      const names = fitting(unknown.slice(at, at + OPENED_AT_ONCE).map(elementName), ({ length }) => length);
      const objects = await this.#ask({ kind: 'named', owner, summary, names }, NAMED_ROWS.read);
      if ('code' in objects) return objects;
      for (const object of objects.slice(0, names.length)) this.#known.set(unknown[at++].name, object ?? null);
    }
    return undefined;
  }

  extent(): Extent | undefined {
    return this.#rows?.extent;
  }

  clock(): VersionVector {
    return this.#rows?.clock ?? new Map();
  }

  seen(): Promise<VersionVector | Failure> {
    return this.#ask({ kind: 'seen', owner: this.#owner }, ROWS_CLOCK.read);
  }

  async put(puts: readonly RowPut[], loose: Policy['loose']): Promise<Failure | undefined> {
    const all = puts.map(({ address, made }) => {
      assert(made !== undefined, 'a row of a new collection is not final');
      return { name: elementName(address), object: made };
    });
    for (const rows of inPartsOfBytes(all, bytesOf, ASKED_BYTES)) {
      const answer = await this.#ask({ kind: 'put', owner: this.#owner, loose, rows }, () => rows);
      if ('code' in answer) return answer;
    }
    return undefined;
  }

  async #ask<T>(question: RowsQuery, read: (answer: FieldReader) => T): Promise<T | Failure> {
    const { leads, routes } = this.node;
    const body = encode(rowsQuery(routes.partitionCount), question);
    for (let tries = 0; tries < ASKED_TRIES_MAX; tries++) {
      const answer = await askAnyway(leads, this.lead, QUERY_KIND.rows, body);
      if (answer === 'timeout') continue;
      if (typeof answer === 'string' || answer.equals(CHANGED)) break;
      return readFields(answer, (fields) => failureIn(answer) ?? read(fields)) ?? LEADER_GONE;
    }
    return LEADER_GONE;
  }

  /** The grant of a one-row collection has no summary. It is needed when that collection grows. */
  async #summaryNow(): Promise<Summary | undefined> {
    const summary = this.#summary ?? (await summaryAt(this.node, { peer: this.lead }, this.#owner));
    this.#summary = summary === 'late' ? undefined : summary;
    return this.#summary;
  }
}

/** Answers `QUERY_KIND.rows`. */
export function answerRows({ quorum: node, large, table }: LockDependencies): AnswerQuery {
  return (_from, body, answer) => {
    const question = readable(() => decode(rowsQuery(node.routes.partitionCount), Buffer.from(body)));
    if (question === undefined || !table.isLocked(question.owner.name)) answer(CHANGED);
    else
      void answerTo(node, large.localRows(question.owner), question).then((made) =>
        answer(Buffer.isBuffer(made) ? made : encode(FAILURE, made)),
      );
  };
}

async function answerTo(node: QuorumDependencies, own: LocalRows, question: RowsQuery): Promise<Buffer | Failure> {
  const { owner } = question;
  if (question.kind === 'seen') {
    const seen = await own.seen();
    return 'code' in seen ? seen : encode(ROWS_CLOCK, seen);
  }
  if (question.kind === 'put') {
    const rows = question.rows.map(({ name, object }) => madeRow(owner.element(name), object));
    return (await own.put(rows, question.loose)) ?? WRITTEN;
  }
  const answer = await (question.kind === 'range' ? range(own, question.range) : named(own, owner, question.names));
  const isStill = isSameSummary(question.summary, node.replica.elements.knownSummary(owner));
  return isStill ? answer : CHANGED;
}

async function range(own: LocalRows, asked: ElementRange): Promise<Buffer | Failure> {
  const read = await own.read({ ...asked, most: Math.min(asked.most, OPENED_AT_ONCE) });
  if ('code' in read) return read;
  const rows = fitting(read, bytesOf);
  return encode(RANGE_ROWS, {
    rows,
    hasMore: rows.length < asked.most && (rows.length < read.length || read.length === OPENED_AT_ONCE),
  });
}

async function named(own: LocalRows, owner: Address, names: readonly string[]): Promise<Buffer | Failure> {
  const rows = names.map((name) => owner.element(name));
  const failure = await own.load(rows);
  if (failure !== undefined) return failure;
  if (rows.some((row) => own.peek(row) === undefined)) return CHANGED;
  const objects = rows.map((row) => own.peek(row) ?? undefined);
  const first = fitting(objects, (object) => (object === undefined ? 0 : objectLength(object)));
  return encode(NAMED_ROWS, first);
}

function bytesOf({ name, object }: Element): number {
  return name.length + objectLength(object);
}

/** The first items that fit in one message: at least one. */
function fitting<T>(items: readonly T[], bytesOfItem: (item: T) => number): readonly T[] {
  return inPartsOfBytes(items, bytesOfItem, ASKED_BYTES).next().value ?? [];
}
