/** This node as a voter: what it has promised, the terms of its places, and the votes that are open. It answers nothing before that is synced. */

import { decode, encode } from '../bytes/codecs.js';
import type { Address } from '../ring/address.js';
import { isLiveRecord } from '../storage/cache/record.js';
import { highestCounter } from '../versioning/encoded.js';
import type { StrictRows } from './disk.js';
import { COMMITTED_KEPT_US } from './limits.js';
import {
  type ByPlace,
  FATE,
  type PlaceFate,
  type PlaceRecord,
  type PlaceStates,
  VERDICT,
  type Voted,
} from './questions.js';
import type { StrictNode } from './strict-node.js';
import { counterIn, type StrictPlace, type Terms, type Vote, type VoteId } from './terms.js';

export interface OpenVote {
  readonly vote: Vote;
  /** Monotonic. */
  readonly sinceUs: number;
  /** Whether the own replica has its rows. */
  isApplied: boolean;
}

const NO_RECORD: PlaceRecord = { promised: 0, terms: undefined, open: [], committed: [] };
const PLACE = 'place ';
const VOTE = 'vote ';

export class Voting {
  readonly #node: StrictNode;
  readonly #records = new Map<StrictPlace, PlaceRecord>();
  /** The epochs that are installed and synced, and not over. */
  readonly #epochs = new Map<StrictPlace, number>();
  readonly #votes = new Map<VoteId, OpenVote>();
  /** How many votes have rows of a key that the own replica lacks, by the name of its address. */
  readonly #unapplied = new Map<string, number>();

