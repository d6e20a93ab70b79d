/**
 * Checks a reply against the pure evaluator. If the model has one state for every key, the reply must be exactly the
 * evaluator's. Otherwise some choice among each key's possible states must explain its total, its rows and their order.
 */
import { isDeepStrictEqual } from 'node:util';
import { covers, type IndexDefinition } from '../../../../server/search/definition/definition.js';
import { type Document, documentOf, IndexingFailure } from '../../../../server/search/documents/document.js';
import { evaluate } from '../../../../server/search/evaluation/evaluate.js';
import type { Hit, Hits } from '../../../../server/search/evaluation/hits.js';
import { pageOf, Ranking } from '../../../../server/search/evaluation/order.js';
import { needsStatistics, statisticsOf } from '../../../../server/search/evaluation/statistics.js';
import type { SearchRequest } from '../../../../server/search/query/request.js';
import { finish } from '../../../../server/search/work.js';
import type { Content } from '../../../../server/types/searchable.js';
import { itemsOf, stringsOf } from '../client.js';
import type { Possibilities } from './model.js';
import type { DocumentType } from './random-requests.js';
import { contentOf, type State } from './values.js';

export interface View {
  readonly definition: IndexDefinition;
  readonly type: DocumentType;
  readonly keys: ReadonlyMap<string, Possibilities>;
}

interface Row {
  readonly key: string;
  readonly score: number | undefined;
  readonly fields: ReadonlyMap<string, string> | undefined;
}

/** A state in which a key matches. */
interface Match {
  readonly hit: Hit;
  readonly content: Content;
}

/** `matches` is undefined if the key may hold anything. */
interface Candidate {
  readonly matches: readonly Match[] | undefined;
  readonly mustMatch: boolean;
}

export function parsedState({ definition, type }: Omit<View, 'keys'>, key: string, state: State, writtenAt = 0) {
  if (state?.type !== type || !covers(definition, key)) return undefined;
  const content = contentOf(state);
  const parsed = documentOf(definition, {
    key,
    version: 0,
    writtenAt,
    validUntilMs: Number.POSITIVE_INFINITY,
    content,
  });
  return { content, document: parsed instanceof IndexingFailure ? undefined : parsed };
}

/** The bounds of `num_docs`. */
export function documentBounds(view: View): { min: number; max: number } {
  const bounds = { min: 0, max: 0 };
  for (const [key, { states }] of view.keys) {
    const isDocument = (state: State): boolean => parsedState(view, key, state)?.document !== undefined;
    bounds.min += Number(states !== 'any' && states.every(isDocument));
    bounds.max += Number(states === 'any' ? covers(view.definition, key) : states.some(isDocument));
  }
  return bounds;
}

export class SearchOracle {
  /** Whether every key has one state, so that the scores are known. */
  readonly isCertain: boolean;
  /** Whether the order of ties is known too. */
  readonly isExact: boolean;
  readonly #candidates = new Map<string, Candidate>();
  readonly #all: Hits;

  constructor(
    view: View,
    private readonly request: SearchRequest,
  ) {
    const covered = [...view.keys].filter(([key]) => covers(view.definition, key));
    const parsed = covered.map(([key, { states, version }]) =>
      states === 'any'
        ? undefined
        : states.map((state) => parsedState(view, key, state, version?.writtenAt.get(view.definition))),
    );
    const documents = parsed.flatMap((states): Document | [] => states?.[0]?.document ?? []);
    const statistics = finish(statisticsOf(request, documents));
    this.#all = finish(evaluate(request, documents, statistics, documents.length));
    for (const [at, [key]] of covered.entries()) {
      const matches = parsed[at]?.flatMap((state) => {
        if (state?.document === undefined) return [];
        const { best } = finish(evaluate(request, [state.document], statistics, 1));
        return best.map((hit) => ({ hit, content: state.content }));
      });
      this.#candidates.set(key, { matches, mustMatch: matches !== undefined && matches.length === parsed[at]?.length });
    }
    this.isCertain = parsed.every((states) => states?.length === 1);
    this.isExact = this.isCertain && this.#all.best.every(({ writtenAt }) => writtenAt > 0);
  }

