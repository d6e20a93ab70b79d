/** Draws schemas, field values and searches from a small vocabulary, so that matches and ties are common. */
import type { Prng } from '../../world/prng.js';
import type { Json } from './values.js';

export type DocumentType = 'hash' | 'json';

export const PREFIX = 'doc:';
export const INDEX = 'idx';
export const FIELD_NAMES = ['tags', 'n', 'title', 'body', 'place', 'vec', 'extra'] as const;
export type FieldName = (typeof FIELD_NAMES)[number];

const TAGS = ['red', 'green', 'Blue', 'grey'];
const WORDS = ['run', 'running', 'runs', 'apple', 'apples', 'apply', 'fox', 'box', 'the', 'quick'];
const PLACES = ['2.35,48.85', '2.3,48.9', '13.4,52.5'];
/** Their bytes are ASCII, so they survive a client that sends text. */
const COORDINATES = [0.5, 0.75, 2, 3, 8];
const DIMENSIONS = 3;

function some<T>(random: Prng, all: readonly T[], countMax: number): T[] {
  return Array.from({ length: random.between(1, countMax) }, () => random.pick(all));
}

function drawVector(random: Prng): number[] {
  return Array.from({ length: DIMENSIONS }, () => random.pick(COORDINATES));
}

function blobOf(vector: readonly (string | number)[]): string {
  return Buffer.from(Float32Array.from(vector, Number).buffer).toString();
}

/** Now and then a value does not fit its field, so that the document fails to be indexed. */
export function drawMember(random: Prng, name: FieldName): Json[string] {
  switch (name) {
    case 'tags':
      return some(random, TAGS, 2);
    case 'n':
      return random.chance(0.04) ? 'none' : random.below(6);
    case 'title':
    case 'body':
      return some(random, WORDS, 4).join(' ');
    case 'place':
      return random.pick(PLACES);
    case 'vec':
      return drawVector(random);
    case 'extra':
      return 'x'.padEnd(random.pick([1, 1, 100, 600]), '.');
  }
}

export function drawHashText(random: Prng, name: FieldName): string {
  const member = drawMember(random, name);
  return typeof member === 'object' && name === 'vec' ? blobOf(member) : `${member}`;
}

export interface Schema {
  readonly type: DocumentType;
  /** The arguments of `FT.CREATE`. */
  readonly args: readonly string[];
  readonly fields: readonly FieldName[];
}

export function drawSchema(random: Prng, type: DocumentType): Schema {
  const maybe = (...words: string[]): string[] => (random.chance(0.3) ? words : []);
  const metric = random.pick(['L2', 'COSINE', 'IP']);
  const types: readonly (readonly [FieldName, ...string[]])[] = [
    ['tags', 'TAG', ...maybe('CASESENSITIVE')],
    ['n', 'NUMERIC', ...maybe('SORTABLE')],
    ['title', 'TEXT', ...maybe('WEIGHT', '2'), ...maybe('SORTABLE')],
    ['body', 'TEXT', ...maybe('NOSTEM')],
    ['place', 'GEO'],
    ['vec', 'VECTOR', 'FLAT', '6', 'TYPE', 'FLOAT32', 'DIM', `${DIMENSIONS}`, 'DISTANCE_METRIC', metric],
  ];
  const kept = random.pick(types);
  const chosen = types.filter((field) => field === kept || random.chance(0.8));
  const identifier = (name: FieldName): string[] =>
    type === 'hash' ? [name] : [`$.${name}${name === 'tags' ? '[*]' : ''}`, 'AS', name];
  const head = [INDEX, 'ON', type.toUpperCase(), 'PREFIX', '1', PREFIX, ...maybe('STOPWORDS', '0'), 'SCHEMA'];
  return {
    type,
    args: [...head, ...chosen.flatMap(([name, ...words]) => [...identifier(name), ...words])],
    fields: chosen.map(([name]) => name),
  };
}

function drawCondition(random: Prng, fields: readonly FieldName[], depth: number): string {
  const operand = (): string => drawCondition(random, fields, depth - 1);
  if (depth > 0 && random.chance(0.4))
    return random.pick([
      () => `(${operand()} ${operand()})`,
      () => `(${operand()} | ${operand()})`,
      () => `(-${operand()})`,
    ])();
  const name = random.pick(fields);
  const word = (): string => random.pick(WORDS.filter((each) => each !== 'the'));
  const low = random.below(5);
  switch (name) {
    case 'tags':
      return `(@tags:{${random.pick([some(random, TAGS, 2).join('|'), 'gr*'])}})`;
    case 'n':
      return `(@n:[${low} ${random.pick([low, low + 2, '+inf'])}])`;
    case 'place':
      return `(@place:[2.35 48.85 ${random.pick([1, 50])} km])`;
    case 'vec':
      return `(@vec:[VECTOR_RANGE ${random.pick([0.1, 20])} $v])`;
    default:
      return `(${random.pick([`@${name}:`, ''])}${random.pick([word(), word(), 'app*', '%fox%', `"${word()} ${word()}"`])})`;
  }
}

/** The arguments of `FT.SEARCH` from the query on. */
export function drawSearch(random: Prng, { fields }: Schema): string[] {
  const filter = random.chance(0.3) ? '*' : drawCondition(random, fields, 2);
  const isNearest = fields.includes('vec') && random.chance(0.25);
  const query = isNearest ? `(${filter})=>[KNN ${random.pick([1, 3, 8])} @vec $v AS distance]` : filter;
  const sortable: string[] = fields.filter((name) => name === 'n' || name === 'title');
  if (isNearest) sortable.push('distance', 'distance');
  const args = [
    query,
    'DIALECT',
    '2',
    'LIMIT',
    ...random.pick([
      [0, 0],
      [0, 1],
      [0, 3],
      [0, 3],
      [2, 3],
      [0, 100],
      [0, 100],
    ]),
  ];
  if (query.includes('$v')) args.push('PARAMS', 2, 'v', blobOf(drawVector(random)));
  if (sortable.length > 0 && random.chance(0.5))
    args.push('SORTBY', random.pick(sortable), random.pick(['ASC', 'DESC']));
  if (random.chance(0.5)) args.push('WITHSCORES');
  args.push(...random.pick([[], [], [], ['NOCONTENT'], ['RETURN', 1, random.pick(fields)]]));
  return args.map(String);
}
