/** The replies of the `FT.*` commands. Each command goes through the next node. */
import test from 'ava';
import { startNodes, untilMatch, vector } from './search-client.js';

const SCHEMA = `SCHEMA w AS words TEXT t TAG n NUMERIC SORTABLE v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2`;
const ORIGIN = `DIALECT 2 PARAMS 2 v ${vector(0, 0)}`;
const resp3 = (total: number, ...rows: string[]): string =>
  [
    '%5 +attributes *0 +format +STRING +results',
    `*${rows.length}`,
    ...rows,
    `+total_results :${total} +warning *0`,
  ].join(' ');

/** A command, and its reply in RESP2 and, if that differs, in RESP3. */
type Step = readonly [command: string, reply: string | RegExp, inResp3?: string | RegExp];

const STORY: readonly Step[] = [
  ['FT.SEARCH i *', '-i: no such index'],
  ['FT.INFO i', '-Unknown index name'],
  ['FT.DROPINDEX i', '-Unknown index name'],
  ['HSET d:1 t a n 2 w "red foxes"', ':3'],
  [`FT.CREATE i PREFIX 1 d: ${SCHEMA}`, '+OK'],
  ['FT.CREATE i SCHEMA x TAG', '-Index already exists'],
  ['FT.CREATE "caf\\xc3\\xa9" ON JSON PREFIX 1 j: SCHEMA $.n AS n NUMERIC', '+OK'],
  ['FT._LIST', '*2 +caf\xc3\xa9 +i', '~2 +caf\xc3\xa9 +i'],
  [`HSET d:2 t a,b n 1 v ${vector(0.1, 0)}`, ':3'],
  [`HSET d:3 t b v ${vector(0.001, 0)}`, ':2'],
  ['HSET d:bad n many', ':1'],
  ['JSON.SET j:1 $ \'{"n":1,"s":"x"}\'', '+OK'],
  ['FT.SEARCH i * LIMIT 0 0', '*1 :3', resp3(3)],
  ['FT.SEARCH i @t:{b} NOCONTENT LIMIT 1 5', '*2 :2 d:3', resp3(2, '%2 +id d:3 +values *0')],
  [
    'FT.SEARCH i @t:{a} SORTBY n DESC LIMIT 0 1',
    '*3 :2 d:1 *6 n 2 t a w red foxes',
    resp3(2, '%3 +id d:1 +extra_attributes %3 n 2 t a w red foxes +values *0'),
  ],
  [
    'FT.SEARCH i fox WITHSCORES RETURN 5 words none n AS m',
    /^\*4 :1 d:1 0\.\d+ \*4 words red foxes m 2$/,
    /%4 \+id d:1 \+score ,0\.\d+ \+extra_attributes %2 words red foxes m 2 \+values/,
  ],
  ['FT.SEARCH i fox RETURN 1 none', '*3 :1 d:1 *0', /\+extra_attributes %0 /],
  [
    `FT.SEARCH i "*=>[KNN 5 @v $v AS d]" SORTBY d RETURN 1 d ${ORIGIN}`,
    /^\*5 :2 d:3 \*2 d 1\.000000\d{5}e-06 d:2 \*2 d 0\.01000000\d{5}$/,
    /d:3 \+extra_attributes %1 d 1\.0+\d+e-06 .* d:2 /,
  ],
  [`FT.SEARCH i "@t:{a}=>[KNN 1 @v $v]" ${ORIGIN}`, /^\*3 :1 d:2 \*8 __v_score 0\.01\d+ /, /%4 __v_score 0\.01/],
  ['FT.SEARCH "caf\\xc3\\xa9" * SORTBY n', '*3 :1 j:1 *4 n 1 $ {"n":1,"s":"x"}', /%2 n 1 \$ \{"n":1,"s":"x"\} /],
  ['FT.SEARCH "caf\\xc3\\xa9" * RETURN 1 $.s', '*3 :1 j:1 *2 $.s x', /%1 \$\.s x /],
  ['FT.SEARCH i @t:{a-b}', '-Syntax error at offset 5 near a'],
  ['FT.AGGREGATE i *', /^-ERR unknown command 'FT.AGGREGATE': .* not supported, only FT.CREATE/],
  [
    'FT.INFO i',
    /\+type \+NUMERIC \+SORTABLE \+UNF .*\+num_docs :3 .*\+hash_indexing_failures :1 .*\+percent_indexed 1 /,
    /\+type \+NUMERIC \+flags \*2 \+SORTABLE \+UNF .*\+num_docs :3 .*\+hash_indexing_failures :1 .*\+percent_indexed ,1 /,
  ],
  ['FT.DROPINDEX i KEEP', '-Unknown argument'],
  ['FT.DROPINDEX "caf\\xc3\\xa9"', '+OK'],
  ['FT.DROPINDEX i dd', '+OK'],
  ['EXISTS d:1 d:2 d:3', ':0'],
  ['EXISTS d:bad j:1', ':2'],
  ['FT._LIST', '*0', '~0'],
];