  /** Throws `MalformedFields`. */
  constructor(node: StrictNode, rows: StrictRows) {
    const { calls, folders, questions } = node;
    this.#node = node;
    for (const [name, bytes] of rows) {
      if (name.startsWith(VOTE)) this.#open(decode(questions.kept.vote, bytes));
      if (!name.startsWith(PLACE)) continue;
      const place = Number(name.slice(PLACE.length)) as StrictPlace;
      this.#records.set(place, decode(questions.kept.record, bytes));
      this.#inForce(place);
    }
    // Its votes may have ended long ago.
    folders.onOlder = () => {
      for (const id of [...this.#votes.keys()]) this.forget(id);
      for (const place of this.#records.keys()) this.#note(place, NO_RECORD);
    };
    calls.on(questions.promise, ({ epoch, places }) => this.promise(epoch, places));
    calls.on(questions.install, (states) => this.install(states));
    calls.on(questions.vote, ({ databases, vote }) => this.vote(databases, vote));
    calls.on(questions.close, ({ id, isCommitted, places }) => this.close(id, isCommitted, places));
  }

  termsOf(place: StrictPlace): Terms | undefined {
    return this.#records.get(place)?.terms;
  }

  /** The epoch in which this node takes votes of a place; 0: none. */
  epochOf(place: StrictPlace): number {
    return this.#epochs.get(place) ?? 0;
  }

  /** Whether a write of the key may be decided that the own replica lacks. */
  mayLack({ name }: Address): boolean {
    return this.#unapplied.has(name);
  }

  votes(): Iterable<OpenVote> {
    return this.#votes.values();
  }

  get(id: VoteId): OpenVote | undefined {
    return this.#votes.get(id);
  }

  /** Whether a vote counts for a place: it was made in the epoch that is installed, or came with that. */
  counts(place: StrictPlace, { id, epochs }: Vote): boolean {
    const { terms, open } = this.#recordOf(place);
    return terms !== undefined && (epochs.get(place) === terms.epoch || open.includes(id));
  }

  async promise(epoch: number, asked: readonly StrictPlace[]): Promise<PlaceStates | undefined> {
    const promised = asked.filter((place) => epoch > this.#recordOf(place).promised);
    const all = Array.from(this.#votes.values(), ({ vote }) => vote);
    const places = new Map(
      promised.map((place) => {
        this.#note(place, { promised: epoch });
        const open = all.flatMap((vote) => (this.counts(place, vote) ? vote.id : []));
        return [place, { ...this.#recordOf(place), open }];
      }),
    );
    const votes = all.filter((vote) => promised.some((place) => this.counts(place, vote)));
    return (await this.#node.disk.sync()) ? { places, votes } : undefined;
  }

  /** The votes that come with the terms take the place of all others. */
  async install({ places, votes }: PlaceStates): Promise<StrictPlace[] | undefined> {
    const taken: StrictPlace[] = [];
    for (const [place, state] of places) {
      const { promised, terms } = this.#recordOf(place);
      if (state.terms === undefined || state.terms.epoch < promised) continue;
      if (state.terms.epoch !== terms?.epoch) this.#note(place, { ...state, promised: state.terms.epoch });
      taken.push(place);
    }
    for (const vote of votes) this.#keep(vote);
    for (const { vote } of [...this.#votes.values()]) this.#tidy(vote);
    if (!(await this.#node.disk.sync())) return undefined;
    for (const place of taken) this.#inForce(place);
    return taken;
  }

  vote(databases: number, vote: Vote): Voted | Promise<Voted | undefined> {
    const { disk, replica } = this.#node;
    const refusal = { taken: [], isOver: false };
    if (databases !== this.#node.databases.storedStamp) return { ...refusal, verdict: VERDICT.otherDatabases };
    if (replica.isDiskShort && vote.rows.some(({ object }) => isLiveRecord(object))) {
      return { ...refusal, verdict: VERDICT.noRoom };
    }
    const taken: StrictPlace[] = [];
    let isOver = false;
    for (const [place, epoch] of vote.epochs) {
      if (this.takes(place, epoch)) taken.push(place);
      else isOver ||= this.#recordOf(place).promised > epoch;
    }
    const voted = { verdict: VERDICT.heard, taken, isOver };
    if (taken.length === 0 || vote.rows.length === 0) return voted;
    this.#keep(vote);
    return disk.sync().then((isSynced) => (isSynced ? voted : undefined));
  }

  /** Whether this node takes a vote of this epoch. */
  takes(place: StrictPlace, epoch: number): boolean {
    return epoch === this.epochOf(place);
  }

  /** A lead has ended a vote. */
  close(id: VoteId, isCommitted: boolean, places: readonly StrictPlace[]): null {
    for (const place of places) {
      const { open, committed } = this.#recordOf(place);
      const marks = isCommitted && !committed.includes(id) ? [...committed, id] : committed;
      this.#note(place, { open: open.filter((each) => each !== id), committed: marks });
    }
    const vote = this.#votes.get(id)?.vote;
    if (vote !== undefined) this.#tidy(vote);
    void this.#node.disk.syncLater();
    return null;
  }

  /** The leads of all places for which a vote counts say that it has ended. This node has missed that. */
  missedEnd(id: VoteId, fates: ByPlace<PlaceFate>): void {
    for (const [place, { fate, terms }] of fates) {
      this.#note(place, { promised: Math.max(terms.epoch, this.#recordOf(place).promised) });
      this.close(id, fate === FATE.committed, [place]);
    }
    this.forget(id);
  }

  /** The own replica has the rows of this vote. */
  applied(id: VoteId): void {
    const open = this.#votes.get(id);
    if (open === undefined || open.isApplied) return;
    open.isApplied = true;
    this.#count(open.vote, -1);
  }

  /** A vote that the disk brings back after a crash does no harm, so nobody waits for this. */
  forget(id: VoteId): void {
    this.applied(id);
    if (this.#votes.delete(id)) this.#node.disk.put(VOTE + id, undefined);
  }

  #recordOf(place: StrictPlace): PlaceRecord {
    return this.#records.get(place) ?? NO_RECORD;
  }

  #note(place: StrictPlace, change: Partial<PlaceRecord>): void {
    const { disk, hybridClock, questions } = this.#node;
    const changed = { ...this.#recordOf(place), ...change };
    const committed = changed.committed.filter((id) => hybridClock.last - counterIn(id) < COMMITTED_KEPT_US);
    const record = { ...changed, committed };
    this.#records.set(place, record);
    if (record.promised !== this.epochOf(place)) this.#epochs.delete(place);
    disk.put(PLACE + place, encode(questions.kept.record, record));
  }

  #inForce(place: StrictPlace): void {
    const { promised, terms } = this.#recordOf(place);
    this.#node.hybridClock.observe(promised);
    if (promised === terms?.epoch) this.#epochs.set(place, promised);
  }

  #keep(vote: Vote): void {
    if (this.#votes.has(vote.id)) return;
    this.#open(vote);
    this.#node.disk.put(VOTE + vote.id, encode(this.#node.questions.kept.vote, vote));
  }

  #open(vote: Vote): void {
    const { hybridClock, world } = this.#node;
    for (const { object } of vote.rows) hybridClock.observe(highestCounter(object));
    this.#votes.set(vote.id, { vote, sinceUs: world.clock.monotonicUs(), isApplied: false });
    this.#count(vote, 1);
  }

  #tidy(vote: Vote): void {
    if (![...vote.epochs.keys()].some((place) => this.counts(place, vote))) this.forget(vote.id);
  }

  #count({ rows }: Vote, change: 1 | -1): void {
    for (const { address } of rows) {
      const { name } = address.owner;
      const count = (this.#unapplied.get(name) ?? 0) + change;
      if (count === 0) this.#unapplied.delete(name);
      else this.#unapplied.set(name, count);
    }
  }
}
