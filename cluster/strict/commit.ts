/**
 * A transaction on strict keys, at the node of its client.
 *
 * ```
 *   vote  ──> the voters of all its places     a majority of each has synced it: the client has its answer
 *   apply ──> they, and the leads              the replicas merge the rows, and the leads give the keys to the next
 *   end   ──> the voters                       majorities have synced the rows: the vote is forgotten
 * ```
 */

import { addTo } from '../bytes/add-to.js';
import { readable } from '../bytes/byte-fields.js';
import { decode } from '../bytes/codecs.js';
import { LEADER_GONE } from '../executor/locked-key.js';
import type { Slot } from '../executor/slot.js';
import type { StrictTransaction } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import type { RowsToWrite } from '../quorum/row-put.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { TOMBSTONE } from '../updates/held.js';
import { tidiedValue } from '../updates/one-value.js';
import { siblingsIn } from '../versioning/codec.js';
import type { Written } from '../versioning/encoded.js';
import { foldSiblings } from '../versioning/folded.js';
import { joinClocks, type VersionVector } from '../versioning/object.js';
import { applyRows } from './apply-rows.js';
import type { Reply } from './calls.js';
import { askFate } from './fate.js';
import { AGAIN_MS, END_LATER_MS, FATE_MS_MAX, VOTE_BYTES_MAX } from './limits.js';
import { FATE, VERDICT, type Voted } from './questions.js';
import { noMajority, placeOf, type StrictNode } from './strict-node.js';
import { Agreements, idsOf, mayBeMajority, type StrictPlace, type Terms, type Vote, type VoteId } from './terms.js';

const TOO_LONG: Failure = {
  code: 'Refused',
  reason: `a transaction on strict keys may write ${VOTE_BYTES_MAX} bytes`,
};
const NO_ROOM: Failure = {
  code: 'StoreFailed',
  reason: 'ENOSPC: the disks of the voters are nearly full, and take only deletions',
  wroteNothing: true,
};
const NOT_KNOWN: Failure = { code: 'OutcomeUnknown', reason: 'a majority of voters went away during the vote' };

/** What the voters have said. */
interface Count {
  readonly isDecided: boolean;
  /** Whether any of them may have the vote. */
  readonly mayBeKept: boolean;
  readonly verdicts: ReadonlySet<number>;
}

/** Tells voters which votes they may forget, many at once. */
export class EndedVotes {
  readonly #ids = new Map<NodeId, VoteId[]>();

  constructor(private readonly node: StrictNode) {}

