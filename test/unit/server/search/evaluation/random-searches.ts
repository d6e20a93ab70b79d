/** Draws schemas, documents and searches with every kind of field and condition, and with many ties. */
import type { Field, IndexDefinition, VectorField } from '../../../../../server/search/definition/definition.js';
import type { Prng } from '../../../../simulation/world/prng.js';
import { type Argument, blobOf, type Member, type Members } from './samples.js';

const WORDS = [
  'run',
  'runs',
  'Running',
  'runner',
  'apple',
  'apples',
  'apply',
  'fox',
  'box',
  'Été',
  'ete',
  'x\\-y',
  '7',
];
const TAGS = ['red', 'Red', 'green', 'grey', 'É', 'dark blue', 'run'];
const NUMBERS = [-1.5, -0, 0, 1, 2, 2, 3, 1e21];
const PLACES = ['2.35,48.85', '2.3 48.9', '13.4,52.5', '180,0', '-180,0'];
const EXTREME_COMPONENTS = [0, 1, -1, 3e38, -3e38, 1e-42];

function some<T>(random: Prng, min: number, max: number, draw: () => T): T[] {
  return Array.from({ length: random.between(min, max) }, draw);
}

/** The arguments of `FT.CREATE` after the name. */
export function drawSchema(random: Prng): string {
  const maybe = (words: string) => (random.chance(0.3) ? words : '');
  const sortable = () => random.pick(['', '', '', 'SORTABLE', 'SORTABLE', 'SORTABLE UNF', 'SORTABLE NOINDEX']);
  const vector = () =>
    `VECTOR FLAT 6 TYPE FLOAT32 DIM ${random.pick([1, 2, 16, 17, 50])} DISTANCE_METRIC ${random.pick(['L2', 'COSINE', 'IP'])}`;
  const text = () => `TEXT ${maybe('NOSTEM')} ${maybe(`WEIGHT ${random.pick([0.5, 2, 10])}`)} ${sortable()}`;
  const tag = () => `TAG ${maybe('SEPARATOR ,')} ${maybe('CASESENSITIVE')} ${sortable()}`;
  const types = [text, text, tag, tag, () => `NUMERIC ${sortable()}`, () => 'GEO', vector, vector];
  const isJson = random.chance(0.5);
  const fields = some(random, 1, 7, () => random.pick(types)()).map(
    (type, at) => `${isJson ? `$.f${at}${maybe('[*]')} AS ` : ''}f${at} ${type}`,
  );
  return `ON ${isJson ? 'JSON' : 'HASH'} ${maybe('STOPWORDS 1 fox')} SCHEMA ${fields.join(' ')}`
    .replace(/ +/g, ' ')
    .trim();
}

function drawVector(random: Prng, { dimensions }: VectorField): number[] {
  const draw = random.pick([
    () => 0,
    () => random.pick(EXTREME_COMPONENTS),
    ...Array.from({ length: 4 }, () => () => random.between(-1000, 1000) / 997),
  ]);
  return Array.from({ length: dimensions }, draw);
}

function drawValue(random: Prng, field: Field, hasTypes: boolean): Member {
  switch (field.type) {
    case 'TEXT': {
      const word = () => (random.chance(0.1) ? random.pick(['the', `run${random.below(50)}`]) : random.pick(WORDS));
      // A long text takes several steps, and has more occurrences than fit into one entry.
      return random.chance(0.01) ? `${word()}, ${word()} `.repeat(700) : some(random, 0, 6, word).join(' ');
    }
    case 'TAG':
      return some(random, 0, 2, () => random.pick(TAGS)).join(', ');
    case 'NUMERIC':
      return hasTypes ? random.pick(NUMBERS) : `${random.pick([...NUMBERS, 'inf', '-inf'])}`;
    case 'GEO':
      return random.pick(PLACES);
    case 'VECTOR':
      return hasTypes ? drawVector(random, field) : blobOf(drawVector(random, field));
  }
}

