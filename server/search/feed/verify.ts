/**
 * Recomputes the indexes from the replica's rows, and reports where they differ. Like `ClusterNode.verify`, it is
 * synchronous and changes nothing, so the simulator can run it between any two events.
 */

import { keyStateOf } from '../../../cluster/collections/key-state.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { StoreRow } from '../../../cluster/ports/store.js';
import { type Address, elementName, elementsOf, ownerKey } from '../../../cluster/ring/address.js';
import type { ScannedRow } from '../../../cluster/storage/replica/partition-scan.js';
import { covers } from '../definition/definition.js';
import { documentOf, IndexingFailure } from '../documents/document.js';
import { NO_STATISTICS } from '../evaluation/statistics.js';
import { parseRequest } from '../query/parse-request.js';
import type { Shards } from '../registry/shards.js';
import { finish } from '../work.js';
import { UNREADABLE_VERSION } from './indexed-keys.js';
import { type KeyReading, NO_VALUE, readKey, visibleElement } from './key-reading.js';
import type { LocalIndex } from './local-index.js';
import type { LocalIndexes } from './local-indexes.js';
import { type EntryState, type KeyEntry, VersionTable, wholeShard } from './version-table.js';

type VerifiedNode = Pick<ClusterNode, 'replica' | 'keyspaces' | 'clock'>;

const ALL_DOCUMENTS = ['*', 'NOCONTENT'].map((word) => Buffer.from(word));

/** `stored` is everything that the store holds. Keys that wait to be indexed are not checked. */
export function verifyIndexes(node: VerifiedNode, indexes: LocalIndexes, stored: Iterable<StoreRow>): string[] {
  const rows = indexes.all().length === 0 ? undefined : node.replica.verify(stored)?.rows;
  if (rows === undefined) return [];
  return indexes.all().flatMap((index) => {
    const { shards } = index.registered;
    const entries = entriesOf(index.versions, shards);
    const errors = [
      ...rowErrors(node, index, shards, entries, rows),
      ...digestErrors(index.versions, shards, entries),
      ...documentErrors(index, shards, entries),
    ];
    return errors.map((error) => `index ${index.registered.definition.name}: ${error}`);
  });
}

function entriesOf(versions: VersionTable, { count }: Shards): Map<string, KeyEntry> {
  const entries = Array.from({ length: count }, (_, shard) => [...versions.each(wholeShard(shard))]);
  return new Map(entries.flat().map((entry) => [entry.key, entry]));
}

function* rowErrors(
  node: VerifiedNode,
  index: LocalIndex,
  shards: Shards,
  entries: ReadonlyMap<string, KeyEntry>,
  rows: readonly ScannedRow[],
): Generator<string> {
  const { feed } = index;
  const nowMs = node.clock.nowMs();
  if (nowMs < feed.keys.expiredUpToMs) return;
  const readings = readingsOf(node, index, rows, nowMs);
  for (const key of new Set([...readings.keys(), ...entries.keys()])) {
    const [found, entry] = [readings.get(key), entries.get(key)];
    const partition = found?.address.partition ?? shards.partitionOf(entry?.shard ?? 0);
    const deadlineMs = entry === undefined ? Number.POSITIVE_INFINITY : feed.keys.deadlines.deadlineOf(entry);
    const isUnsure = entry !== undefined && feed.keys.unsure.has(entry);
    if (feed.mayLag({ partition, key }) || deadlineMs <= nowMs || (isUnsure && entry.version === UNREADABLE_VERSION))
      continue;
    const reading = found?.reading ?? NO_VALUE;
    const expected =
      reading.version === undefined
        ? 'nothing'
        : describe(stateOf(index, reading), reading.version, reading.document?.version ?? 0, reading.isUnsure);
    const actual =
      entry === undefined ? 'nothing' : describe(entry.state, entry.version, entry.documentVersion, isUnsure);
    if (actual !== expected) yield `${key} is ${actual} instead of ${expected}`;
  }
}

function readingsOf(node: VerifiedNode, { registered }: LocalIndex, rows: readonly ScannedRow[], nowMs: number) {
  const { db, definition } = registered;
  const owners: ScannedRow[] = [];
  const elements = new Map<string, Map<string, Buffer>>();
  for (const { address, record: stored } of rows) {
    const [key, record] = [ownerKey(address), node.replica.survivorsOf(address.db, stored)];
    if (record === undefined || !covers(definition, key)) continue;
    if (address.db === db) owners.push({ address, record });
    if (address.db === elementsOf(db))
      elements.set(key, (elements.get(key) ?? new Map()).set(elementName(address), record));
  }
  const readings = new Map<string, { address: Address; reading: KeyReading | undefined }>();
  for (const { address, record } of owners) {
    const own = elements.get(address.key) ?? new Map<string, Buffer>();
    const reading = readKey(definition, address.key, record, keyStateOf(node, address, record, nowMs), {
      named: (names) => names.map((name) => own.get(name) ?? null),
      firstVisible: (header, held) => {
        const visible = [...own].filter(([name, row]) => visibleElement(name, row, header, held));
        const [first] = visible.map(([name, row]) => ({ name, row })).sort((a, b) => (a.name < b.name ? -1 : 1));
        return first ?? null;
      },
    });
    readings.set(address.key, { address, reading });
  }
  return readings;
}

function stateOf({ registered }: LocalIndex, { document }: KeyReading): EntryState {
  if (document === undefined) return 'invisible';
  return documentOf(registered.definition, document) instanceof IndexingFailure ? 'failure' : 'document';
}

function describe(state: EntryState, version: number, documentVersion: number, isUnsure: boolean): string {
  return `${isUnsure ? 'unsure ' : ''}${state} ${version >>> 0}/${documentVersion >>> 0}`;
}

function* digestErrors(
  versions: VersionTable,
  shards: Shards,
  entries: ReadonlyMap<string, KeyEntry>,
): Generator<string> {
  const fresh = new VersionTable(shards.count);
  for (const { shard, key, version, state } of entries.values()) fresh.update(fresh.add(shard, key), version, state);
  const summaryOf = (table: VersionTable, shard: number): string =>
    JSON.stringify([table.digest(wholeShard(shard)), table.split(wholeShard(shard))]);
  for (let shard = 0; shard < shards.count; shard++)
    if (summaryOf(versions, shard) !== summaryOf(fresh, shard)) yield `the digest of shard ${shard} is wrong`;
  if (fresh.documents !== versions.documents || fresh.failures !== versions.failures) yield 'its counts are wrong';
}

function* documentErrors(index: LocalIndex, shards: Shards, entries: ReadonlyMap<string, KeyEntry>): Generator<string> {
  const request = parseRequest(index.registered.definition, ALL_DOCUMENTS);
  const scope = { shards: new Uint8Array(shards.count).fill(1), excluded: new Set<string>() };
  const { total, best } = finish(index.index.search(request, scope, NO_STATISTICS, entries.size + 1));
  if (total !== index.versions.documents) yield `it has ${total} documents instead of ${index.versions.documents}`;
  for (const { key, version } of best) {
    const entry = entries.get(key);
    if (entry?.state !== 'document' || entry.documentVersion !== (version | 0))
      yield `it has a stale version of ${key}`;
  }
}
