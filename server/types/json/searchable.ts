/** A JSON value as a document: an identifier is a path. */

import { NO_DOTS, RollbackLog } from '../../../cluster/collections/rollback-log.js';
import { COST_MS, expectWork } from '../../../cluster/ports/long-work.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { type Content, OBJECT, type Searchable, type Selected, type Selector } from '../searchable.js';
import { Budget } from './budget.js';
import { JsonDocument } from './document.js';
import { JsonError } from './json-error.js';
import { matchesOf } from './path-matches.js';
import { Path, type Step } from './path-parser.js';
import { type PlainPath, plainMatches, plainPathOf } from './plain-paths.js';
import { printJson } from './text.js';
import { isContainer, type Json } from './value.js';

class PathSelector implements Selector {
  readonly plain: PlainPath | undefined;

  constructor(
    readonly identifier: string,
    readonly steps: readonly Step[],
  ) {
    this.plain = plainPathOf(steps);
  }
}

/** No field can index an object, so a path that needs too much work makes its document fail. */
const TOO_MUCH_WORK: readonly Selected[] = [OBJECT];

const CONTAINER_STARTS = [...Buffer.from('{[')];

class JsonContent implements Content {
  /** Shared by the paths of all fields, so that their number does not multiply the work. */
  #budget: Budget;
  readonly #selected = new Map<Selector, readonly Selected[]>();
  #parsed: unknown;

  constructor(private document: JsonDocument) {
    this.#budget = new Budget(document.writtenBytes);
  }

  select(selector: Selector): readonly Selected[] {
    const found =
      this.#selected.get(selector) ??
      withinBudget(
        () =>
          this.#plainMatches(selector)?.map((value) => this.#selectedOfPlain(value)) ??
          this.#matches(selector, this.#budget).map((value) => this.#selectedOf(value)),
      );
    const selected = typeof found === 'string' ? TOO_MUCH_WORK : found;
    this.#selected.set(selector, selected);
    return selected;
  }

  /** RediSearch's dialects 1 and 2 return only the first match, with scalars as plain text. */
  text(selector: Selector): Buffer | string | undefined {
    const root = pathOf(selector).steps.length === 0 ? this.document.text() : undefined;
    if (root !== undefined && CONTAINER_STARTS.includes(root[0])) return root;
    const plain = this.#plainMatches(selector);
    if (plain?.length === 0) return undefined;
    if (typeof plain?.[0] === 'string') return Buffer.from(plain[0]);
    const budget = new Budget(this.document.writtenBytes);
    return withinBudget(() => {
      const [first = null] = this.#matches(selector, budget);
      if (first === null) return undefined;
      if (isContainer(first)) return printJson(first, undefined, budget);
      return Buffer.from(`${typeof first === 'boolean' ? Number(first) : first}`);
    });
  }

  whole(): readonly (readonly [string, Buffer])[] {
    return [['$', this.document.text()]];
  }

  release(): void {
    this.document = documentOf(this.document.each());
    this.#budget = new Budget(this.document.writtenBytes);
    this.#selected.clear();
    this.#parsed = undefined;
  }

  #matches(selector: Selector, budget: Budget): Json[] {
    return matchesOf(pathOf(selector).steps, this.document.root?.value ?? null, budget).map(({ value }) => value);
  }

  /** A document of several elements needs its tree anyway. */
  #plainMatches(selector: Selector): readonly unknown[] | undefined {
    const { document } = this;
    const { plain } = pathOf(selector);
    if (plain === undefined || document.size > 1) return undefined;
    if (this.#parsed === undefined) {
      expectWork(document.writtenBytes * COST_MS.jsonByte);
      this.#parsed = JSON.parse(document.text().toString());
    }
    return plainMatches(plain, this.#parsed);
  }

  #selectedOfPlain(value: unknown): Selected {
    this.#budget.spend(1, typeof value === 'string' ? value.length : 0);
    if (typeof value === 'number' || typeof value === 'boolean' || value === null) return value;
    if (typeof value === 'string') return Buffer.from(value);
    return Array.isArray(value) ? value.map((item) => this.#selectedOfPlain(item)) : OBJECT;
  }

  #selectedOf(value: Json): Selected {
    this.#budget.spend(1, typeof value === 'string' ? value.length : 0);
    if (typeof value === 'string') return Buffer.from(value);
    if (typeof value === 'bigint') return Number(value);
    if (!isContainer(value)) return value;
    return value.names === undefined ? value.values.map((item) => this.#selectedOf(item)) : OBJECT;
  }
}

function pathOf(selector: Selector): PathSelector {
  if (!(selector instanceof PathSelector)) throw new Error('the selector belongs to another type');
  return selector;
}

function documentOf(elements: Iterable<Element>): JsonDocument {
  return new JsonDocument(elements, new RollbackLog(NO_DOTS));
}

/** Returns the error reply if the budget is used up. */
function withinBudget<T>(work: () => T): T | string {
  try {
    return work();
  } catch (error) {
    if (error instanceof JsonError) return error.message;
    throw error;
  }
}

export const searchableJson: Searchable = {
  on: 'JSON',
  hasTypes: true,
  selector(identifier) {
    try {
      return new PathSelector(identifier, new Path(Buffer.from(identifier, 'latin1')).steps);
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      return error.message.replace(/^ERR /, '');
    }
  },
  contentOf(elements) {
    const document = documentOf(elements);
    return document.size === 0 ? undefined : new JsonContent(document);
  },
};
