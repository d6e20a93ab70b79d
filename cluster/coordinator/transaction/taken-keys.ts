/**
 * The keys of which this node is the lead, and which transactions have taken. A key has a line: changes and transactions
 * take their places in it, and so do plain writes that this node coordinates while a transaction has the key.
 *
 * Whoever has taken keys may go away. Then the other nodes are asked whether the transaction has ended. Who knows it has
 * all that it wrote. If nobody does, it has written nothing, and its keys are free again.
 */
import { ask } from '../../background/peer-calls.js';
import type { Failure } from '../../failure.js';
import type { Timer } from '../../ports/timers.js';
import type { Durability } from '../../replica/replica.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { lifeOf } from '../../version/actor.js';
import { newestKind } from '../../version/encoded.js';
import { COLLECTION } from '../../version/kinds.js';
import { readable } from '../../wire/byte-fields.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND } from '../../wire/queries.js';
import type { Coordination } from '../coordination.js';
import { mergeAll } from './commit-at-all.js';
import { LaterLetGo } from './later-let-go.js';
import { COMMIT_LATE_MS, LOOKS_GONE, TRANSACTION_MS_MAX, TRANSACTIONS_LOOK_MS, WRITTEN_MS_MAX } from './limits.js';
import { decodeChanged, encodeQuestion } from './message.js';
import { type ChangedKey, GIVEN_AWAY, type GivesKeys, type TakeDone, type WantedKey } from './taken.js';
import { Taking } from './taking.js';
import { missedHere, writeAll } from './write-all.js';

/** Of whom this node hears whether it is still there. */
interface Others {
  get(id: NodeId): Peer | undefined;
  values(): Iterable<Peer>;
}

export class TakenKeys implements GivesKeys {
  readonly #nodeOf: () => Coordination;
  readonly #others: Others;
  readonly #self: NodeId;
  readonly #takings = new Map<string, Taking>();
  /** What transactions of other leads' keys have written, until all of these have it. */
  readonly #ended = new Map<string, Ended>();
  readonly #commits = new Set<Promise<unknown>>();
  readonly #names = new Set<string>();
  readonly #laterLetGo = new LaterLetGo();
  #look: Timer | undefined;
  hasStopped = false;

  /** `nodeOf` gives that of which this is a part. */
  constructor(nodeOf: () => Coordination, others: Others, self: NodeId) {
    this.#nodeOf = nodeOf;
    this.#others = others;
    this.#self = self;
  }

