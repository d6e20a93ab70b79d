/**
 * A transaction, at the node of its client. It takes its keys at their leads (for each key the first reachable primary),
 * which read them. The commands then run on a `View` of them, and what they have written goes back to the leads.
 *
 * ```
 *   add ─────> lead of x, lead of y           gives its keys if nobody has or wants them. If one does not, all are let go, and then:
 *   take ────> lead of x, then lead of y      in one order for all transactions, so that no two wait for each other
 *   the commands run on the view
 *   more ────> lead of z                      if it turns out that a command needs more keys
 *   commit ──> lead of x, lead of y           each writes its keys to W replicas, and lets them go
 *   let go ──> both                           only where there were several
 * ```
 *
 * If several leads and this node are all replicas of all the keys, the end is shorter: see `commit-at-all.ts`.
 *
 * The objects are final before the first lead gets them (see `view.ts`), and each lead gets those of all. So whoever
 * finds a half-done transaction can end it: this node, if a lead has gone, or a lead, if this node has gone.
 */
import type { CallFault } from '../../background/peer-calls.js';
import type { Failure } from '../../failure.js';
import type { Target } from '../../placement/target.js';
import { beforeWriting, isNothingDone, mayHaveWritten, ofPart } from '../../quorum/outcome.js';
import type { NodeId } from '../../ring/ring.js';
import { highestCounter } from '../../version/encoded.js';
import { readable } from '../../wire/byte-fields.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { changedRows } from '../collections/element-rows.js';
import { areElsewhere, fetchAnswers } from '../collections/long-answers.js';
import { leadOf } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import { askAnyway } from '../leading/relay.js';
import type { StrictTransaction } from '../strict-keys.js';
import { assumedKey } from './assumed-key.js';
import { commitAtAll, type Led, ownFirst, sharedReplicas } from './commit-at-all.js';
import { keepLettingGo, letGoAt } from './let-go.js';
import {
  COMMIT_BYTES_MAX,
  COMMIT_LATE_MS,
  COMMIT_MS_MAX,
  HELD_MS,
  HOLD_AGAIN_MS,
  TAKE_FREE_MS_MAX,
  TAKE_MS_MAX,
  WORK_MS_MAX,
} from './limits.js';
import { decodeTaken, encodeQuestion, failureIn, type TransactionQuestion } from './message.js';
import { tidyKey } from './one-value.js';
import { byLead, heldOf, type Part } from './parts.js';
import { refusalOf } from './refusals.js';
import { type ChangedKey, GIVEN_AWAY, LEAD_GONE, type Taken, type WantedKey } from './taken.js';
import { type Lend, ViewedKeys } from './viewed-keys.js';
import { writeAll } from './write-all.js';
import { writeOpened } from './write-key.js';
import { completeNew, newCollectionIn, writeAhead } from './write-new.js';

const BUSY: Failure = { code: 'Overloaded', reason: 'other transactions have had its keys for too long' };
const TOO_SLOW: Failure = { code: 'Overloaded', reason: 'the transaction took too long' };
const MALFORMED: Failure = { code: 'Overloaded', reason: 'a node answered a transaction badly' };

export class Transaction {
  readonly #node: Coordination;
  readonly #id: number;
  /** In the order in which they are taken. Those of keys that were added come last. */
  readonly #parts: Part[];
  readonly #beganUs: number;
  /** When it was asked last whether the leads keep its keys, and when it was for the last time that all did. */
  #askedUs: number;
  #heldUs: number;
  readonly #keys = new ViewedKeys(
    () => this.#goesOn(),
    (address) => assumedKey(this.#node, address, this.#actors),
  );
  /** The leads that have given keys. */
  readonly #taken = new Set<Target>();
  /** The actors under which they mint for missing keys. */
  readonly #actors = new Map<NodeId, Buffer>();
  #writes = false;
  /** Undefined: its keys are not strict. */
  readonly #strict: StrictTransaction | undefined;

  private constructor(node: Coordination, parts: Part[]) {
    this.#node = node;
    this.#parts = parts;
    // No other transaction of this node has it, not even in another life.
    this.#id = node.hybridClock.next();
    this.#strict = parts[0]?.wanted[0].isStrict === true ? node.strict.begin(this.#id) : undefined;
    this.#beganUs = node.world.clock.monotonicUs();
    this.#askedUs = this.#beganUs;
    this.#heldUs = this.#beganUs;
  }