  add(id: VoteId, voters: Iterable<NodeId>): void {
    if (this.#ids.size === 0) void this.node.pause.sleep(END_LATER_MS).then(() => this.#tell());
    for (const voter of voters) addTo(this.#ids, voter, id);
  }

  #tell(): void {
    const { calls, questions } = this.node;
    for (const [voter, ids] of this.#ids) void calls.ask(voter, questions.end, ids);
    this.#ids.clear();
  }
}

export class StrictCommit implements StrictTransaction {
  readonly #terms = new Map<StrictPlace, Terms>();
  readonly #leads = new Map<StrictPlace, NodeId>();
  readonly #databases: number;

  /** `id`: that of the transaction. `learned` hears of the terms that leads give. */
  constructor(
    private readonly node: StrictNode,
    private readonly id: number,
    private readonly unlock: (lead: Target, isUnsure: boolean) => void,
    private readonly ended: EndedVotes,
    private readonly learned: (place: StrictPlace, terms: Terms) => void,
  ) {
    this.#databases = node.databases.stamp;
  }

  took({ id }: Target, bytes: Buffer | undefined): boolean {
    const given = bytes && readable(() => decode(this.node.questions.given, bytes));
    if (given?.databases !== this.#databases) return false;
    for (const [place, terms] of given.terms) {
      if ((this.#terms.get(place)?.epoch ?? terms.epoch) !== terms.epoch) return false;
      this.#terms.set(place, terms);
      this.#leads.set(place, id);
      this.learned(place, terms);
    }
    return true;
  }

  tidied(slot: Slot): Written | undefined {
    const { counters, world } = this.node;
    const nowMs = world.clock.nowMs();
    const { object, key } = slot;
    if (object === null || slot.oneRow?.isChanged === true) return undefined;
    // All fields of a many-row hash have expired.
    const isEmptied = object === key.object && key.summary?.count === 0 && slot.manyRows?.isMissing !== false;
    const written = isEmptied ? TOMBSTONE : tidiedValue(object, nowMs);
    if (written === undefined) return undefined;
    const values = object === key.object ? foldSiblings(siblingsIn(object), nowMs).length : 1;
    if (values > 1) {
      counters.strict_siblings_settled++;
      world.log.warn({ key: key.address.key, values }, 'a strict key had siblings: the newest stays');
    }
    return written;
  }

  rowsAhead(owner: Address): RowsToWrite {
    const put: RowsToWrite['put'] = async (made) => {
      const rows = made.flatMap(({ address, made: object }) => (object === undefined ? [] : { address, object }));
      const isSafe = await applyRows(this.node, this.#terms, { vote: '', transaction: 0, rows });
      return isSafe ? undefined : noMajority(placeOf(this.node, owner));
    };
    return { put, seen: () => this.#seen(owner) };
  }

  async commit(leads: readonly Target[], rows: readonly FinalRow[]): Promise<Failure | undefined> {
    const { hybridClock, folders } = this.node;
    const letGo = (isUnsure: boolean): void => {
      for (const lead of leads) this.unlock(lead, isUnsure);
    };
    const refusal = this.#refusal(rows);
    if (refusal !== undefined) {
      letGo(false);
      return refusal;
    }
    const epochs = new Map(Array.from(this.#terms, ([place, { epoch }]) => [place, epoch]));
    const vote = { id: `${hybridClock.next()} ${folders.own.folder}`, epochs, rows };
    const counting = this.#count(vote);
    // It has had all its keys at once. What is left to know is whether their epochs held until then.
    if (rows.length === 0) letGo(false);
    const { isDecided, mayBeKept, verdicts } = await counting;
    if (isDecided) {
      if (rows.length > 0) void this.#finish(vote, leads);
      return undefined;
    }
    if (rows.length > 0) letGo(mayBeKept);
    if (mayBeKept) return this.#fate(vote);
    if (verdicts.has(VERDICT.noRoom)) return NO_ROOM;
    // The leads may not know yet that their epochs are over.
    if (verdicts.has(VERDICT.heard)) await askFate(this.node, vote);
    return LEADER_GONE;
  }

  #refusal(rows: readonly FinalRow[]): Failure | undefined {
    const { calls, databases } = this.node;
    if (bytesOf(rows) > VOTE_BYTES_MAX) return TOO_LONG;
    const areThere = [...this.#terms.values()].every(({ voters }) => mayBeMajority(voters, calls.reaches));
    const areGiven = rows.every(({ address }) => this.#terms.has(placeOf(this.node, address)));
    return areThere && areGiven && this.#databases === databases.stamp ? undefined : LEADER_GONE;
  }

  /** Places that can't do without any voter come first. If one of these is dead, the others never hear of the vote, and their keys stay free. */
  async #count(vote: Vote): Promise<Count> {
    const { calls, questions } = this.node;
    const asked = { databases: this.#databases, vote };
    const [taken, verdicts, sent] = [new Agreements(), new Set<number>(), new Set<NodeId>()];
    let [refusals, isOver] = [0, false];
    const heard = (reply: Reply<Voted> | undefined): void => {
      if (reply === undefined) return;
      for (const place of reply.answer.taken) taken.add(place, reply.from);
      if (reply.answer.taken.length === 0) refusals++;
      verdicts.add(reply.answer.verdict);
      isOver ||= reply.answer.isOver;
    };
    const all = [...this.#terms];
    const frail = all.filter(([, { voters }]) => voters.some(({ length }) => length <= 2));
    for (const places of frail.length > 0 ? [frail, all] : [all]) {
      const voters = votersOf(places).filter((id) => !sent.has(id) && calls.reaches(id));
      for (const id of voters) sent.add(id);
      const isEnough = (): boolean => isOver || taken.areEnough(places);
      await calls.gather(
        questions.vote,
        voters.map((id) => [id, asked]),
        heard,
        isEnough,
      );
      if (!taken.areEnough(places)) break;
    }
    const mayBeKept = vote.rows.length > 0 && refusals < sent.size;
    return { isDecided: taken.areEnough(all), mayBeKept, verdicts };
  }

  /** What fails here is left to the leads: a voter tells them of a vote that stays open. */
  async #finish({ id, rows }: Vote, leads: readonly Target[]): Promise<void> {
    const { node } = this;
    const missed = (who: NodeId): void => {
      for (const lead of leads) if (lead.id === who) this.unlock(lead, true);
    };
    const bytes = bytesOf(rows);
    node.counters.coordinated_puts += rows.length;
    node.writes.begin(bytes);
    const all = { vote: id, transaction: this.id, rows };
    if (await applyRows(node, this.#terms, all, { leads: this.#leads, missed }))
      this.ended.add(id, votersOf([...this.#terms]));
    node.writes.end(bytes);
  }

  /** The leads end the vote. This node only finds out how. */
  async #fate(vote: Vote): Promise<Failure | undefined> {
    const { pause, world } = this.node;
    const untilUs = world.clock.monotonicUs() + FATE_MS_MAX * 1000;
    do {
      const { fate } = await askFate(this.node, vote);
      if (fate === FATE.open || fate === FATE.committed) return undefined;
      if (fate !== undefined) return fate === FATE.absent ? LEADER_GONE : NOT_KNOWN;
    } while (world.clock.monotonicUs() < untilUs && (await pause.sleep(AGAIN_MS)));
    return NOT_KNOWN;
  }

  /** The lead has the latest rows, and a majority has all others. */
  async #seen(owner: Address): Promise<VersionVector | Failure> {
    const place = placeOf(this.node, owner);
    const [terms, lead] = [this.#terms.get(place), this.#leads.get(place)];
    if (terms === undefined || lead === undefined) return LEADER_GONE;
    const answered = new Agreements();
    const isEnough = (): boolean => answered.of(place).has(lead) && answered.areEnough([[place, terms]]);
    let clock: VersionVector = new Map();
    await this.node.calls.gather(
      this.node.questions.seen,
      Array.from(new Set([lead, ...idsOf(terms.voters)]), (id) => [id, owner]),
      (reply) => {
        if (reply === undefined) return;
        answered.add(place, reply.from);
        clock = joinClocks(clock, reply.answer);
      },
      isEnough,
    );
    return isEnough() ? clock : LEADER_GONE;
  }
}

function votersOf(places: readonly (readonly [StrictPlace, Terms])[]): NodeId[] {
  const lists = new Set(places.map(([, { voters }]) => voters));
  return idsOf([...lists].flat());
}

function bytesOf(rows: readonly FinalRow[]): number {
  return rows.reduce((bytes, { address, object }) => bytes + address.key.length + object.length, 0);
}