  get #node(): Coordination {
    return this.#nodeOf();
  }

  get areSome(): boolean {
    return this.#names.size > 0;
  }

  isTaken({ name }: Address): boolean {
    return this.#names.has(name);
  }

  waits(address: Address, again: () => void): boolean {
    const { name } = address;
    if (!this.#names.has(name)) return false;
    const { keyLines } = this.#node;
    keyLines.enter(name, {
      begin: () => {
        again();
        keyLines.leave(name);
      },
    });
    return true;
  }

  take(owner: NodeId, id: number, wanted: readonly WantedKey[], done: TakeDone): void {
    const name = nameOf(owner, id);
    const known = this.#takings.get(name);
    if (known !== undefined) {
      known.answer(done);
      return;
    }
    this.#begin(owner, id, wanted, done).goOn();
  }

  add(owner: NodeId, id: number, wanted: readonly WantedKey[], done: TakeDone): void {
    if (this.#areFree(wanted)) this.#begin(owner, id, wanted, done).goOn();
    else done(undefined, undefined);
  }

  more(owner: NodeId, id: number, wanted: readonly WantedKey[], done: TakeDone): void {
    const taking = this.#takings.get(nameOf(owner, id));
    if (taking?.isWaiting === false && this.#areFree(wanted)) taking.add(wanted, done);
    else done(undefined, undefined);
  }

  #areFree(wanted: readonly WantedKey[]): boolean {
    return wanted.every(({ address }) => this.#node.keyLines.isFree(address.name));
  }

  #begin(owner: NodeId, id: number, wanted: readonly WantedKey[], done: TakeDone): Taking {
    const { ahead } = this.#node.replica;
    for (const { address } of wanted) ahead.expectRow(address);
    ahead.fetch();
    const taking = new Taking(this.#node, this.#names, owner, this.#lifeOf(owner), id, wanted, done);
    this.#takings.set(nameOf(owner, id), taking);
    this.#watch();
    return taking;
  }

  commit(
    owner: NodeId,
    id: number,
    changed: readonly ChangedKey[],
    own: number,
    done: (failure: Failure | undefined) => void,
    durability?: Durability,
  ): void {
    this.#node.leads.look();
    const name = nameOf(owner, id);
    const taking = this.#takings.get(name);
    if (changed.length === 0) {
      this.#ended.delete(name);
      void this.#giveUp(name, taking).then(() => {
        this.#growAll(taking?.addresses() ?? []);
        done(undefined);
      });
      return;
    }
    if (own < changed.length) {
      const atUs = this.#node.world.clock.monotonicUs();
      this.#ended.set(name, { owner, life: this.#lifeOf(owner), changed, atUs });
      this.#watch();
    } else if (taking === undefined) {
      this.letGo(owner, id);
      done(GIVEN_AWAY);
      return;
    }
    // Once this node's own replica has the objects, every further read here includes them.
    let hasRoom = true;
    const answer = (failure: Failure | undefined): void => {
      hasRoom = failure?.code !== 'StoreFailed';
      done(failure);
    };
    const end = (isWritten: boolean): void => {
      // The node of the client has others write it, and then gives the keys back.
      if (!isWritten && !hasRoom) return;
      const written = isWritten ? changed.slice(0, own) : [];
      this.#endWith(name, taking, written);
      for (const { address, object } of written) this.#node.turns.grow(address, object);
    };
    if (durability !== undefined) mergeAll(this.#node, changed, durability, () => end(true), done);
    else writeAll(this.#node, changed.slice(0, own), own < changed.length ? 'part' : 'led', answer, end);
  }

  /** What was written without this node may be a collection that is too long for one value. */
  #growAll(addresses: readonly Address[]): void {
    const { turns, replica } = this.#node;
    for (const address of addresses) {
      const object = replica.peek(address);
      if (object && newestKind(object) === COLLECTION) turns.grow(address, object);
    }
  }

  async holds(owner: NodeId, id: number): Promise<boolean> {
    await this.#node.leads.whenBack();
    const taking = this.#takings.get(nameOf(owner, id));
    if (taking !== undefined) {
      taking.looksGone = 0;
      taking.atUs = this.#node.world.clock.monotonicUs();
    }
    return taking !== undefined;
  }

  letGo(owner: NodeId, id: number): void {
    const name = nameOf(owner, id);
    const taking = this.#takings.get(name);
    this.#ended.delete(name);
    if (taking !== undefined) taking.isLetGo = true;
    this.#end(name, taking);
  }

  letGoAll(isMeant: (key: string) => boolean = () => true): void {
    for (const [name, taking] of [...this.#takings]) {
      if (!taking.wants(isMeant)) continue;
      this.#takings.delete(name);
      taking.givesNone();
      void taking.renounce([]).then(() => taking.end());
    }
  }

  commits<T>(writing: Promise<T>): Promise<T> {
    this.#commits.add(writing);
    void writing.then(() => this.#commits.delete(writing));
    return writing;
  }

  whenWritten(): Promise<void> | undefined {
    const all = [...this.#commits, ...Array.from(this.#ended.values(), (ended) => this.#writeAll(ended))];
    if (all.length === 0) return undefined;
    return new Promise((resolve) => {
      const limit = this.#node.world.timers.after(WRITTEN_MS_MAX, resolve);
      void Promise.all(all).then(() => {
        limit.stop();
        resolve();
      });
    });
  }

  /** Once, in place of the transaction's own node. */
  #writeAll(ended: Ended): Promise<unknown> {
    ended.writing ??= new Promise((resolve) => writeAll(this.#node, ended.changed, 'part', resolve));
    return ended.writing;
  }

  letGoLater(peer: Peer, id: number): void {
    this.#laterLetGo.add(this.#node, peer, id);
  }

  endOf(owner: NodeId, id: number): readonly ChangedKey[] {
    return this.#ended.get(nameOf(owner, id))?.changed ?? [];
  }

  stop(): void {
    this.hasStopped = true;
    this.#look?.stop();
  }

  #end(name: string, taking: Taking | undefined): void {
    if (this.#takings.get(name) === taking) this.#takings.delete(name);
    taking?.end();
  }

  /** `written` was made of the keys. This node may have refused it, while others have it. */
  #endWith(name: string, taking: Taking | undefined, written: readonly ChangedKey[]): void {
    const missed = missedHere(this.#node, written);
    if (missed.length === 0) this.#end(name, taking);
    else void this.#giveUp(name, taking, missed);
  }

  /** Ends a transaction of which others have, or may yet get, what this node lacks. */
  async #giveUp(name: string, taking: Taking | undefined, missed: readonly ChangedKey[] = []): Promise<void> {
    await taking?.renounce(missed);
    this.#end(name, taking);
  }

  /** Looks from time to time for transactions whose nodes have gone. */
  #watch(): void {
    if (this.hasStopped) return;
    this.#look ??= this.#node.world.timers.every(TRANSACTIONS_LOOK_MS, () => this.#findLeft());
  }

  #findLeft(): void {
    for (const taking of this.#takings.values()) {
      taking.lookWhetherLong();
      if (!this.#isGone(taking)) taking.looksGone = 0;
      // Not at the first look: what it has sent to others may still be in their sockets.
      else if (++taking.looksGone >= LOOKS_GONE) void this.#resolve(taking);
    }
    for (const [name, ended] of this.#ended) {
      // Other leads may not have got it, or may stand still. Whoever leads their keys next has to find it there.
      if (!this.#isGone(ended) && this.#ageMs(ended) < COMMIT_LATE_MS) continue;
      void this.#writeAll(ended);
      if (this.#ageMs(ended) > 2 * TRANSACTION_MS_MAX) this.#ended.delete(name);
    }
    if (this.#takings.size > 0 || this.#ended.size > 0) return;
    this.#look?.stop();
    this.#look = undefined;
  }

  /** Whether the node of a transaction has gone, or the transaction takes too long. */
  #isGone(transaction: Pick<Ended, 'owner' | 'life' | 'atUs'>): boolean {
    const { owner, life } = transaction;
    // A node that has started again knows nothing of its transactions.
    const isInReach = this.#others.get(owner)?.reachable() === true || this.#node.leads.via(owner) !== undefined;
    const isHere = owner === this.#self || (isInReach && this.#lifeOf(owner) === life);
    return !isHere || this.#ageMs(transaction) > TRANSACTION_MS_MAX;
  }

  #lifeOf(owner: NodeId): string | undefined {
    const actor = this.#others.get(owner)?.actor();
    return actor && lifeOf(actor);
  }

  #ageMs({ atUs }: Pick<Ended, 'atUs'>): number {
    return (this.#node.world.clock.monotonicUs() - atUs) / 1000;
  }

  /** Finds out whether a transaction has ended whose node has gone. */
  async #resolve(taking: Taking): Promise<void> {
    const { owner, id } = taking;
    const { partitionCount } = this.#node.routes;
    const question = encodeQuestion({ kind: 'ask', owner, id }, partitionCount);
    const answers = await Promise.all(
      [...this.#others.values()].map((peer) => ask(peer, QUERY_KIND.transaction, question)),
    );
    const changed = answers
      .map((answer) => (typeof answer === 'string' ? undefined : readable(() => decodeChanged(answer, partitionCount))))
      .find((known) => known !== undefined && known.length > 0);
    const name = nameOf(owner, id);
    // It has ended meanwhile, or its node is there after all.
    if (this.#takings.get(name) !== taking || taking.looksGone < LOOKS_GONE) return;
    // A node that stands still may know of it, and is asked again.
    if (changed === undefined && answers.includes('timeout')) return;
    this.#node.counters.transactions_resolved++;
    if (changed === undefined) {
      // Its node may be there after all, cut off, and still write the keys: it has their actors.
      await this.#giveUp(name, taking);
      return;
    }
    const own = changed.filter(({ address }) => taking.has(address));
    writeAll(this.#node, own, 'part', () => undefined);
    this.#endWith(name, taking, own);
  }
}

interface Ended {
  readonly owner: NodeId;
  /** Which run of that node began it. */
  readonly life: string | undefined;
  readonly changed: readonly ChangedKey[];
  readonly atUs: number;
  /** Once this node has begun to write all of it. */
  writing?: Promise<unknown>;
}

function nameOf(owner: NodeId, id: number): string {
  return `${owner} ${id}`;
}
