/** Random input for the parsers of definitions and queries. */
import test from 'ava';
import type { Field, TextField } from '../../../../../server/search/definition/definition.js';
import { parseDefinition } from '../../../../../server/search/definition/parse-definition.js';
import type { Pattern, Query } from '../../../../../server/search/query/query.js';
import { byMode, SEED } from '../../../../run-mode.js';
import { Prng } from '../../../../simulation/world/prng.js';
import { bytesOf, DEFINITION, errorOf, printed, requestOf, SCHEMA, VECTOR } from './query-text.js';

const RUNS = byMode(1500, 200_000);
const DEPTH_MAX = 4;
const CHARACTERS = [...'xyzw019_e -.,:|*\\"\'$@%(){}[]', '\xc3\xa9'];
const PIECES = [
  ...CHARACTERS,
  ...['@f:', '@t:{', '@n:[', '@g:[', '@v', '@n>', '=>[KNN 2 @v $v', '=>{$yield_distance_as:', ' AS ', '$v', '~'],
  ...['inf', 'the', 'VECTOR_RANGE', ' km', '\0', '\xff', ';', '1e999'],
];
const WORDS = `ON JSON HASH PREFIX STOPWORDS SCHEMA AS TEXT TAG VECTOR HNSW SORTABLE UNF WEIGHT SEPARATOR DIM M LIMIT
  SORTBY DESC RETURN PARAMS DIALECT TIMEOUT 0 1 2 3 -1 1e99 nan $ $.a $[?(@.a n __proto__`.split(/\s+/);

function fieldOf<T extends Field['type']>(type: T): Extract<Field, { type: T }> {
  return DEFINITION.fields.find((field) => field.type === type) as Extract<Field, { type: T }>;
}

class Generator {
  constructor(private readonly random: Prng) {}

  pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)];
  }

  some<T>(least: number, most: number, item: () => T): T[] {
    return Array.from({ length: least + this.random.below(most - least + 1) }, item);
  }

  /** An operator never has an operand of its own kind, because the parser flattens those. */
  query(depth = 0, parent = ''): Query {
    const kind = this.pick(['and', 'or', 'not', 'leaf'] as const);
    if (kind === 'leaf' || kind === parent || depth === DEPTH_MAX) return this.#leaf();
    if (kind === 'not') return { kind, operand: this.query(depth + 1) };
    return { kind, operands: this.some(2, 4, () => this.query(depth + 1, kind)) };
  }

  mutated<T>(items: readonly T[], pieces: readonly T[]): T[] {
    const result = [...items];
    for (let left = this.random.below(4); left >= 0; left--)
      result.splice(
        this.random.below(result.length + 1),
        this.random.below(3),
        ...this.some(0, 2, () => this.pick(pieces)),
      );
    return result;
  }

  #leaf(): Query {
    const all = DEFINITION.fields.filter((field): field is TextField => field.type === 'TEXT');
    const fields = this.pick([all, [all[0]], [all[1]]]);
    const word = (): string => this.some(1, 5, () => this.pick(CHARACTERS)).join('');
    const flag = (): boolean => this.pick([false, true]);
    const number = (): number => this.pick([0, -3, 1.5, 1e21, -1e-7, 1 / 0, -1 / 0]);
    const part = (): Pattern => ({ match: this.pick(['prefix', 'suffix', 'infix']), text: word() });
    const tag = (): Pattern => (flag() ? part() : { match: 'whole', text: word() });
    return this.pick<() => Query>([
      () => ({ kind: 'all' }),
      () => ({ kind: 'nothing' }),
      () => ({ kind: 'word', fields, word: word(), isVerbatim: flag() }),
      () => ({ kind: 'phrase', fields, words: this.some(2, 4, word) }),
      () => ({ kind: 'pattern', fields, pattern: part() }),
      () => ({ kind: 'fuzzy', fields, word: word(), editsMax: this.pick([1, 2, 3]) }),
      () => ({ kind: 'tags', field: fieldOf('TAG'), anyOf: this.some(1, 3, tag) }),
      () => ({ kind: 'radius', field: fieldOf('GEO'), longitude: -13.5, latitude: 52, radiusMeters: 1e3 }),
      () => {
        const [min, max] = [number(), number()];
        return { kind: 'range', field: fieldOf('NUMERIC'), min, max, excludesMin: flag(), excludesMax: flag() };
      },
    ])();
  }
}

test('printing a random query and parsing it gives the query, in both dialects', (t) => {
  const generator = new Generator(new Prng(SEED));
  for (let run = 0; run < RUNS / 5; run++) {
    const query = generator.query();
    for (const dialect of ['1', '2'])
      t.deepEqual(requestOf(printed(query), 'DIALECT', dialect).query, query, `seed ${SEED}: ${printed(query)}`);
  }
});

test('damaged queries, options and definitions are parsed or refused, and throw nothing else', (t) => {
  const generator = new Generator(new Prng(SEED));
  const options = ['SORTBY', 'n', 'RETURN', '3', 'n', 'AS', 'm', 'LIMIT', '0', '1'];
  const outcomes = new Set<string>();
  const attempt = (name: string, parse: () => unknown) => outcomes.add(`${name} ${errorOf(parse) === undefined}`);
  for (let run = 0; run < RUNS; run++) {
    const base = `${printed(generator.query(2))}${generator.pick(['', '=>[KNN 2 @v $v AS d]'])}`;
    const text = generator.mutated([...base], PIECES).join('');
    attempt('query', () => requestOf(text, 'DIALECT', generator.pick(['1', '2']), 'PARAMS', '2', 'v', VECTOR));
    attempt('options', () => requestOf('x', ...generator.mutated(options, WORDS)));
    const schema = generator.pick([SCHEMA, SCHEMA.toSpliced(1, 0, 'ON', 'JSON')]);
    attempt('definition', () => parseDefinition(bytesOf(generator.mutated(schema, WORDS))));
  }
  t.is(outcomes.size, 6, 'each parser has accepted and refused some');
});
