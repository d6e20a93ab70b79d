/** Reads keys with a quorum, for the coordinator of a search. */

import { isReachable } from '../../../cluster/placement/target.js';
import { endOfTick } from '../../../cluster/ports/timers.js';
import type { Selector } from '../../types/searchable.js';
import { type Document, documentOf, IndexingFailure } from '../documents/document.js';
import { type ReadDocument, readDocument } from '../feed/read-document.js';
import type { Work } from '../work.js';
import type { Attempt } from './attempt.js';
import { Setback } from './interruption.js';
import { ITEM_BYTES, READ_BATCH } from './limits.js';
import type { Verified } from './verification.js';

/** An attempt reads each key once and keeps that state, so that writes to the same keys cannot starve it. */
export class DocumentReads {
  readonly #read = new Map<string, ReadDocument | undefined>();

  constructor(
    private readonly attempt: Attempt,
    private readonly wanted: 'whole' | readonly Selector[],
  ) {}

  /** Undefined if the key is no document, or has not been read. */
  get(key: string): ReadDocument | undefined {
    return this.#read.get(key);
  }

  async read(keys: readonly string[]): Promise<void> {
    let isAnyMissing = false;
    await this.#readEach(keys, (key, document) => {
      isAnyMissing ||= document === undefined;
      this.attempt.task.reserve(ITEM_BYTES.document + (document?.bytes ?? 0));
      this.#read.set(key, document);
    });
    if (isAnyMissing) await this.#confirmSoleReplicas();
  }

  /** Reads the differing keys. If there are more than it knows, the reads repair these, and the search begins again. */
  async readDiffering({ differing, isComplete }: Verified): Promise<void> {
    const { parts, plan } = this.attempt;
    parts.counters.differingKeys += differing.length;
    if (isComplete) return this.read(differing);
    // Reads do not repair a fallback.
    if (plan.hasFallbacks) throw new Setback({ code: 'Unavailable', reason: 'too few primaries have the documents' });
    parts.paths['differences repaired first']++;
    await this.#readEach(differing, () => undefined);
    this.attempt.owner.repairs++;
    throw new Setback();
  }

  /** Reads and returns the keys that the evaluators have left out, because they had arrived after the first step. */
  async readArrived(results: Iterable<{ readonly head: { readonly arrived: readonly string[] } }>): Promise<string[]> {
    const arrived = [...results].flatMap(({ head }) => head.arrived);
    this.attempt.parts.paths['key arrived late'] += arrived.length;
    await this.read(arrived);
    return arrived;
  }

  /** Parses keys that have been read. */
  *parse(keys: readonly string[]): Work<{ documents: Document[]; failures: number }> {
    const { index, task } = this.attempt;
    const documents: Document[] = [];
    let failures = 0;
    for (const key of keys) {
      const stored = this.#read.get(key);
      if (stored === undefined) continue;
      task.reserve(stored.bytes);
      const parsed = documentOf(index.definition, stored);
      stored.content.release?.();
      if (parsed instanceof IndexingFailure) failures++;
      else documents.push(parsed);
      yield;
    }
    return { documents, failures };
  }

  /** With R = 1, a fallback answers for a replica that has just failed, and reports its keys as missing. */
  async #confirmSoleReplicas(): Promise<void> {
    const { attempt } = this;
    const sole = new Set([...attempt.plan.teams.values()].flatMap((team) => (team.length === 1 ? team : [])));
    const remote = [...sole].filter(({ peer }) => peer !== undefined);
    if (remote.length === 0) return;
    if (!remote.every(isReachable)) throw new Setback({ code: 'ReadQuorumNotMet', answered: 0, needed: 1 });
    await attempt.round('examine', undefined, new Map(remote.map((target) => [target, { split: [], listed: [] }])));
  }

  async #readEach(keys: readonly string[], take: (key: string, read: ReadDocument | undefined) => void): Promise<void> {
    if (keys.length === 0) return;
    const { index, parts, task } = this.attempt;
    const { node, timers } = parts;
    const session = node.openSession();
    let size: number = READ_BATCH.first;
    for (let at = 0; at < keys.length;) {
      if (at > 0) await endOfTick(timers);
      task.check();
      const batch = keys.slice(at, at + size);
      at += size;
      const reads = batch.map(async (key) => {
        const read = this.#read.has(key) ? this.get(key) : await readDocument(node, session, index, key, this.wanted);
        if (read !== undefined && 'code' in read) throw new Setback(read);
        take(key, read);
        return read?.bytes ?? 0;
      });
      const bytes = (await Promise.all(reads)).reduce((sum, each) => sum + each, 1);
      size = Math.min(READ_BATCH.max, Math.ceil((batch.length * READ_BATCH.bytes) / bytes));
    }
  }
}
