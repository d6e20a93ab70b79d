/**
 * Finds the keys on which the chosen replicas disagree. For every other key, the evaluator has each write that was
 * acknowledged before the search began, because a quorum has shown the same version since, unless the key arrives
 * later (`../feed/arrival-log.ts`).
 */

import { addTo } from '../../../cluster/bytes/add-to.js';
import type { Target } from '../../../cluster/placement/target.js';
import type { Statistics } from '../evaluation/hits.js';
import { type Digest, FANOUT, partsOf, type Range, wholeShard } from '../feed/version-table.js';
import type { SearchRequest } from '../query/request.js';
import type { Work } from '../work.js';
import type { Attempt } from './attempt.js';
import { type Difference, differenceOf, differingKeys, isListed, laggardsOf } from './comparison.js';
import { RESTART } from './interruption.js';
import { EXCLUDED_BYTES_MAX, ITEMS_PER_YIELD } from './limits.js';
import type { BodyOf, ListedKey, ResultOf } from './messages.js';

export interface Verified {
  readonly differing: readonly string[];
  /** False if the replicas differ in more keys than these. */
  readonly isComplete: boolean;
  /** Those of each evaluator. Undefined if anything has differed, because they may then lack acknowledged writes. */
  readonly statistics: readonly Statistics[] | undefined;
}

/** Takes the request only if its statistics are needed. */
export function verify(attempt: Attempt, request: SearchRequest | undefined): Promise<Verified> {
  return new Verification(attempt).run(request);
}

class Verification {
  readonly #differing = new Set<string>();
  #differingBytes = 0;
  /** A stack, so that it stays small even if the replicas differ everywhere. */
  readonly #pending: Difference[] = [];

  constructor(private readonly attempt: Attempt) {}

  async run(request: SearchRequest | undefined): Promise<Verified> {
    const { owner, parts } = this.attempt;
    const opened = await this.#open(request);
    const statistics = this.#pending.length + this.#differing.size === 0 ? opened : undefined;
    while (this.#pending.length > 0 && !this.#isFull) {
      await this.#examine(this.#pending.splice(-parts.thresholds.rangesPerRoundMax));
      const found = this.#differing.size + this.#pending.filter(({ range }) => range.depth > 0).length;
      if (found > parts.thresholds.differencesBeforeSurvey && !owner.hasSurveyed) await this.#survey();
    }
    return { differing: [...this.#differing], isComplete: !this.#isFull, statistics };
  }

  get #isFull(): boolean {
    const { owner, parts } = this.attempt;
    const keysMax = parts.thresholds.differingKeysMax * 2 ** owner.repairs;
    return this.#differing.size > keysMax || this.#differingBytes > EXCLUDED_BYTES_MAX;
  }

  #addKeys(keys: readonly string[]): void {
    for (const key of keys) {
      if (this.#isFull) return;
      this.#differing.add(key);
      this.#differingBytes += key.length;
    }
  }

  async #open(request: SearchRequest | undefined): Promise<Statistics[]> {
    const { attempt } = this;
    const { assignments, teams } = attempt.plan;
    const bodies = new Map(assignments.map((assignment) => [assignment.target, assignment]));
    const results = await this.#digestRound(request, bodies);
    let [documents, held] = [0, 0];
    for (const [target, { head, items }] of results) {
      attempt.noteOpened(target, head);
      attempt.parts.paths['key without a sure version'] += items.length;
      this.#addKeys(items);
      documents += head.documents;
      held += bodies.get(target)?.held.length ?? 0;
    }
    attempt.parts.planner.noteDocuments(attempt.index.definition, (documents * teams.size) / held);
    const nextDigest = cursorsOf(results, ({ head }) => head.digests);
    for (const [shard, team] of teams) if (team.length > 1) this.#compare(wholeShard(shard), team.map(nextDigest));
    return [...results.values()].flatMap(({ head }) => head.statistics ?? []);
  }

