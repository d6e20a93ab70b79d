/** The files are synthetic, in the layouts that the releases of RediSearch write. */
import test from 'ava';
import * as fc from 'fast-check';
import { FileParser } from '../../../../../server/datatypes/rdb/file-parser.js';
import { SEED } from '../../../../run-mode.js';
import {
  fileWith,
  indexParts,
  type Part,
  redisearchData,
  UNSORTED,
} from '../../migration/import-export/module-data.js';

const TITLE: Part[] = ['title\0', 1, 't\0', 0x1, 0x3, 0, 0, { double: 2.5 }];
const TAGS: Part[] = ['tags\0', 0, 0x8, 0, UNSORTED, 0x3, '|'];
const PRICE: Part[] = ['price\0', 0, 0x2, 0x25, 1];
const PLACE: Part[] = ['place\0', 0, 0x4, 0, UNSORTED];
const vector = (name: string, ...parts: Part[]): Part[] => [`${name}\0`, 0, 0x10, 0, UNSORTED, 12, ...parts];
const EPSILON = { double: 0.01 };

/** The parameters of a FLAT and an HNSW field, by encoding. */
const VECTORS: readonly (readonly [encoding: number, flat: Part[], graph: Part[]])[] = [
  [20, [0, 0, 3, 0, 1024, 1024], [1, 0, 3, 2, 1024, 32, 100, 10]],
  [21, [0, 0, 3, 0, 0, 1024, 1024], [1, 0, 3, 2, 0, 1024, 32, 100, 10]],
  [23, [0, 0, 3, 0, 0, 1024, 1024], [2, 1, 0, 0, 3, 2, 0, 1024, 32, 100, 10]],
  [24, [0, 0, 3, 0, 0, 1024, 1024], [2, 1, 0, 0, 3, 2, 0, 1024, 32, 100, 10]],
  [25, [0, 0, 3, 0, 0], [2, 1, 0, 0, 3, 2, 0, 32, 100, 10, EPSILON]],
  [27, [0, 0, 3, 0, 0], [2, 1, 0, 0, 3, 2, 0, 32, 100, 10, EPSILON, 1]],
];

function read(data: readonly number[], chunkBytes = 7): { indexes: string[]; skipped: string[] } {
  const [parser, file] = [new FileParser(), fileWith(data)];
  const entries = [];
  for (let at = 0; at < file.length; at += chunkBytes) entries.push(...parser.push(file.subarray(at, at + chunkBytes)));
  entries.push(...parser.flush());
  parser.end();
  const indexes = entries.flatMap((entry) => (entry.kind === 'index' ? entry.args.join(' ') : []));
  return { indexes, skipped: [...parser.moduleData] };
}

for (const [encoding, flat, graph] of VECTORS) {
  test(`the indexes of encoding ${encoding} become the arguments of FT.CREATE`, (t) => {
    const fields = [TITLE, vector('v', ...flat), TAGS, PRICE, PLACE, vector('w', ...graph)];
    const first = indexParts(encoding, 'a', fields, { flags: 0x5b, tail: [2, 'der', 'die', 0, 0] });
    const second = indexParts(encoding, 'b', [['x\0', 1, '$.x\0', 0x8, 0, UNSORTED, 0x2, '\0']], { on: 'JSON' });
    t.deepEqual(read(redisearchData(encoding, first, second)), {
      indexes: [
        [
          'a ON HASH PREFIX 1 a: STOPWORDS 2 der die SCHEMA t AS title TEXT WEIGHT 2.5 NOSTEM SORTABLE',
          'v VECTOR FLAT 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2 tags TAG SEPARATOR | CASESENSITIVE',
          'price NUMERIC SORTABLE UNF NOINDEX place GEO',
          'w VECTOR HNSW 12 TYPE FLOAT32 DIM 3 DISTANCE_METRIC COSINE M 32 EF_CONSTRUCTION 100 EF_RUNTIME 10',
        ].join(' '),
        'b ON JSON PREFIX 1 b: SCHEMA $.x AS x TAG',
      ],
      skipped: [],
    });
  });
}

test('unsupported options are kept, and aliases and synonyms are named', (t) => {
  const fields = [
    ['shape\0', 0, 0x20, 0x200, UNSORTED, 1],
    vector('v', 2, 3, 10240, 3, 4, 1, 0, 0, 32, 200, 0, 10, EPSILON),
    ['t\0', 0, 0x1, 0x108, UNSORTED, 0, { double: 1 }],
  ];
  const tail = [1, 'car\0', 1, 'group\0', 60_000, 1, 'alias\0'];
  t.deepEqual(read(redisearchData(26, indexParts(26, 'a', fields, { flags: 0x343, filter: '@n>1', tail }))), {
    indexes: [
      [
        'a ON HASH PREFIX 1 a: FILTER @n>1 NOFREQS TEMPORARY 60 SCHEMA shape GEOSHAPE INDEXMISSING',
        'v VECTOR SVS-VAMANA 6 TYPE FLOAT16 DIM 4 DISTANCE_METRIC IP t TEXT WEIGHT 1 PHONETIC dm:en INDEXEMPTY',
      ].join(' '),
    ],
    skipped: ['the aliases of search index "a"', 'the synonyms of search index "a"'],
  });
});

test('an index of an unknown encoding or layout is reported, and the keys are still read', async (t) => {
  const parts = indexParts(25, 'a', [TITLE, TAGS, vector('v', 0, 0, 3, 0, 0)]);
  const unknown = { indexes: [], skipped: ['search indexes of RediSearch: "a"'] };
  t.deepEqual(read(redisearchData(99, parts)), unknown);
  t.deepEqual(read(redisearchData(25, [...parts, 0])), unknown);
  const part = fc.oneof(fc.nat(40), fc.constantFrom<Part>(UNSORTED, '', 'x'.repeat(70_000), { double: Number.NaN }));
  const change = fc.tuple(fc.integer({ min: 1, max: parts.length }), fc.nat(2), fc.array(part, { maxLength: 2 }));
  await fc.assert(
    fc.property(change, ([at, removed, added]) => {
      const changed = [...parts.slice(0, at), ...added, ...parts.slice(at + removed)];
      const { indexes, skipped } = read(redisearchData(25, changed), 2 ** 20);
      return indexes.length + skipped.length > 0;
    }),
    { seed: SEED },
  );
});