/** The members are valid. */
export function drawMembers(random: Prng, { fields, searchable: { hasTypes } }: IndexDefinition): Members {
  const member = (field: Field): Member => {
    const value = () => drawValue(random, field, hasTypes);
    if (!hasTypes || (!field.selector.identifier.endsWith('[*]') && random.chance(0.7))) return value();
    return [value(), ...some(random, 0, 2, () => (random.chance(0.2) ? null : value()))];
  };
  return Object.fromEntries(fields.filter(() => random.chance(0.85)).map((field) => [field.name, member(field)]));
}

/** The arguments of `FT.SEARCH` from the query on, for dialect 2. */
export function drawSearch(random: Prng, { fields, stopWords }: IndexDefinition): Argument[] {
  const parameters: Argument[] = [];
  const sortable = fields.filter(({ type }) => type !== 'GEO' && type !== 'VECTOR').map(({ name }) => name);
  const parameter = (field: VectorField): string => {
    parameters.push(`v${parameters.length}`, blobOf(drawVector(random, field)));
    return `v${parameters.length - 2}`;
  };
  const distance = (name: string): string => {
    sortable.push(`d${name}`);
    return `d${name}`;
  };
  const word = () => random.pick(WORDS.filter((each) => !stopWords.has(each)));
  const bound = () => random.pick(['-inf', '+inf', '0', '(0', '1', '2', '(2', '3']);
  const tag = () => random.pick([...TAGS, 'gr*', '*ed', '*re*']).replace(' ', '\\ ');
  const leaf = (field: Field): string => {
    const at = `@${field.name}:`;
    if (field.type === 'TAG') return `${at}{${some(random, 1, 4, tag).join('|')}}`;
    if (field.type === 'NUMERIC') return `${at}[${bound()} ${bound()}]`;
    if (field.type === 'GEO') return `${at}[${random.pick(['2.35 48.85', '180 0'])} ${random.pick([1, 50, 900])} km]`;
    if (field.type === 'TEXT') {
      const phrase = `"${some(random, 2, 3, word).join(' ')}"`;
      const patterns = ['ru*', 'appl*', '*ox', '*unn*', '*pples*', '%ete%', '%run%', '%%aple%%', '%%%box%%%'];
      return `${random.pick([at, ''])}${random.pick([word(), word(), word(), phrase, random.pick(patterns)])}`;
    }
    if (parameters.length > 10) return '*';
    const name = parameter(field);
    const yielded = random.chance(0.5) ? `=>{$yield_distance_as: ${distance(name)}}` : '';
    return `${at}[VECTOR_RANGE ${random.pick([0, 0.9, 1, 20])} $${name}]${yielded}`;
  };
  const condition = (depth: number): string => {
    if (depth === 0 || random.chance(0.4)) return `(${leaf(random.pick(fields))})`;
    if (random.chance(0.2)) return `(-${condition(depth - 1)})`;
    return `(${some(random, 2, 4, () => condition(depth - 1)).join(random.pick([' ', ' | ']))})`;
  };
  let query = random.chance(0.15) ? '*' : condition(3);
  for (let level = random.chance(0.05) ? 20 : 0; level > 0; level--)
    query = `(${condition(0)} ${level % 2 === 0 ? '' : '|'} (${query}))`;
  const vectorField = fields.find((field) => field.type === 'VECTOR');
  if (vectorField !== undefined && random.chance(0.4)) {
    const name = parameter(vectorField);
    query += `=>[KNN ${random.pick([0, 1, 5, 1000])} @${vectorField.name} $${name} AS ${distance(name)}]`;
  }
  const isSorted = sortable.length > 0 && random.chance(0.5);
  return [
    query,
    ...(isSorted ? ['SORTBY', random.pick(sortable), random.pick(['ASC', 'DESC'])] : []),
    ...(random.chance(0.1) ? ['LIMIT', 0, 0] : ['LIMIT', random.pick([0, 0, 3]), random.pick([1, 5, 1000])]),
    ...(random.chance(0.5) ? ['WITHSCORES'] : []),
    ...(random.chance(0.1) ? ['VERBATIM'] : []),
    ...(parameters.length > 0 ? ['PARAMS', parameters.length, ...parameters] : []),
  ];
}
