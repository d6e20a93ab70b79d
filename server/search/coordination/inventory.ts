/** Counts and lists all documents of an index, with the same verification as a search. */

import { chunksOf } from '../../../cluster/bytes/chunks.js';
import type { Target } from '../../../cluster/placement/target.js';
import { wholeShard } from '../feed/version-table.js';
import type { Attempt } from './attempt.js';
import { DocumentReads } from './document-reads.js';
import { KEYS_PER_BATCH } from './limits.js';
import type { ListedKey, Selection } from './messages.js';
import { verify } from './verification.js';

export interface Counts {
  readonly documents: number;
  /** Keys that the index covers, but whose values do not fit its schema. */
  readonly failures: number;
}

async function verifyAndRead(attempt: Attempt) {
  const reads = new DocumentReads(attempt, []);
  const verified = await verify(attempt, undefined);
  await reads.readDiffering(verified);
  return { excluded: verified.differing, ...(await attempt.task.run(reads.parse(verified.differing))) };
}

/** Also reads the keys that the evaluators have left out. */
async function measure(attempt: Attempt, bodies: ReadonlyMap<Target, Selection>) {
  const reads = new DocumentReads(attempt, []);
  const results = [...(await attempt.round('measure', undefined, bodies)).values()];
  const arrived = await reads.readArrived(results);
  return { heads: results.map(({ head }) => head), arrived, ...(await attempt.task.run(reads.parse(arrived))) };
}

export async function countDocuments(attempt: Attempt): Promise<Counts> {
  const { excluded, ...own } = await verifyAndRead(attempt);
  const { heads, ...late } = await measure(attempt, attempt.forEvaluators(excluded, {}));
  const counts = { documents: own.documents.length + late.documents.length, failures: own.failures + late.failures };
  for (const head of heads) {
    counts.documents += head.documents;
    counts.failures += head.failures;
  }
  return counts;
}

/** Passes on the keys of the shards that are not `done` yet, and adds those. Stops if `onKeys` returns false. */
export async function listDocuments(
  attempt: Attempt,
  done: Set<number>,
  onKeys: (keys: string[]) => Promise<boolean>,
): Promise<undefined> {
  const { index, parts, plan, task } = attempt;
  const passOn = async (keys: Iterable<string>): Promise<boolean> => {
    for (const batch of chunksOf(keys, KEYS_PER_BATCH)) if (!(await onKeys(batch))) return false;
    return true;
  };
  const { excluded, documents } = await verifyAndRead(attempt);
  if (!(await passOn(documents.map(({ key }) => key)))) return;
  const perShard = Math.max(1, parts.planner.documentsOf(index.definition) / plan.teams.size);
  for (const { target, evaluated } of plan.assignments) {
    const left = evaluated.filter((shard) => !done.has(shard));
    for (const shards of chunksOf(left, Math.ceil(parts.thresholds.listedKeys / perShard))) {
      const release = task.checkpoint();
      const body = { split: [], listed: shards.map(wholeShard) };
      const { items = [] } = (await attempt.round('examine', undefined, new Map([[target, body]]))).get(target) ?? {};
      const late = await measure(attempt, new Map([[target, attempt.selectionOf(target, shards, excluded)]]));
      if (!(await passOn(documentKeys(items, new Set([...excluded, ...late.arrived]))))) return;
      if (!(await passOn(late.documents.map(({ key }) => key)))) return;
      for (const shard of shards) done.add(shard);
      release();
    }
  }
}

function* documentKeys(entries: readonly ListedKey[], excluded: ReadonlySet<string>): Generator<string, void> {
  for (const { key, isDocument } of entries) if (isDocument && !excluded.has(key)) yield key;
}