  #digestRound(request: SearchRequest | undefined, bodies: ReadonlyMap<Target, BodyOf<'open'>>) {
    return this.attempt.round(
      'open',
      request,
      bodies,
      ({ head }, body) => head.digests.length === body.compared.length,
    );
  }

  #compare(range: Range, digests: readonly Digest[]): void {
    const difference = differenceOf(range, digests);
    if (difference !== undefined) this.#pending.push(difference);
  }

  #teamOf({ shard }: Range): readonly Target[] {
    return this.attempt.plan.teams.get(shard) ?? [];
  }

  async #examine(differences: readonly Difference[]): Promise<void> {
    const { attempt } = this;
    const { paths, thresholds } = attempt.parts;
    const all = { split: [] as Range[], listed: [] as Range[] };
    const bodies = new Map<Target, typeof all>();
    for (const difference of differences) {
      const { range } = difference;
      const way = isListed(difference, thresholds.listedEntriesMax) ? 'listed' : 'split';
      paths[`range ${way}`]++;
      all[way].push(range);
      for (const target of this.#teamOf(range)) {
        const body = bodies.get(target) ?? { split: [], listed: [] };
        bodies.set(target, body);
        body[way].push(range);
      }
    }
    const release = attempt.task.checkpoint();
    const results = await attempt.round(
      'examine',
      undefined,
      bodies,
      ({ head }, { split }) => head.digests.length === FANOUT * split.length,
    );
    for (const { head } of results.values()) attempt.noteRemovals(head.removedUpTo);
    await attempt.task.run(this.#compareAll(all, results));
    release();
  }

  *#compareAll({ split, listed }: BodyOf<'examine'>, results: ReadonlyMap<Target, ResultOf<'examine'>>): Work<void> {
    const nextDigest = cursorsOf(results, ({ head }) => head.digests);
    for (const range of split) {
      for (const part of partsOf(range)) this.#compare(part, this.#teamOf(range).map(nextDigest));
      yield;
    }
    const lists = new Map<Target, Map<number, ListedKey[]>>();
    for (const [target, { items }] of results) {
      const byRange = new Map<number, ListedKey[]>();
      lists.set(target, byRange);
      for (const [at, item] of items.entries()) {
        addTo(byRange, item.range, item);
        if (at % ITEMS_PER_YIELD === 0) yield;
      }
    }
    const positions = new Map<Target, number>();
    const nextList = (target: Target): readonly ListedKey[] => {
      const at = positions.get(target) ?? 0;
      positions.set(target, at + 1);
      return lists.get(target)?.get(at) ?? [];
    };
    for (const range of listed) {
      this.#addKeys(differingKeys(this.#teamOf(range).map(nextList)));
      yield;
    }
  }

  /** Asks all primaries for their digests, and begins again if the plan has one that lags and can be replaced. */
  async #survey(): Promise<void> {
    const { index, owner, parts, plan } = this.attempt;
    owner.hasSurveyed = true;
    const quorums = parts.planner.spareQuorums(index);
    const shardsOf = new Map<Target, number[]>();
    for (const [shard, { primaries }] of quorums) for (const target of primaries) addTo(shardsOf, target, shard);
    if (shardsOf.size === 0) return;
    const bodies = new Map([...shardsOf].map(([target, compared]) => [target, { held: [], compared, evaluated: [] }]));
    const nextDigest = cursorsOf(await this.#digestRound(undefined, bodies), ({ head }) => head.digests);
    const laggards = laggardsOf(
      Array.from(quorums.values(), ({ primaries, needed }) => ({
        digests: new Map(primaries.map((target) => [target.id, nextDigest(target)])),
        needed,
      })),
    );
    parts.planner.noteLagging(index.definition, laggards);
    const relianceOf = ({ assignments }: typeof plan): number =>
      assignments.reduce((sum, { target, compared }) => sum + (laggards.has(target.id) ? compared.length : 0), 0);
    if (2 * relianceOf(owner.replan() ?? plan) >= relianceOf(plan)) return;
    parts.paths['lagging replica avoided']++;
    throw RESTART;
  }
}

/** Returns a function that gives a node's next digest. Each node reports them in the order in which it was asked. */
function cursorsOf<Result>(
  results: ReadonlyMap<Target, Result>,
  digestsOf: (result: Result) => readonly Digest[],
): (target: Target) => Digest {
  const cursors = new Map(Array.from(results, ([target, result]) => [target, digestsOf(result).values()]));
  return (target) => {
    const digest = cursors.get(target)?.next().value;
    if (digest === undefined) throw new Error('a replica was not asked for this digest');
    return digest;
  };
}
