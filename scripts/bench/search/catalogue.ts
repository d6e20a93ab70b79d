/** The documents and queries of the search benchmark, with the results that the queries must have. */
import { SeededRandom } from '../../harness/seeded-random.js';
import { range } from '../apps/programs/life.js';

export const INDEX = 'products';
export const PREFIX = 'product:';
const CATEGORIES = 100;
const PRICES = 100_000;
const VOCABULARY = 20_000;
const WORDS_PER_TEXT = 20;
const PAGE = 10;

export interface Product {
  readonly key: string;
  readonly category: number;
  readonly price: number;
  readonly words: readonly number[];
  readonly vector: Float32Array;
}

type Argument = string | number | Buffer;

export interface Question {
  readonly args: readonly Argument[];
  readonly total: number;
  /** The first hit, if it is easy to know. */
  readonly first?: string;
}

/** Returns the query of a round. */
export type Questions = (products: readonly Product[], round: number) => Question;

export const QUERIES = {
  'one tag': (products, round) => {
    const { key } = productOf(products, round);
    return { args: [`@code:{c${key.slice(PREFIX.length)}}`], total: 1, first: key };
  },
  'tag, 1%': (products, round) => ({
    args: [`@category:{k${round % CATEGORIES}}`],
    total: count(products, ({ category }) => category === round % CATEGORIES),
  }),
  'range, 1%, sorted': (products, round) => {
    const min = (round * 997) % (PRICES * 0.99);
    const max = min + PRICES / 100;
    const total = count(products, ({ price }) => price >= min && price < max);
    return { args: [`@price:[${min} (${max}]`, 'SORTBY', 'price'], total };
  },
  'text, two words': (products, round) => {
    const [common, rare] = [10 + (round % 20), 100 + (round % 100)];
    const total = count(products, ({ words }) => words.includes(common) || words.includes(rare));
    return { args: [`${wordOf(common)}|${wordOf(rare)}`], total };
  },
  KNN: (products, round) => {
    const { key, vector } = productOf(products, round);
    const args = [`*=>[KNN ${PAGE} @vector $v AS far]`, 'SORTBY', 'far', 'PARAMS', 2, 'v', bytesOf(vector)];
    return { args: [...args, 'DIALECT', 2], total: Math.min(PAGE, products.length), first: key };
  },
} satisfies Record<string, Questions>;

/** The arguments of `FT.CREATE`. */
export function definitionOf(dimensions: number): Argument[] {
  const fields = ['code', 'TAG', 'category', 'TAG', 'price', 'NUMERIC', 'SORTABLE', 'text', 'TEXT'];
  const vector = ['vector', 'VECTOR', 'FLAT', 6, 'TYPE', 'FLOAT32', 'DIM', dimensions, 'DISTANCE_METRIC', 'COSINE'];
  return [INDEX, 'PREFIX', 1, PREFIX, 'SCHEMA', ...fields, ...vector];
}

export function productsOf(size: number, dimensions: number): Product[] {
  const random = new SeededRandom(1);
  const share = (): number => random.below(2 ** 30) / 2 ** 30;
  return range(size).map((at) => ({
    key: `${PREFIX}${at}`,
    category: random.below(CATEGORIES),
    price: random.below(PRICES),
    // Zipf's law: a word's frequency is inverse to its rank.
    words: range(WORDS_PER_TEXT).map(() => Math.floor(VOCABULARY ** share())),
    vector: Float32Array.from({ length: dimensions }, () => share() - 0.5),
  }));
}

/** The arguments of `HSET` after the key. */
export function fieldsOf({ key, category, price, words, vector }: Product): Argument[] {
  const tags = ['code', `c${key.slice(PREFIX.length)}`, 'category', `k${category}`];
  return [...tags, 'price', price, 'text', words.map(wordOf).join(' '), 'vector', bytesOf(vector)];
}

function productOf(products: readonly Product[], round: number): Product {
  return products[(round * 7_919) % products.length];
}

/** No two of these words have the same stem. */
function wordOf(rank: number): string {
  return `word${rank}x`;
}

function bytesOf(vector: Float32Array): Buffer {
  return Buffer.from(vector.buffer);
}

function count(products: readonly Product[], matches: (product: Product) => boolean): number {
  return products.reduce((sum, product) => sum + Number(matches(product)), 0);
}
