/** On a quiet, repaired cluster: compares each replica's indexes with what clients read, and with each other. */
import assert from 'node:assert/strict';
import { type ReadDocument, readDocument } from '../../../../server/search/feed/read-document.js';
import { wholeShard } from '../../../../server/search/feed/version-table.js';
import type { RegisteredIndex } from '../../../../server/search/registry/index-registry.js';
import type { Machine } from '../../machine.js';
import { type Client, stringsOf } from '../client.js';
import type { Stage } from '../stage.js';
import { indexesOn, indexOn, localHits } from './inspect.js';
import { KEYS, TAGS } from './writes.js';

/** The fields as a client reads them. Undefined unless the key is a document of the index. */
type Fields = Record<string, unknown> | undefined;

export async function clientFields(client: Client, name: string, key: string): Promise<Fields> {
  const { value } = await client.call(name === 'json' ? 'JSON.GET' : 'HGETALL', key);
  if (key.startsWith('other:')) return undefined;
  if (typeof value === 'string') return JSON.parse(value);
  const words = stringsOf(value);
  const pairs = words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1]]] : []));
  return pairs.length === 0 ? undefined : Object.fromEntries(pairs);
}

export async function checkIndex(stage: Stage, client: Client, name: string): Promise<void> {
  const { machines, cluster } = stage.cluster.small;
  const node = client.machine.node;
  assert(node !== undefined);
  const unsure = new Set<string>();
  for (const machine of machines) for (const { key } of await indexOn(stage, machine, name).caughtUp()) unsure.add(key);
  const { registered } = indexOn(stage, client.machine, name);
  for (const key of KEYS.filter((each) => !each.startsWith('other:'))) {
    const fields = await clientFields(client, name, key);
    const whole = await quorumRead(client.machine, registered, key, 'whole');
    const part = await quorumRead(client.machine, registered, key, []);
    const pairs = whole?.content.whole().map(([field, value]) => [field, `${value}`]);
    const read: unknown = pairs && (name === 'json' ? JSON.parse(pairs[0][1]) : Object.fromEntries(pairs));
    assert.deepEqual(read, fields, `the quorum read of ${key}`);
    assert.deepEqual([part?.version, part?.writtenAt], [whole?.version, whole?.writtenAt], `a part of ${key}`);
    if (unsure.has(key)) continue;
    const isIndexed = fields !== undefined && fields.n !== 'no number';
    const expected = isIndexed ? [whole?.version, whole?.writtenAt, fields.t, fields.n && Number(fields.n)] : undefined;
    const primaries = cluster.primariesOf(key, node.keyspaces.of(key).n);
    for (const machine of primaries)
      assert.deepEqual(indexed(stage, machine, name, key, fields), expected, `${key} in ${name} on ${machine.host}`);
    const shard = indexesOn(stage, client.machine).shards.of(cluster.addressOf(key));
    const versions = primaries.map((machine) =>
      indexOn(stage, machine, name)
        .versions.entries(wholeShard(shard))
        .find((entry) => entry.key === key),
    );
    for (const entry of versions) assert.deepEqual(entry, versions[0], `the versions of ${key} in ${name}`);
  }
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

function indexed(stage: Stage, machine: Machine, name: string, key: string, fields: Fields): unknown[] | undefined {
  const index = indexOn(stage, machine, name);
  const find = (query: string) => localHits(index, query).find((hit) => hit.key === key);
  const hit = find('*');
  const n = find('@n:[-inf +inf]') && (find(`@n:[${fields?.n ?? 0} ${fields?.n ?? 0}]`) ? fields?.n : Number.NaN);
  return hit && [hit.version, hit.writtenAt, TAGS.find((tag) => find(`@t:{${tag}}`)), n && Number(n)];
}
