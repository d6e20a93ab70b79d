/** The epochs that this node has begun as a lead, and the votes of earlier ones that it has to end. */

import { addTo } from '../bytes/add-to.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { lifeOf } from '../versioning/actor.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { newestDot, siblingCount } from '../versioning/encoded.js';
import { applyRows } from './apply-rows.js';
import { beginEpoch, type Epoch, type EpochWish, type Founding } from './begin-epoch.js';
import { askFate } from './fate.js';
import { COMMITTED_KEPT_US, LOOK_MS } from './limits.js';
import { type ByPlace, FATE, type PlaceFate } from './questions.js';
import { hasPrimaries, leadOfPlace, type StrictNode } from './strict-node.js';
import { counterIn, type StrictPlace, type Vote, type VoteId, type Voters } from './terms.js';
import type { Voting } from './voting.js';

export interface OwnEpoch extends Epoch {
  /** All that was written in earlier epochs has a lower counter. */
  readonly floor: number;
}

export class Epochs {
  /** How many have begun since the start. */
  begun = 0;
  readonly #own = new Map<StrictPlace, OwnEpoch>();
  readonly #beginning = new Map<StrictPlace, Promise<void>>();
  /** Those that begin at the end of this turn. */
  #next: { readonly wishes: Map<StrictPlace, EpochWish>; readonly ended: Promise<void> } | undefined;
  /** Since when each try has failed (monotonic). */
  readonly #failing = new Map<StrictPlace, number>();
  readonly #ending = new Set<VoteId>();

  constructor(
    private readonly node: StrictNode,
    private readonly voting: Voting,
    private readonly founding: Founding,
  ) {
    node.calls.on(node.questions.fate, (vote) => this.#fates(vote));
  }

  get own(): ByPlace<OwnEpoch> {
    return this.#own;
  }

  /** The places that have found no majority at their last try, and since when (monotonic). */
  get failing(): ByPlace<number> {
    return this.#failing;
  }

  /** Nothing more is given out in this epoch. Whoever needs the place next begins another one. */
  end(place: StrictPlace, epoch: number): void {
    if (this.#own.get(place)?.terms.epoch === epoch) this.#own.delete(place);
  }

  /** Another node leads the place. */
  giveUp(place: StrictPlace): void {
    this.#own.delete(place);
    this.#failing.delete(place);
  }

  /** Tries once to have an epoch for each of these places. Never rejects. */
  async begin(places: Iterable<StrictPlace>): Promise<void> {
    const tries = Array.from(places, (place) => {
      if (this.#own.has(place)) return undefined;
      return this.#beginning.get(place) ?? this.#try(place, { known: this.voting.termsOf(place) });
    });
    await Promise.all(new Set(tries));
  }

  /** Begins an epoch with other voters. */
  change(place: StrictPlace, voters: Voters): void {
    const known = this.#own.get(place)?.terms;
    if (this.#own.delete(place)) void this.#try(place, { known, voters });
  }

  /** Whether a vote of an earlier epoch may yet write the key. */
  isInDoubt({ open }: OwnEpoch, { name }: Address): boolean {
    for (const { rows } of open.values()) if (rows.some(({ address }) => address.owner.name === name)) return true;
    return false;
  }

  /** Whether the own copy was written in this epoch. Then it has all that was written since, too. */
  isOfEpoch({ floor }: OwnEpoch, object: ObjectBytes | null | undefined): boolean {
    if (!object || siblingCount(object) === 0) return false;
    const { actor, counter } = newestDot(object);
    return counter > floor && lifeOf(actor) === lifeOf(this.node.identity.actor);
  }

  #try(place: StrictPlace, wish: EpochWish): Promise<void> {
    if (this.#next === undefined) {
      const wishes = new Map<StrictPlace, EpochWish>();
      const turnEnded = new Promise<void>((resolve) => this.node.world.timers.endOfTurn(resolve));
      this.#next = { wishes, ended: turnEnded.then(() => this.#beginAll(wishes)) };
    }
    this.#next.wishes.set(place, wish);
    this.#beginning.set(place, this.#next.ended);
    return this.#next.ended;
  }

  async #beginAll(wishes: ByPlace<EpochWish>): Promise<void> {
    const { node } = this;
    this.#next = undefined;
    // A promise that leads to nothing only shuts a voter out of the epoch that others have.
    const hopeful = new Map([...wishes].filter(([place]) => hasPrimaries(node, place, node.calls.reaches)));
    const epochs = await beginEpoch(node, this.founding, hopeful);
    const floor = node.hybridClock.next();
    for (const place of wishes.keys()) {
      const epoch = epochs.get(place);
      this.#beginning.delete(place);
      if (epoch === undefined) {
        this.#failing.set(place, this.#failing.get(place) ?? node.world.clock.monotonicUs());
        continue;
      }
      this.begun++;
      this.#failing.delete(place);
      this.#own.set(place, { ...epoch, floor });
      for (const vote of epoch.open.values()) void this.#endVote(vote);
    }
  }

  async #fates({ id, epochs }: Omit<Vote, 'rows'>): Promise<ByPlace<PlaceFate>> {
    const led = [...epochs].filter(([place]) => leadOfPlace(this.node, place) === this.node.self);
    for (const [place, epoch] of led) if ((this.#own.get(place)?.terms.epoch ?? 0) <= epoch) this.#own.delete(place);
    await this.begin(led.map(([place]) => place));
    const isOld = this.node.hybridClock.last - counterIn(id) > COMMITTED_KEPT_US / 2;
    const fates = new Map<StrictPlace, PlaceFate>();
    for (const [place, epoch] of led) {
      const own = this.#own.get(place);
      if (own === undefined || own.terms.epoch <= epoch) continue;
      const ended = own.committed.includes(id) ? FATE.committed : isOld ? FATE.forgotten : FATE.absent;
      fates.set(place, { fate: own.open.has(id) ? FATE.open : ended, terms: own.terms });
    }
    return fates;
  }

  /** Ends a vote in place of its own node, however long that takes. */
  async #endVote(vote: Vote): Promise<void> {
    const { node } = this;
    const { id, rows } = vote;
    if (this.#ending.has(id)) return;
    this.#ending.add(id);
    while ([...vote.epochs.keys()].some((place) => this.#own.get(place)?.open.has(id))) {
      const { fate, fates } = await askFate(node, vote);
      const terms = new Map(Array.from(fates, ([place, told]) => [place, told.terms]));
      const isOver =
        fate === FATE.open ? await applyRows(node, terms, { vote: id, transaction: 0, rows }) : fate !== undefined;
      if (isOver) this.#close(vote, fate === FATE.open || fate === FATE.committed);
      else if (!(await node.pause.sleep(LOOK_MS))) break;
    }
    this.#ending.delete(id);
  }

  #close({ id, epochs }: Vote, isCommitted: boolean): void {
    const byNode = new Map<NodeId, StrictPlace[]>();
    for (const place of epochs.keys()) {
      const own = this.#own.get(place);
      if (own === undefined || !own.open.delete(id)) continue;
      if (isCommitted) own.committed.push(id);
      for (const voter of own.installed.keys()) addTo(byNode, voter, place);
    }
    const { calls, counters, questions } = this.node;
    counters.transactions_resolved++;
    for (const [voter, places] of byNode) void calls.ask(voter, questions.close, { id, isCommitted, places });
  }
}