  /** Describes what is wrong with the reply. */
  violation(reply: unknown): string | undefined {
    const [total, ...items] = itemsOf(reply);
    const rows = this.#rowsOf(items);
    const { limit, offset, nearest } = this.request;
    const candidates = [...this.#candidates.values()];
    const [min, max] = [
      candidates.filter(({ mustMatch }) => mustMatch),
      candidates.filter(({ matches }) => matches?.length !== 0),
    ].map(({ length }) => Math.min(length, nearest?.count ?? length));
    if (typeof total !== 'number' || total < min || total > max) return `wrong total: ${total}, not ${min} to ${max}`;
    const keys = rows.map(({ key }) => key);
    if (new Set(keys).size < keys.length || keys.length !== Math.max(0, Math.min(limit, total - offset)))
      return `wrong page: ${keys} with a total of ${total}`;
    const shown = rows.map((row) => this.#candidates.get(row.key)?.matches?.filter((match) => this.#shows(row, match)));
    const wrong = rows.find(({ key }, at) => !this.#candidates.has(key) || shown[at]?.length === 0);
    if (wrong !== undefined) return `wrong row: ${wrong.key} is none of ${this.#describe(wrong.key)}`;
    if (!this.isExact) return this.#orderViolation(rows, shown);
    const expected = finish(pageOf(this.request, this.#all)).hits.map(({ key }) => key);
    return isDeepStrictEqual(keys, expected) ? undefined : `wrong order: ${keys} instead of ${expected}`;
  }

  #rowsOf(items: unknown[]): Row[] {
    const { withScores, returned } = this.request;
    const rows: Row[] = [];
    while (items.length > 0) {
      const [key, score] = [`${items.shift()}`, withScores ? Number(items.shift()) : undefined];
      const words = returned?.length === 0 ? undefined : stringsOf(items.shift());
      const pairs = words?.flatMap((name, at): [string, string][] => (at % 2 === 0 ? [[name, words[at + 1]]] : []));
      rows.push({ key, score, fields: pairs && new Map(pairs) });
    }
    return rows;
  }

  #shows({ score, fields }: Row, { hit, content }: Match): boolean {
    const { returned, order, distanceNames } = this.request;
    if (score !== undefined && this.isCertain && score !== hit.score) return false;
    if (fields === undefined) return true;
    const parts = returned?.map((item) => [item.name, 'selector' in item ? content.text(item.selector) : undefined]);
    const expected = new Map((parts ?? content.whole()).flatMap(([name, text]) => (text ? [[name, `${text}`]] : [])));
    const isRight = ([name, text]: readonly [string, string]): boolean => {
      const distance = hit.distances[distanceNames.indexOf(name)];
      if (distance !== undefined) return Math.abs(Number(text) - distance) <= 1e-6 * (1 + Math.abs(distance));
      if (name === '$') return isDeepStrictEqual(JSON.parse(text), JSON.parse(expected.get(name) ?? 'null'));
      return expected.get(name) === text || (order.by === 'field' && order.field.name === name && !expected.has(name));
    };
    return [...fields].every(isRight) && [...expected.keys()].every((name) => fields.has(`${name}`));
  }

  /** `shown` has the states that explain each row, or undefined if any may. */
  #orderViolation(rows: readonly Row[], shown: readonly (readonly Match[] | undefined)[]): string | undefined {
    const { order, offset, nearest } = this.request;
    const keys = rows.map(({ key }) => key);
    if (order.by === 'score' && nearest === undefined && needsStatistics(this.request) && !this.isCertain) {
      const isSorted = rows.every(({ score = 0 }, at) => at === 0 || score <= (rows[at - 1].score ?? 0));
      return isSorted ? undefined : `wrong order: the scores of ${keys} rise`;
    }
    const others = [...this.#candidates].flatMap(([key, candidate]) => (keys.includes(key) ? [] : candidate));
    const sure = others.filter(({ mustMatch }) => mustMatch);
    const isKnown = order.by !== 'score' || this.isCertain;
    const isBefore = (a: readonly Match[] | undefined, b: readonly Match[] | undefined): boolean =>
      a?.every(({ hit }) => b?.every((other) => this.#precedes(hit, other.hit)) === true) === true;
    if (nearest !== undefined) {
      const distancesOf = (matches: readonly Match[] = []) => matches.map(({ hit }) => hit.distances[nearest.yields]);
      const farthest = Math.max(...shown.flatMap((matches) => (matches ? Math.min(...distancesOf(matches)) : [])));
      const nearer = sure.filter(({ matches }) => Math.max(...distancesOf(matches)) < farthest).length;
      if (nearer + rows.length > nearest.count) return `wrong order: ${keys} are not the nearest`;
      if (!isKnown) return undefined;
    }
    if (shown.some((matches, at) => shown.slice(0, at).some((earlier) => isBefore(matches, earlier))))
      return `wrong order: ${keys} are not sorted`;
    if (rows.length === 0 || (nearest !== undefined && (order.by !== 'distance' || order.isDescending)))
      return undefined;
    const skipped = sure.filter(({ matches }) => shown.some((row) => isBefore(matches, row)));
    const mayBeSkipped = others.filter(
      ({ matches }) => matches === undefined || matches.some((match) => !shown.some((row) => isBefore(row, [match]))),
    );
    const isPlaced = skipped.length <= offset && offset <= mayBeSkipped.length;
    return isPlaced && skipped.every((each) => mayBeSkipped.includes(each))
      ? undefined
      : `wrong order: ${keys} cannot be at offset ${offset}`;
  }

  /** Whether `a` comes first, however a tie would be broken. */
  #precedes(a: Hit, b: Hit): boolean {
    const tie = { key: '', writtenAt: 0 };
    return new Ranking(this.request.order).compareHits({ ...a, ...tie }, { ...b, ...tie }) < 0;
  }

  #describe(key: string): string {
    const { matches = [] } = this.#candidates.get(key) ?? {};
    return JSON.stringify(matches.map(({ hit, content }) => [hit.score, ...content.whole().flat().map(String)]));
  }
}
