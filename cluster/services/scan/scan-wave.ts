/**
 * Asks the replicas of several partitions for the next keys of each. It asks all primaries. Once enough have answered
 * for each kind of keyspace, it merges their pages. If too few primaries can be reached, other nodes stand in for them,
 * as for a get. If there are still too few, the result is the failure of a get, not a shorter list.
 */

import { addTo } from '../../bytes/add-to.js';
import type { Failure } from '../../failure.js';
import { isReachable, type Target } from '../../placement/target.js';
import type { ReadDependencies } from '../../quorum/dependencies.js';
import { ask } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { type Electorate, electorateOf, type VoterClass, voterClassOf } from './electorate.js';
import { type HeardPage, type HolderRole, type MergedPage, mergePages } from './merge-pages.js';
import { decodeScanAnswer, encodeScanQuestion, type ScanPage, type ScanQuestion } from './page.js';
import type { ScanPlace } from './place.js';
import type { ScanAnswers } from './scan-answers.js';

/** The state of one place of the question. */
interface Poll {
  readonly place: ScanPlace;
  /** One for each class of keyspaces. */
  readonly electorates: readonly Electorate[];
  readonly asked: Set<Target>;
  readonly heard: Map<Target, ScanPage>;
  /** Nodes that need more time. */
  readonly late: Set<Target>;
  outstanding: number;
  outcome: MergedPage | Failure | undefined;
}

/** The result for each place of the question, in order. */
export type WaveOutcome = readonly (MergedPage | Failure)[];

/** Asks the replicas. If a page ends where it began, ask again. Never rejects. */
export function askWave(
  node: ReadDependencies,
  answers: ScanAnswers,
  classes: readonly VoterClass[],
  question: ScanQuestion,
): Promise<WaveOutcome> {
  return new Promise((resolve) => new ScanWave(node, answers, classes, question, resolve).start());
}

class ScanWave {
  readonly #polls: readonly Poll[];
  #open: number;

  constructor(
    private readonly node: ReadDependencies,
    private readonly answers: ScanAnswers,
    private readonly classes: readonly VoterClass[],
    private readonly question: ScanQuestion,
    private readonly done: (outcome: WaveOutcome) => void,
  ) {
    this.#polls = question.places.map((place) => ({
      place,
      electorates: classes.map((kind) => electorateOf(kind, node.routes.placement(place.partition, kind.n))),
      asked: new Set(),
      heard: new Map(),
      late: new Set(),
      outstanding: 0,
      outcome: undefined,
    }));
    this.#open = this.#polls.length;
  }

  start(): void {
    this.#ask(this.#polls, primariesOf);
  }

  /** Asks the nodes that `voters` returns for each poll, with one question for each node. */
  #ask(polls: readonly Poll[], voters: (poll: Poll) => readonly Target[]): void {
    const byTarget = new Map<Target, Poll[]>();
    for (const poll of polls) {
      for (const target of voters(poll)) {
        poll.asked.add(target);
        poll.outstanding++;
        addTo(byTarget, target, poll);
      }
    }
    for (const [target, asked] of byTarget) void this.#askOne(target, asked);
    for (const poll of polls) if (poll.outstanding === 0) this.#advance(poll);
  }

  async #askOne(target: Target, polls: readonly Poll[]): Promise<void> {
    const places = polls.map(({ place }) => place);
    const pages = await this.#pagesOf(target, { ...this.question, places });
    for (const [index, poll] of polls.entries()) {
      poll.outstanding--;
      const page = pages?.[index];
      if (page !== undefined && page.upTo === poll.place.after) poll.late.add(target);
      else if (page !== undefined) poll.heard.set(target, page);
      this.#advance(poll);
    }
  }

  async #pagesOf({ peer }: Target, question: ScanQuestion): Promise<readonly (ScanPage | undefined)[] | undefined> {
    if (peer === undefined) return this.answers.pages(question);
    const answer = await ask(peer, QUERY_KIND.scan, encodeScanQuestion(question));
    return typeof answer === 'string' ? undefined : decodeScanAnswer(answer, question.places);
  }

  #advance(poll: Poll): void {
    if (poll.outcome !== undefined) return;
    const { electorates, heard, late, outstanding, place } = poll;
    if (electorates.every((electorate) => votes(electorate, heard) >= electorate.needed)) {
      this.#settle(poll, this.#merged(poll));
    } else if (outstanding === 0) {
      const lacking = electorates.find(
        (electorate) => votes(electorate, heard) + votes(electorate, late) < electorate.needed,
      );
      if (lacking === undefined) this.#settle(poll, { keys: [], looked: 0, upTo: place.after });
      else if (standInsOf(poll).length > 0) this.#ask([poll], standInsOf);
      else {
        this.node.counters.read_quorum_failures++;
        const answered = votes(lacking, heard) + votes(lacking, late);
        this.#settle(poll, { code: 'ReadQuorumNotMet', answered, needed: lacking.needed });
      }
    }
  }

  #merged({ electorates, heard }: Poll): MergedPage {
    const { keyspaces } = this.node;
    const pages = Array.from(heard, ([target, page]): HeardPage => {
      const standings = electorates.map((electorate) => standingOf(electorate, target));
      return { page, standing: (key) => standings[voterClassOf(this.classes, keyspaces, key)] ?? 'none' };
    });
    return mergePages(pages);
  }

  #settle(poll: Poll, outcome: MergedPage | Failure): void {
    poll.outcome = outcome;
    this.#open--;
    if (this.#open === 0) this.done(this.#polls.flatMap((settled) => settled.outcome ?? []));
  }
}

function primariesOf({ electorates }: Poll): readonly Target[] {
  const primaries = new Set(electorates.flatMap((electorate) => electorate.primaries));
  return [...primaries].filter(isReachable);
}

/** As many other nodes as answers are missing. */
function standInsOf({ electorates, asked, heard, late }: Poll): readonly Target[] {
  const standIns = new Set<Target>();
  for (const electorate of electorates) {
    const missing = electorate.needed - votes(electorate, heard) - votes(electorate, late);
    const others = electorate.fallbacks.filter((target) => isReachable(target) && !asked.has(target));
    for (const target of others.slice(0, Math.max(0, missing))) standIns.add(target);
  }
  return [...standIns];
}

/** How many nodes that count have answered. */
function votes({ primaries, fallbacks }: Electorate, answered: { has(target: Target): boolean }): number {
  const count = (targets: readonly Target[]) => targets.filter((target) => answered.has(target)).length;
  return count(primaries) + count(fallbacks);
}

function standingOf({ primaries, fallbacks }: Electorate, target: Target): HolderRole {
  if (primaries.includes(target)) return 'primary';
  return fallbacks.includes(target) ? 'fallback' : 'none';
}
