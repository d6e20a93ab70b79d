/** Compares the definitions of search indexes, as `FT.INFO` shows them. */

import type { NodeReply } from '../../client/node-client.js';
import { SEARCH_INDEXES } from '../../datatypes/rdb/foreign-values.js';
import { EXTRA, MISSING, mismatch } from '../../types/comparison/difference.js';
import { UnreadableKey } from '../../types/comparison/key-reader.js';
import { fieldsOf } from '../../types/comparison/reply-fields.js';
import { indexText } from '../import-export/left-behind.js';
import { listIndexes } from '../import-export/search-indexes.js';
import type { Dataset } from './dataset.js';
import type { Observation } from './recheck.js';

/** The properties of a field that affect results, and have a value. */
const VALUES: readonly string[] = ['type', 'SEPARATOR', 'WEIGHT', 'data_type', 'dim', 'distance_metric'];
const FLAGS: readonly string[] = ['CASESENSITIVE', 'NOSTEM', 'NOINDEX', 'SORTABLE', 'INDEXEMPTY', 'INDEXMISSING'];
const UNNAMED = `${SEARCH_INDEXES} that FT._LIST did not name`;

/** The properties of an index by name. One that only one side reports is not compared. */
type Properties = ReadonlyMap<string, string>;

/** The indexes that differ or cannot be read, by description. */
export async function compareIndexes(source: Dataset, cluster: Dataset): Promise<ReadonlyMap<string, Observation>> {
  const [atSource, inCluster] = await Promise.all([indexesOf(source), indexesOf(cluster)]);
  const unnamed = [...atSource, ...inCluster].filter(([name]) => name.startsWith(UNNAMED));
  const observations = new Map<string, Observation>();
  for (const name of new Set([...atSource.keys(), ...inCluster.keys()])) {
    const [one, other] = [atSource.get(name), inCluster.get(name)];
    if (one !== undefined && other !== undefined) observations.set(name, differenceOf(one, other));
    else if (unnamed.length === 0) observations.set(name, { ...(one ? MISSING : EXTRA), isOfModule: true });
    else observations.set(name, new UnreadableKey('FT._LIST must name the indexes of both sides'));
  }
  return observations;
}

function differenceOf(one: Properties | UnreadableKey, other: Properties | UnreadableKey): Observation {
  if (one instanceof UnreadableKey) return one;
  if (other instanceof UnreadableKey) return other;
  for (const [what, value] of one)
    if ((other.get(what) ?? value) !== value) return mismatch(what, value, `${other.get(what)}`);
  return undefined;
}

async function indexesOf(dataset: Dataset): Promise<ReadonlyMap<string, Properties | UnreadableKey>> {
  const indexes = new Map<string, Properties | UnreadableKey>();
  for (const server of dataset.servers) {
    const { names, unnamed } = await listIndexes((...words) => server.request(0, words));
    if (unnamed > 0) indexes.set(`${UNNAMED}: ${unnamed}`, new UnreadableKey(`${server.name} only counts them`));
    for (const name of names.filter((each) => !indexes.has(indexText(each)))) {
      const info = await server.request(0, ['FT.INFO', name]);
      indexes.set(
        indexText(name),
        Array.isArray(info) ? propertiesOf(info) : new UnreadableKey(`${server.name} refused FT.INFO: ${info}`),
      );
    }
  }
  return indexes;
}

function propertiesOf(reply: NodeReply): Properties {
  const info = fieldsOf(reply);
  const definition = fieldsOf(info.get('index_definition') ?? []);
  const fields = listOf(info.get('attributes')).map((field) => listOf(field).map(String));
  const properties = new Map([
    ['key type', String(definition.get('key_type'))],
    ['prefixes', sortedText(definition.get('prefixes'))],
    ['filter', String(definition.get('filter') ?? 'none')],
    ['language', String(definition.get('default_language') ?? 'english').toLowerCase()],
    ['stop words', info.has('stopwords_list') ? sortedText(info.get('stopwords_list')) : 'the default'],
    ['fields', sortedText(fields.map((words) => Buffer.from(words[3] ?? '')))],
  ]);
  // Each field begins with `identifier … attribute …`, whose values may be any word.
  for (const words of fields) {
    const options = words.slice(4);
    const field = `field ${JSON.stringify(words[3])}`;
    properties.set(`${field}, identifier`, words[1]);
    for (const name of VALUES.filter((each) => options.includes(each))) {
      const value = options[options.indexOf(name) + 1];
      // Before release 7.2, Redis prints 0.1 as 0.10000000000000001.
      properties.set(`${field}, ${name}`, JSON.stringify(name === 'WEIGHT' ? Number(value) : value));
    }
    properties.set(`${field}, options`, FLAGS.filter((flag) => options.includes(flag)).join(' ') || 'none');
  }
  return properties;
}

function listOf(reply: NodeReply | undefined): readonly NodeReply[] {
  return Array.isArray(reply) ? reply : [];
}

function sortedText(reply: NodeReply | undefined): string {
  return JSON.stringify(listOf(reply).map(String).sort());
}
