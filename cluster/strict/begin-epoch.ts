/**
 * A lead begins an epoch, for many places at once.
 *
 * ```
 *   promise ──> the voters     they take nothing of a lower epoch any more, and tell their terms and open votes
 *   install ──> the voters     the new terms. The open votes are those of the highest epoch that a majority has told of
 * ```
 */

import { addTo } from '../bytes/add-to.js';
import type { NodeId } from '../ring/ring.js';
import type { Reply } from './calls.js';
import type { ByPlace, PlaceState, PlaceStates } from './questions.js';
import { placementOf, type StrictNode, writtenOf } from './strict-node.js';
import {
  Agreements,
  idsOf,
  isMajority,
  nIn,
  type StrictPlace,
  type Terms,
  type Vote,
  type VoteId,
  type Voters,
} from './terms.js';

/** An epoch that a majority has installed. */
export interface Epoch {
  readonly terms: Terms;
  /** Votes of earlier epochs of which the outcome is not known yet. */
  readonly open: Map<VoteId, Vote>;
  readonly committed: VoteId[];
  /** The nodes that have installed it, each with its folder. */
  readonly installed: Map<NodeId, number>;
}

/** What a lead knows of a place before it asks. */
export interface EpochWish {
  readonly known: Terms | undefined;
  /** Other voters, if no other epoch has come since the one that it knows. */
  readonly voters?: Voters | undefined;
}

/** Where voters come from. */
export interface Founding {
  /** Terms of a lower epoch are of a time before the keys of this N were last made strict. */
  foundedAt(n: number): number;
  /** Whether places without terms get their first voters. */
  isFounding(n: number): boolean;
}

/** What the voters of a place have told. */
interface Told {
  terms: Terms | undefined;
  open: Set<VoteId>;
  readonly committed: Set<VoteId>;
  readonly asked: Set<NodeId>;
}

/** The answer lacks the places that have no majority. Never rejects. */
export async function beginEpoch(
  node: StrictNode,
  founding: Founding,
  wishes: ByPlace<EpochWish>,
): Promise<ByPlace<Epoch>> {
  const promises = new Promises(node, founding, wishes);
  await promises.gather();
  const epochs = promises.epochs();
  const byNode = new Map<NodeId, StrictPlace[]>();
  for (const [place, { terms }] of epochs) for (const id of idsOf(terms.voters)) addTo(byNode, id, place);
  const isInstalled = ({ terms, installed }: Epoch): boolean => isMajority(terms.voters, installed);
  await node.calls.gather(
    node.questions.install,
    Array.from(byNode, ([id, places]) => [id, statesOf(epochs, places)]),
    (reply) => {
      for (const place of reply?.answer ?? [])
        if (reply) epochs.get(place)?.installed.set(reply.from.id, reply.from.folder);
    },
    () => [...epochs.values()].every(isInstalled),
  );
  return new Map([...epochs].filter(([, epoch]) => isInstalled(epoch)));
}

/** What a voter has to install of these places. */
export function statesOf(epochs: ByPlace<Epoch>, places: readonly StrictPlace[]): PlaceStates {
  const states = new Map<StrictPlace, PlaceState>();
  const votes = new Set<Vote>();
  for (const place of places) {
    const epoch = epochs.get(place);
    if (epoch === undefined) continue;
    states.set(place, { terms: epoch.terms, open: [...epoch.open.keys()], committed: [...epoch.committed] });
    for (const vote of epoch.open.values()) votes.add(vote);
  }
  return { places: states, votes: [...votes] };
}

class Promises {
  readonly #epoch: number;
  readonly #told = new Map<StrictPlace, Told>();
  readonly #votes = new Map<VoteId, Vote>();
  readonly #given = new Agreements();

