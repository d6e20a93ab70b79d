/** On a quiet, repaired cluster: compares each replica's indexes with what clients read, and with each other. */
import assert from 'node:assert/strict';
import type { LocalIndex } from '../../../../server/search/feed/local-index.js';
import { type ReadDocument, readDocument } from '../../../../server/search/feed/read-document.js';
import { wholeShard } from '../../../../server/search/feed/version-table.js';
import type { RegisteredIndex } from '../../../../server/search/registry/index-registry.js';
import type { Machine } from '../../world/machine.js';
import { type Client, stringsOf } from '../client.js';
import type { Stage } from '../stage.js';
import { indexOn, localHits } from './inspect.js';
import { KEYS, TAGS } from './writes.js';

/** Undefined unless the key is a document of the index. */
type Fields = Record<string, unknown> | undefined;

/** What one replica's index has of a key. */
interface Indexed {
  readonly host: string;
  readonly key: string;
  readonly isUnsure: boolean;
  /** Its version, time, tag and number. */
  readonly document: unknown[] | undefined;
  readonly entry: unknown;
}

const COVERED_KEYS = KEYS.filter((key) => !key.startsWith('other:'));

/** Returns the check. Its reads make leaders merge concurrent versions, which the indexes must not rely on. */
export async function observeIndex(stage: Stage, name: string): Promise<(client: Client) => Promise<void>> {
  const { machines, cluster } = stage.cluster.small;
  const observed: Indexed[] = [];
  for (const machine of machines) {
    const index = indexOn(stage, machine, name);
    const unsure = await index.caughtUp();
    for (const key of COVERED_KEYS) {
      if (!cluster.primariesOf(key, machine.node?.keyspaces.of(key).n ?? 0).includes(machine)) continue;
      const range = wholeShard(index.registered.shards.of(cluster.addressOf(key)));
      const entry = index.versions.entries(range).find((each) => each.key === key);
      const isUnsure = unsure.some((each) => each.key === key);
      observed.push({ host: machine.host, key, isUnsure, document: documentIn(index, key), entry });
    }
  }
  return async (client) => {
    for (const key of COVERED_KEYS) {
      const expected = await checkReads(client, indexOn(stage, client.machine, name).registered, key);
      const replicas = observed.filter((each) => each.key === key && !each.isUnsure);
      for (const { host, document, entry } of replicas) {
        assert.deepEqual({ host, key, name, document }, { host, key, name, document: expected });
        assert.deepEqual({ host, key, name, entry }, { host, key, name, entry: replicas[0].entry });
      }
    }
  };
}

export async function quorumRead(
  { node }: Machine,
  index: RegisteredIndex,
  key: string,
  wanted: Parameters<typeof readDocument>[4],
): Promise<ReadDocument | undefined> {
  assert(node !== undefined);
  const read = await readDocument(node, node.openSession(), index, key, wanted);
  if (read !== undefined && 'code' in read) throw new Error(`${key}: ${JSON.stringify(read)}`);
  return read;
}

function documentIn(index: LocalIndex, key: string): unknown[] | undefined {
  const find = (...words: string[]) => localHits(index, ...words).find((hit) => hit.key === key);
  const hit = find('*', 'SORTBY', 'n');
  return hit && [hit.version, hit.writtenAt, TAGS.find((tag) => find(`@t:{${tag}}`)), hit.sortValue];
}

/** Compares the quorum read of search with a client's. Returns what `documentIn` should find. */
async function checkReads(client: Client, index: RegisteredIndex, key: string): Promise<unknown[] | undefined> {
  const isJson = index.definition.name === 'json';
  const whole = await quorumRead(client.machine, index, key, 'whole');
  const part = await quorumRead(client.machine, index, key, []);
  const fields = await clientFields(client, isJson, key);
  const pairs = whole?.content.whole().map(([field, value]) => [field, `${value}`]);
  const read: unknown = pairs && (isJson ? JSON.parse(pairs[0][1]) : Object.fromEntries(pairs));
  assert.deepEqual({ key, fields: read }, { key, fields });
  assert.deepEqual([key, part?.version, part?.writtenAt], [key, whole?.version, whole?.writtenAt]);
  if (fields === undefined || fields.n === 'no number') return undefined;
  return [whole?.version, whole?.writtenAt, fields.t, fields.n && Number(fields.n)];
}

async function clientFields(client: Client, isJson: boolean, key: string): Promise<Fields> {
  const { value } = await client.call(isJson ? 'JSON.GET' : 'HGETALL', key);
  if (typeof value === 'string') return JSON.parse(value);
  const words = stringsOf(value);
  const pairs = words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1]]] : []));
  return pairs.length === 0 ? undefined : Object.fromEntries(pairs);
}