  /** Prepares a transaction on these keys, each named once. Fails if a key has no reachable leader. */
  static on(node: Coordination, wanted: readonly WantedKey[]): Transaction | Failure {
    const parts = byLead(node, wanted);
    if ('code' in parts) return parts;
    return new Transaction(
      node,
      parts.sort((a, b) => (a.lead.id < b.lead.id ? -1 : 1)),
    );
  }

  /** Whether it may have written something. */
  get hasWritten(): boolean {
    return this.#writes;
  }

  /** For how long its leads may have heard nothing of it. */
  get #silentMs(): number {
    return (this.#node.world.clock.monotonicUs() - this.#heldUs) / 1000;
  }

  /** It works. Leads that hear so keep its keys for it. */
  #goesOn(): void {
    const nowUs = this.#node.world.clock.monotonicUs();
    if (nowUs - this.#askedUs < HOLD_AGAIN_MS * 1000 || nowUs - this.#beganUs > WORK_MS_MAX * 1000) return;
    void this.#areHeldNow();
  }

  /** Takes the keys at once, if nobody else has or wants any. Undefined: it has taken none. Never rejects. */
  async takeFree(): Promise<ViewedKeys | undefined> {
    const areTaken = await new Promise<boolean>((resolve) => {
      const limit = this.#node.world.timers.after(TAKE_FREE_MS_MAX, () => resolve(false));
      // As nobody waits, the order of the leads does not matter.
      void Promise.all(this.#parts.map((part) => this.#addAt(part, 'add'))).then((given) => {
        limit.stop();
        resolve(given.every(Boolean));
      });
    });
    if (areTaken) return this.#keys;
    this.letGo();
    return undefined;
  }

  /** Whether several nodes lead its keys. */
  get hasLeads(): boolean {
    return this.#parts.length > 1;
  }

  /** Takes the keys, when those who came before have given them back. Never rejects. */
  async take(): Promise<ViewedKeys | Failure> {
    for (const part of this.#parts) {
      const given = await this.#takeAt(part, 'take');
      const failure = given === undefined ? LEAD_GONE : 'code' in given ? given : await this.#view(part, given);
      if (failure === undefined) continue;
      this.letGo();
      return failure;
    }
    return this.#keys;
  }

  /** Takes more keys, if nobody else has or wants them. Returns whether it has all of them. Never rejects. */
  async add(wanted: readonly WantedKey[]): Promise<boolean> {
    const { strict } = this.#node;
    const isOfKind = ({ address }: WantedKey): boolean =>
      this.#strict === undefined ? !strict.covers(address) : strict.covers(address) && !strict.hindrance(address);
    const parts = wanted.every(isOfKind) ? byLead(this.#node, wanted) : undefined;
    if (parts === undefined || 'code' in parts) return false;
    const given = await Promise.all(
      parts.map((part) => {
        const known = this.#parts.find(({ lead }) => lead.id === part.lead.id);
        if (known === undefined) this.#parts.push(part);
        else known.wanted.push(...part.wanted);
        return this.#addAt(part, known === undefined ? 'add' : 'more');
      }),
    );
    return given.every(Boolean);
  }

  async #addAt(part: Part, kind: 'add' | 'more'): Promise<boolean> {
    const taken = await this.#takeAt(part, kind);
    return taken !== undefined && !('code' in taken) && (await this.#view(part, taken)) === undefined;
  }

  /** Returns why the keys that a lead has given can't be used. */
  #view(part: Part, taken: Taken): Promise<Failure | undefined> {
    this.#taken.add(part.lead);
    for (const key of taken.keys) this.#node.transactions.wasGiven(key);
    const absent = taken.keys.find(({ object }) => object === null);
    if (absent !== undefined) this.#actors.set(part.lead.id, absent.actor);
    if (this.#strict?.took(part.lead, taken.terms) === false) return Promise.resolve(LEAD_GONE);
    const adding = this.#keys.add(taken, (...asked) => this.#lend(part, ...asked));
    return this.#strict === undefined ? adding : adding.then((failure) => failure ?? this.#tidy(taken));
  }

  #tidy({ keys }: Taken): Failure | undefined {
    for (const { address } of keys) {
      const viewed = this.#keys.get(address);
      const failure = viewed === undefined || viewed.isAssumed ? undefined : tidyKey(this.#node, this.#keys, viewed);
      if (failure !== undefined) return failure;
    }
    return undefined;
  }

  #lend({ lead }: Part, ...[taken, mint, isNeeded]: Parameters<Lend>): ReturnType<Lend> {
    const { address, object, actor, summary, atLead } = taken;
    if (summary === undefined || object === null) return undefined;
    const { turns, world } = this.#node;
    // To open a million elements takes long.
    const working = world.timers.every(HOLD_AGAIN_MS, () => this.#goesOn());
    return turns
      .lend(address, { object, summary, atLead }, lead.peer, { actor, mint }, isNeeded)
      .finally(() => working.stop());
  }

  /** Writes what has changed, and gives the keys back. Never rejects. */
  async commit(): Promise<Failure | undefined> {
    const writing = (await this.#writeAhead()) ?? (await this.#changed());
    if (this.#strict !== undefined) return this.#commitStrict(this.#strict, writing);
    if ('code' in writing || writing.length === 0) {
      // What it has read may be old by now.
      const refused = 'code' in writing ? writing : (await this.#areKeysHeld()) ? undefined : LEAD_GONE;
      this.letGo();
      return refused;
    }
    const changed = writing.flatMap(({ own }) => own);
    const isLong = changed.reduce((bytes, { object }) => bytes + object.length, 0) > COMMIT_BYTES_MAX;
    const isLed = await this.#areKeysHeld();
    const leads = this.#parts.map(({ lead }) => lead);
    const shared = writing.length < 2 || isLong ? undefined : sharedReplicas(this.#node, changed, leads);
    const lost = this.#silentMs > COMMIT_MS_MAX ? TOO_SLOW : LEAD_GONE;
    const refused = isLed && lost !== TOO_SLOW ? refusalOf(this.#node, changed, shared !== undefined) : lost;
    if (refused !== undefined) {
      this.letGo();
      return refused;
    }
    this.#writes = true;
    this.#keys.end();
    // What is written from now on has a higher counter.
    for (const { object } of changed) this.#node.hybridClock.observe(highestCounter(object));
    return this.#node.takenKeys.commits(
      shared === undefined
        ? this.#commitAtLeads(writing, changed, isLong)
        : commitAtAll(this.#node, this.#id, shared, writing, changed),
    );
  }

  async #commitStrict(strict: StrictTransaction, writing: readonly Led[] | Failure): Promise<Failure | undefined> {
    const changed = 'code' in writing ? [] : writing.flatMap(({ own }) => own);
    const refused = 'code' in writing ? writing : refusalOf(this.#node, changed, true);
    if (refused !== undefined) {
      this.letGo();
      return refused.code === 'Unavailable' ? LEAD_GONE : refused;
    }
    this.#keys.end();
    this.#node.hybridClock.observe(this.#keys.mint());
    const failure = await strict.commit(
      this.#parts.map(({ lead }) => lead),
      changed,
    );
    this.#writes = failure === undefined || mayHaveWritten(failure);
    return failure;
  }

  /** `isLong`: this node writes to the replicas itself. */
  async #commitAtLeads(
    writing: readonly Led[],
    changed: readonly ChangedKey[],
    isLong: boolean,
  ): Promise<Failure | undefined> {
    const commit = (led: Led): Promise<Failure | undefined> =>
      isLong ? this.#write(led.own) : this.#commitAt(led, writing);
    const failures = await Promise.all(writing.filter(({ lead }) => lead.peer !== undefined).map(commit));
    // This node last: if it dies on the way, another lead knows what the transaction has written.
    for (const led of writing) if (led.lead.peer === undefined) failures.push(await commit(led));
    if (isLong || this.#parts.length > 1) this.letGo(writing);
    const failure = failures.find((one) => one !== undefined);
    // Another lead may have written its part, and then all of it has to be written.
    if (failure !== undefined && writing.length > 1) return ofPart(failure);
    if (failure === undefined || isLong || this.#parts.length > 1) return failure;
    if ('reason' in failure && failure.reason === GIVEN_AWAY.reason) {
      this.#writes = false;
      return LEAD_GONE;
    }
    const lacksRoom = failure.code === 'StoreFailed' && isNothingDone(failure);
    return lacksRoom ? this.#writeWithoutLead(writing, changed) : failure;
  }

  /** The only lead has no room for what has changed, and keeps the keys until others have it. */
  async #writeWithoutLead(writing: readonly Led[], changed: readonly ChangedKey[]): Promise<Failure | undefined> {
    const shared = sharedReplicas(this.#node, changed, [this.#parts[0].lead]);
    if (shared !== undefined) return commitAtAll(this.#node, this.#id, shared, writing, changed);
    const failure = await new Promise<Failure | undefined>((resolve) =>
      writeAll(this.#node, changed, 'whole', resolve),
    );
    this.letGo(writing);
    return failure;
  }

  /**
   * Whether the leads still keep all keys for this transaction. A lead that could not reach this node for a moment has given
   * them to others, and what is written now would take the place of what those have written.
   */
  async #areKeysHeld(): Promise<boolean> {
    while (this.#silentMs > HELD_MS && this.#silentMs <= COMMIT_MS_MAX) {
      if (!(await this.#areHeldNow())) return false;
    }
    return this.#silentMs <= COMMIT_MS_MAX && this.#parts.every((part) => this.#leads(part));
  }

  /** Whether its keys are still given out there. Once the lead before it is back, that one gives them to others. */
  #leads({ lead, wanted }: Part): boolean {
    return wanted.every(({ address }) => leadOf(this.#node, address)?.id === lead.id);
  }

  async #areHeldNow(): Promise<boolean> {
    const { takenKeys, world } = this.#node;
    const askedUs = world.clock.monotonicUs();
    this.#askedUs = askedUs;
    const answers = await Promise.all(
      Array.from(this.#taken, async ({ id, peer }) => {
        if (peer === undefined) return takenKeys.holds(id, this.#id);
        const answer = await this.#ask(peer, { kind: 'hold', id: this.#id });
        return typeof answer !== 'string' && answer.length > 0;
      }),
    );
    if (!answers.every(Boolean)) return false;
    this.#heldUs = Math.max(this.#heldUs, askedUs);
    return true;
  }

  /** Writes what nobody sees before the commit. */
  async #writeAhead(): Promise<Failure | undefined> {
    const all = this.#parts.flatMap(({ lead, wanted }) =>
      wanted.map(({ address, reads }) => ({ lead, address, reads })),
    );
    for (const { lead, address, reads } of all) {
      const viewed = this.#keys.get(address);
      const strictRows = viewed && this.#strict?.rowsAhead(address);
      // No lead gives the elements of a strict collection their rows afterwards.
      const unwritten =
        strictRows && viewed.object === viewed.taken.object && writeOpened(this.#node, this.#keys, viewed);
      if (unwritten) return unwritten;
      // Who only overwrites a key does not know whether other replicas hold something there.
      const made = reads && viewed !== undefined ? newCollectionIn(this.#node, viewed, lead, strictRows) : undefined;
      const completing = viewed === undefined ? undefined : completeNew(this.#node, this.#keys, viewed);
      if (completing !== undefined) await completing;
      if (viewed === undefined || made === undefined) continue;
      const failure = (await this.#areKeysHeld()) ? await writeAhead(this.#node, this.#keys, viewed, made) : LEAD_GONE;
      if (failure !== undefined) return failure;
    }
    return undefined;
  }

  /** All that has to be written, so that the keys are what the transaction has made of them, by lead. */
  async #changed(): Promise<readonly Led[] | Failure> {
    const writing: Led[] = [];
    for (const { lead, wanted } of this.#parts) {
      const own: ChangedKey[] = [];
      for (const { address } of wanted) {
        const viewed = this.#keys.get(address);
        // The lead has not given it.
        if (viewed === undefined) continue;
        const failure =
          writeOpened(this.#node, this.#keys, viewed) ?? (this.#strict && tidyKey(this.#node, this.#keys, viewed));
        if (failure !== undefined) return failure;
        const { taken, object, lent } = viewed;
        const isSame = object === null || object === taken.object;
        const rows = lent === undefined ? [] : await lent.rows(!isSame);
        if ('code' in rows) return rows;
        for (const row of rows) own.push(row);
        if (isSame) continue;
        const each = lent === undefined ? changedRows(address, taken.object, object) : undefined;
        if (each === undefined) own.push({ address, object });
        else for (const row of each) own.push(row);
      }
      if (own.length > 0) writing.push({ lead, own });
    }
    return writing;
  }

  /** Gives the keys back. `written`: by lead, what was written of them. */
  letGo(written: readonly Led[] = []): void {
    this.#keys.end();
    const writing = written.map(({ lead }) => lead);
    for (const { lead } of this.#parts) void letGoAt(this.#node, lead, this.#id, writing.includes(lead));
  }

  /** Undefined: the node does not take itself for the lead, or, unless it is to wait for them (`take`), has not given the keys. */
  async #takeAt({ lead, wanted }: Part, kind: 'take' | 'add' | 'more'): Promise<Taken | Failure | undefined> {
    const { hybridClock, leads, takenKeys } = this.#node;
    const { peer } = lead;
    if (peer === undefined) {
      return new Promise((resolve) => {
        const limit = this.#node.world.timers.after(TAKE_MS_MAX, () => resolve(BUSY));
        takenKeys[kind](lead.id, this.#id, wanted, (failure, taken) => {
          limit.stop();
          resolve(failure ?? taken);
        });
      });
    }
    const question: TransactionQuestion = {
      kind,
      id: this.#id,
      asked: hybridClock.next(),
      ...heldOf(this.#node, peer, wanted),
    };
    const isSent = peer.reachable() || leads.via(peer.id) !== undefined;
    let answer: Buffer | CallFault;
    do answer = await this.#ask(peer, question);
    while (answer === 'timeout' && kind === 'take' && this.#silentMs < TAKE_MS_MAX);
    if (typeof answer === 'string' && isSent && kind !== 'more') void keepLettingGo(this.#node, peer, this.#id);
    if (answer === 'timeout') return BUSY;
    if (typeof answer === 'string' || answer.length === 0) return undefined;
    const { longAnswers } = this.#node.turns;
    const bytes = areElsewhere(answer) ? await fetchAnswers(answer, longAnswers, () => peer) : answer;
    if (bytes === undefined) return undefined;
    const taken = readable(() => failureIn(bytes) ?? decodeTaken(bytes, wanted)) ?? MALFORMED;
    if (!('code' in taken)) hybridClock.observe(taken.counter);
    return 'reason' in taken && taken.reason === LEAD_GONE.reason ? undefined : taken;
  }

  async #commitAt({ lead, own }: Led, writing: readonly Led[]): Promise<Failure | undefined> {
    const { takenKeys } = this.#node;
    const all = ownFirst(own, writing);
    const { peer } = lead;
    if (peer === undefined) {
      return new Promise((resolve) => {
        takenKeys.commit(lead.id, this.#id, all, own.length, resolve);
      });
    }
    const question = { kind: 'commit', id: this.#id, own: own.length, changed: all, durability: undefined } as const;
    const answer = await this.#soon(this.#ask(peer, question));
    if (typeof answer === 'string') {
      // It may have written them, or a part of them. Once more gives the same.
      const failure = await this.#write(own);
      // If it has not heard of them, it still has the keys.
      if (this.#parts.length === 1) void letGoAt(this.#node, lead, this.#id, true);
      return failure;
    }
    const failure = readable(() => failureIn(answer));
    return failure && beforeWriting(failure);
  }

  /** A lead that stands still is not waited for: whoever leads its keys next has to find there what was committed. */
  #soon(asked: Promise<Buffer | CallFault>): Promise<Buffer | CallFault | 'late'> {
    return new Promise((resolve) => {
      const limit = this.#node.world.timers.after(COMMIT_LATE_MS, () => resolve('late'));
      void asked.then((answer) => {
        limit.stop();
        resolve(answer);
      });
    });
  }

  /** Writes objects from here, without their lead. */
  #write(changed: readonly ChangedKey[]): Promise<Failure | undefined> {
    return new Promise((resolve) => {
      writeAll(this.#node, changed, 'part', resolve);
    });
  }

  #ask(peer: Peer, question: TransactionQuestion): Promise<Buffer | CallFault> {
    return askAnyway(
      this.#node.leads,
      peer,
      QUERY_KIND.transaction,
      encodeQuestion(question, this.#node.routes.partitionCount),
    );
  }
}