  constructor(
    private readonly node: StrictNode,
    private readonly founding: Founding,
    private readonly wishes: ByPlace<EpochWish>,
  ) {
    this.#epoch = node.hybridClock.next();
    for (const place of wishes.keys()) {
      this.#told.set(place, { terms: undefined, open: new Set(), committed: new Set(), asked: new Set() });
    }
  }

  /** Answers may name voters that were not asked yet. */
  async gather(): Promise<void> {
    const { calls, questions } = this.node;
    const areEnough = (): boolean => [...this.#told.keys()].every((place) => this.#votersOf(place) !== undefined);
    for (;;) {
      const byNode = new Map<NodeId, StrictPlace[]>();
      for (const [place, { asked }] of this.#told) {
        for (const id of this.#toAsk(place)) if (asked.size < asked.add(id).size) addTo(byNode, id, place);
      }
      if (byNode.size === 0) return;
      const asked = Array.from(byNode, ([id, places]) => [id, { epoch: this.#epoch, places }] as const);
      await calls.gather(questions.promise, asked, (reply) => reply && this.#take(reply), areEnough);
    }
  }

  /** What is to be installed. */
  epochs(): Map<StrictPlace, Epoch> {
    const epochs = new Map<StrictPlace, Epoch>();
    for (const [place, { open, committed }] of this.#told) {
      const found = this.#votersOf(place);
      if (found === undefined) continue;
      const [before, wish] = [this.#termsOf(place), this.wishes.get(place)];
      const isAsKnown = before !== undefined && before.epoch === wish?.known?.epoch;
      const voters = (isAsKnown ? wish.voters : undefined) ?? found;
      const votes = [...open].flatMap((id) => (committed.has(id) ? [] : (this.#votes.get(id) ?? [])));
      epochs.set(place, {
        terms: { epoch: this.#epoch, voters },
        open: new Map(votes.map((vote) => [vote.id, vote])),
        committed: [...committed],
        installed: new Map(),
      });
    }
    return epochs;
  }

  #take({ from, answer }: Reply<PlaceStates>): void {
    for (const vote of answer.votes) this.#votes.set(vote.id, vote);
    for (const [place, { terms, open, committed }] of answer.places) {
      const told = this.#told.get(place);
      if (told === undefined) continue;
      this.#given.add(place, from);
      for (const id of committed) told.committed.add(id);
      if (terms === undefined || terms.epoch < (told.terms?.epoch ?? 0)) continue;
      // What only a minority had of an earlier epoch was dropped by the next lead, which has built on its absence.
      told.open = new Set(terms.epoch === told.terms?.epoch ? [...told.open, ...open] : open);
      told.terms = terms;
    }
  }

  #toAsk(place: StrictPlace): NodeId[] {
    if (this.#votersOf(place) !== undefined) return [];
    const terms = this.#termsOf(place);
    if (terms !== undefined) return idsOf(terms.voters);
    const isFirst = this.#told.get(place)?.asked.size === 0;
    if (!isFirst) return this.node.membership.nodes().map(({ id }) => id);
    return [...writtenOf(this.node, place), ...idsOf(this.wishes.get(place)?.known?.voters ?? [])];
  }

  #termsOf(place: StrictPlace): Terms | undefined {
    const terms = this.#told.get(place)?.terms;
    return terms !== undefined && terms.epoch >= this.founding.foundedAt(nIn(place)) ? terms : undefined;
  }

  /** Undefined: too few have promised. */
  #votersOf(place: StrictPlace): Voters | undefined {
    const given = this.#given.of(place);
    const terms = this.#termsOf(place);
    if (terms !== undefined) return isMajority(terms.voters, given) ? terms.voters : undefined;
    // Only all nodes together can say that a place has no voters yet.
    const areAll = this.node.membership.nodes().every(({ id }) => given.has(id));
    if (!areAll || !this.founding.isFounding(nIn(place))) return undefined;
    const { targets, n } = placementOf(this.node, place);
    return [targets.slice(0, n).map(({ id }) => ({ id, folder: given.get(id) ?? 0 }))];
  }
}
