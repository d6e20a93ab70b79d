/**
 * `FT.INFO`. Its fields keep RediSearch's order, because node-redis 4 reads them by position. The counts of documents
 * are exact and cover the cluster. Sizes, uses and the last error are those of this node.
 */

import type { Call, CommandRow, Handler } from '../../commands/command.js';
import { binary, double, type Fields, type Reply, writeReply } from '../../commands/reply.js';
import type { Counts } from '../coordination/inventory.js';
import type { Field, IndexDefinition } from '../definition/definition.js';
import type { LocalIndex } from '../feed/local-index.js';
import type { Dialect } from '../query/lexer.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import { IndexChanged } from '../search-error.js';
import { described } from './described.js';
import { callerOf, readIndex, respondAfter, succeeded, UNKNOWN_INDEX } from './index-access.js';
import { status } from './status-reply.js';

const MIB = 1024 * 1024;
const NONE = 'N/A';
/** For the figures that are not measured. Those of features that Cartwheel lacks are 0. */
const UNKNOWN = double(Number.NaN);
const UNKNOWN_COUNT = -1;
const ZERO = double(0);

/** The searches that this node has received, by dialect. */
const USES = new WeakMap<RegisteredIndex, Record<Dialect, number>>();

export function countUse(index: RegisteredIndex, dialect: Dialect): void {
  const uses = USES.get(index) ?? { 1: 0, 2: 0 };
  uses[dialect]++;
  USES.set(index, uses);
}

const info: Handler = (call) => {
  const describe = (): Promise<Reply> => readIndex(call, UNKNOWN_INDEX, (index) => describeIndex(call, index));
  call.connection.requests.runAsFence(call.slot, 'listing', () => respondAfter(call, describe()));
};

async function describeIndex(call: Call, index: RegisteredIndex): Promise<Reply> {
  const { coordinator, indexes } = call.server.search;
  const { definition } = index;
  const { documents, failures } = succeeded<Counts>(await coordinator.describe(index, callerOf(call)));
  const local = indexes.get(index.id);
  if (local === undefined) throw new IndexChanged();
  const uses = USES.get(index) ?? { 1: 0, 2: 0 };
  return named({
    ...definitionFields(definition),
    num_docs: documents,
    max_doc_id: documents,
    ...sizeFields(local),
    hash_indexing_failures: failures,
    total_indexing_time: UNKNOWN,
    indexing: Number(local.isBuilding),
    percent_indexed: double(local.builtShare),
    number_of_uses: uses[1] + uses[2],
    cleaning: 0,
    gc_stats: GC_STATS,
    cursor_stats: named({ global_idle: 0, global_total: 0, index_capacity: 0, index_total: 0 }),
    ...(definition.hasOwnStopWords && { stopwords_list: [...definition.stopWords].map(binary) }),
    dialect_stats: named({ dialect_1: Math.sign(uses[1]), dialect_2: Math.sign(uses[2]), dialect_3: 0, dialect_4: 0 }),
    'Index Errors': named({
      'indexing failures': failures,
      'last indexing error': status(local.lastFailure?.reason ?? NONE),
      'last indexing error key': binary(local.lastFailure?.key ?? NONE),
      'background indexing status': status(local.error?.message ?? 'OK'),
    }),
    'field statistics': definition.fields.map((field) => named(namesOf(field))),
  });
}

const GC_STATS = named({
  bytes_collected: UNKNOWN,
  total_ms_run: UNKNOWN,
  total_cycles: UNKNOWN,
  average_cycle_time_ms: UNKNOWN,
  last_run_time_ms: UNKNOWN,
  gc_numeric_trees_missed: ZERO,
  gc_blocks_denied: ZERO,
});

function definitionFields({ name, searchable, prefixes, fields }: IndexDefinition): Fields {
  return {
    index_name: status(name),
    index_options: [],
    index_definition: named({
      key_type: status(searchable.on),
      prefixes: prefixes.map(status),
      default_score: double(1),
      indexes_all: status('false'),
    }),
    attributes: fields.map(attributeOf),
  };
}

function sizeFields({ index }: LocalIndex): Fields {
  return {
    num_terms: UNKNOWN_COUNT,
    num_records: UNKNOWN_COUNT,
    inverted_sz_mb: UNKNOWN,
    vector_index_sz_mb: UNKNOWN,
    total_inverted_index_blocks: UNKNOWN_COUNT,
    offset_vectors_sz_mb: UNKNOWN,
    doc_table_size_mb: UNKNOWN,
    sortable_values_size_mb: UNKNOWN,
    key_table_size_mb: UNKNOWN,
    tag_overhead_sz_mb: UNKNOWN,
    text_overhead_sz_mb: UNKNOWN,
    total_index_memory_sz_mb: double(index.bytes / MIB),
    geoshapes_sz_mb: ZERO,
    records_per_doc_avg: UNKNOWN,
    bytes_per_record_avg: UNKNOWN,
    offsets_per_term_avg: UNKNOWN,
    offset_bits_per_record_avg: UNKNOWN,
  };
}

function namesOf({ selector, name }: Field): Fields {
  return { identifier: status(selector.identifier), attribute: status(name) };
}

/** RESP2 appends the flags to the pairs. */
function attributeOf(field: Field): Reply {
  const pairs = { ...namesOf(field), type: status(field.type), ...optionsOf(field) };
  const flags = Object.entries({
    CASESENSITIVE: field.type === 'TAG' && field.isCaseSensitive,
    SORTABLE: field.isSortable,
    UNF: field.isUnnormalized,
    NOSTEM: field.type === 'TEXT' && !field.isStemmed,
    NOINDEX: !field.isIndexed,
  }).flatMap(([flag, isSet]) => (isSet ? status(flag) : []));
  const flat = [...Object.entries(pairs).flatMap(([name, value]) => [status(name), value]), ...flags];
  return (out) => writeReply(out, out.resp === 3 ? named({ ...pairs, flags }) : flat);
}

function optionsOf(field: Field): Fields {
  if (field.type === 'TEXT') return { WEIGHT: double(field.weight) };
  if (field.type === 'TAG') return { SEPARATOR: status(field.separator) };
  if (field.type !== 'VECTOR') return {};
  const { algorithm, dimensions, metric, graph } = field;
  return {
    algorithm: status(algorithm),
    data_type: status('FLOAT32'),
    dim: dimensions,
    distance_metric: status(metric),
    ...(graph && { M: graph.m, ef_construction: graph.efConstruction }),
  };
}

/** A map whose names are simple strings. */
function named(fields: Fields): Reply {
  const entries = Object.entries(fields);
  return (out) => {
    out.map(entries.length);
    for (const [name, value] of entries) {
      out.simple(name);
      writeReply(out, value);
    }
  };
}

export const infoCommand: CommandRow = described({
  name: 'ft.info',
  arity: 2,
  access: 'read',
  summary: "Reports an index's definition, its exact number of documents, and its size on this node",
  complexity: 'O(N + F) for N nodes and F fields. It waits until the index is built',
  syntax: 'index:string',
  run: info,
});
