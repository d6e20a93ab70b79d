/**
 * Two questions about a stream's entries up to an ID, answered by reading backwards from there. The spans of the
 * writers (`counts.ts`) usually settle them after a few entries. Without spans, all entries must be read.
 */

import type { Search } from '../../../cluster/collections/data-type.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import type { WriterSpan } from './counts.js';
import type { DeliveredRanges } from './delivered-ranges.js';
import { entryId, entryNumber, entryWriter, PART } from './parts.js';

export type Spans = ReadonlyMap<string, Readonly<WriterSpan>>;
/** For each writer, the sequence number up to which its entries count as read. */
export type Marks = ReadonlyMap<string, number>;

/**
 * Returns the spans that may still have entries, or undefined if they do not account for all. `head` is the first
 * entry.
 */
export function spansFrom(all: Spans, head: Element | undefined): Spans | undefined {
  if (head === undefined) return new Map();
  const [id, writer] = [entryId(head), entryWriter(head)];
  const spans = new Map([...all].filter(([, { lastId }]) => lastId >= id));
  const own = spans.get(writer);
  if (own === undefined || [...spans.values()].some(({ first }) => first === undefined)) return undefined;
  return spans.set(writer, { ...own, first: { number: entryNumber(head), id } });
}

abstract class SpanSearch implements Omit<Search, 'end'> {
  /** The first entry of each writer that is not settled. Undefined if all entries must be read. */
  protected readonly open: Map<string, NonNullable<WriterSpan['first']>> | undefined;

  constructor(spans: Spans | undefined, upToId: string) {
    this.open = spans && new Map();
    for (const [writer, { first }] of spans ?? [])
      if (first !== undefined && first.id <= upToId) this.open?.set(writer, first);
  }

  abstract visit(entry: Element): void;

  isDone(upTo: string): boolean {
    if (this.open === undefined) return false;
    for (const { id } of this.open.values()) if (PART.entry + id < upTo) return false;
    return true;
  }
}

/** Finds the entries that a group has passed without reading them, because they arrived late. */
export class LateSearch extends SpanSearch {
  readonly late: Element[] = [];

  constructor(
    spans: Spans | undefined,
    lastId: string,
    private readonly consumed: DeliveredRanges,
  ) {
    super(spans, lastId);
    for (const [writer, { number }] of this.open ?? [])
      if (consumed.has(writer, number, (spans?.get(writer)?.next ?? 0) - 1)) this.open?.delete(writer);
  }

  /** If not, an entry is missed while its writer's span has yet to arrive. */
  get readsAll(): boolean {
    return this.open === undefined;
  }

  visit(entry: Element): void {
    const [writer, number] = [entryWriter(entry), entryNumber(entry)];
    if (!this.consumed.has(writer, number)) this.late.push(entry);
    const first = this.open?.get(writer);
    if (first !== undefined && this.consumed.has(writer, first.number, number - 1)) this.open?.delete(writer);
  }
}

/** Finds the marks that make all entries up to an ID read. */
export class MarkSearch extends SpanSearch {
  readonly marks = new Map<string, number>();

  constructor(spans: Spans | undefined, id: string) {
    super(spans, id);
    for (const [writer, { lastId, next }] of spans ?? [])
      if (lastId <= id && this.open?.delete(writer) === true) this.marks.set(writer, next - 1);
  }

  visit(entry: Element): void {
    this.mark(entryWriter(entry), entryNumber(entry));
  }

  mark(writer: string, number: number): void {
    this.marks.set(writer, Math.max(number, this.marks.get(writer) ?? 0));
    this.open?.delete(writer);
  }
}

/** Returns the marks for these entries, and for the earlier ones of their writers. */
export function marksOf(entries: Iterable<Element>): Marks {
  const search = new MarkSearch(undefined, '');
  for (const entry of entries) search.visit(entry);
  return search.marks;
}