for (const count of [1, 4])
  test.serial(`the commands reply as RediSearch does, in RESP2 and RESP3, on ${count} nodes`, async (t) => {
    const { connect } = await startNodes(t, count);
    for (const resp of [2, 3]) {
      const clients = await Promise.all(Array.from({ length: count }, (_, at) => connect(at)));
      for (const ask of clients) await ask(`HELLO ${resp}`, 'FLUSHALL');
      for (const [at, [command, inResp2, inResp3 = inResp2]] of STORY.entries()) {
        const [found, wanted] = [await clients[at % count](command), resp === 2 ? inResp2 : inResp3];
        if (typeof wanted === 'string') t.is(found, wanted, command);
        else t.regex(found, wanted, command);
      }
    }
  });

test.serial('FT.INFO has its fields where clients read them by position', async (t) => {
  const ask = await (await startNodes(t, 1)).connect();
  const reply = await ask(`FT.CREATE i STOPWORDS 1 x ${SCHEMA}`, 'FT.INFO i');
  const names = `index_name index_options index_definition attributes num_docs max_doc_id num_terms num_records
    inverted_sz_mb vector_index_sz_mb total_inverted_index_blocks offset_vectors_sz_mb doc_table_size_mb
    sortable_values_size_mb key_table_size_mb tag_overhead_sz_mb text_overhead_sz_mb total_index_memory_sz_mb
    geoshapes_sz_mb records_per_doc_avg bytes_per_record_avg offsets_per_term_avg offset_bits_per_record_avg
    hash_indexing_failures total_indexing_time indexing percent_indexed number_of_uses cleaning gc_stats cursor_stats
    stopwords_list dialect_stats Index field`.split(/\s+/);
  t.regex(reply, new RegExp(`^\\+OK \\*${2 * names.length} ${names.map((name) => `\\+${name} `).join('.*')}`));
});

test.serial('a large reply arrives whole, and one beyond the output limit closes only its connection', async (t) => {
  const { nodes, connect } = await startNodes(t, 1);
  const ask = await connect();
  t.is(await ask('CONFIG SET client-output-buffer-limit "normal 4mb 0 0"'), '+OK');
  await ask('FT.CREATE i SCHEMA t TAG', `HSET d t a long ${'x'.repeat(50_000)}`);
  const copies = (count: number): string =>
    `FT.SEARCH i * RETURN ${3 * count} ${Array.from({ length: count }, (_, at) => `long AS f${at}`).join(' ')}`;
  t.regex(await ask(copies(40), 'PING'), /^\*3 :1 d \*80( f\d+ x{50000}){40} \+PONG$/);
  const greedy = await nodes[0].connect();
  greedy.socket.pause();
  greedy.socket.write(`${copies(340)}\r\n`);
  await untilMatch(() => ask('INFO stats'), /client_output_buffer_limit_disconnections:1/);
  t.is(await ask('FT.SEARCH i * NOCONTENT'), '*2 :1 d');
});
