/**
 * The turn of one key at its lead: R replicas are read once, all that was asked of the key by then runs on that, one after the other, and what
 * comes of it is written once. The next turn begins as soon as this node has that itself.
 *
 * No round of questions comes before the write
 *
 * - if all who have asked are primaries too, and say what they have seen of the key;
 * - if what is written can be taken back (`taken-back.ts`): then each replica says whether it has more than this node, and if one does, the turn
 *   begins anew on what all have.
 */

import type { Failure } from '../../failure.js';
import type { Placement } from '../../placement/placement.js';
import { firstReachable } from '../../placement/target.js';
import { StoreError } from '../../ports/store.js';
import { GetOperation } from '../../quorum/get.js';
import { beforeWriting, lacksRoom, ofPart } from '../../quorum/outcome.js';
import { replicate } from '../../quorum/replicate.js';
import type { RowPut } from '../../quorum/row-put.js';
import type { LoadWaiter } from '../../replica/replica.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../version/codec.js';
import {
  highestCounter,
  joinBytes,
  newestDot,
  newestKind,
  objectAlone,
  objectLength,
  type Written,
} from '../../version/encoded.js';
import { COLLECTION, COUNTER, LARGE } from '../../version/kinds.js';
import type { Dot } from '../../version/object.js';
import { isPast, NEVER_US } from '../../wire/forward-stamp.js';
import type { LargeCollections } from '../collections/large-collections.js';
import { AGREE_TRIES_MAX, COMMANDS_A_TURN_MAX, OBJECT_ANSWERED_MAX, OPENING_MS } from '../collections/limits.js';
import { runOnLarge, runOnReady } from '../collections/turn-on-large.js';
import type { Coordination } from '../coordination.js';
import { type Asked, AskedChange, AskedCommands, NOT_LEAD } from './asked.js';
import type { QueuedChange } from './key-lines.js';
import { isLarge, isReadByAsking, KeyView } from './key-view.js';
import { READ_FRESH_MS, READ_TRIES_MAX } from './limits.js';
import { OPENING } from './runs-turns.js';
import { mayBeTakenBack, mayWriteUnread, takenBack } from './taken-back.js';
import type { UnreadRow, WritesUnread } from './writes-unread.js';

/** Hears how the turns of keys go. */
export interface HearsOfTurns {
  /** Nobody joins the turn any more. */
  begins(turn: Turn, address: Address): void;
  /** Other nodes ask again from now on, instead of waiting for their turn. */
  takesLong(address: Address): void;
  isOver(address: Address): void;
}

/** What was written before others were read. */
interface Unread {
  /** What this node had of the key. */
  readonly before: ObjectBytes | null;
  readonly written: Written | undefined;
  /** Of the write, if others had more. */
  dot?: Dot;
}

export class Turn implements QueuedChange, LoadWaiter, WritesUnread {
  readonly node: Coordination;
  readonly large: LargeCollections;
  readonly address: Address;
  asked: readonly Asked[];
  readonly #turns: HearsOfTurns;
  #count: number;
  #tries = 0;
  /** When the others were read last, and how often (monotonic). */
  #readUs = 0;
  #reads = 0;
  /** What the asked replicas hold, including this node's own. */
  #read: ObjectBytes | undefined;
  /** Fewer than R replicas were read, but what was asked can do without. */
  #isReadShort = false;
  #unread: Unread | undefined;

  constructor(node: Coordination, large: LargeCollections, address: Address, first: Asked, turns: HearsOfTurns) {
    this.#turns = turns;
    this.node = node;
    this.large = large;
    this.address = address;
    this.asked = [first];
    this.#count = first.count;
  }

  /** Whether this has its turn with the others. */
  takes(asked: Asked): boolean {
    if (this.#count >= COMMANDS_A_TURN_MAX || !this.#goesWith(asked)) return false;
    this.#count += asked.count;
    this.asked = [...this.asked, asked];
    return true;
  }

  #goesWith(asked: Asked): boolean {
    const [first] = this.asked;
    const areOfCommands = first instanceof AskedCommands;
    return areOfCommands === asked instanceof AskedCommands && first?.isJoined === asked.isJoined;
  }

  /** What other nodes have asked for has not run. They ask again, so that it does not count as lost. */
  haveAskedAgain(): void {
    const others = this.asked.filter(({ notAfterUs }) => notAfterUs !== NEVER_US);
    this.asked = this.asked.filter((asked) => !others.includes(asked));
    for (const each of others) each.ended(OPENING, 0, undefined, false);
  }

  begin(): void {
    // Whoever comes from now on may have been told of writes that this read misses.
    this.#turns.begins(this, this.address);
    const local = this.node.replica.peek(this.address);
    if (
      local === undefined ||
      !(isReadByAsking(this.node, this.address, local, this.asked) ? this.#runRead(local) : this.#writesUnread(local))
    )
      this.#readOthers();
  }

  goesElsewhere(): void {
    this.#turns.begins(this, this.address);
    this.leave();
    for (const each of this.asked) each.ended(NOT_LEAD, 0, undefined, false);
  }

  #runRead(local: ObjectBytes | null): true {
    this.#run(local);
    return true;
  }

  get isUnread(): boolean {
    return this.#unread !== undefined;
  }

  get #placement(): Placement {
    const { keyspaces, routes } = this.node;
    return routes.placement(this.address.partition, keyspaces.ofRow(this.address).n);
  }

  #readOthers(): void {
    this.#readUs = this.node.world.clock.monotonicUs();
    this.#reads++;
    new GetOperation(this.node, this.address, this, onRead).start();
  }

  /** Writes what comes of the own copy, if others can say whether that was all there is. */
  #writesUnread(local: ObjectBytes | null): boolean {
    if (!this.#mayWriteUnread(local)) return false;
    const { keyspaces, unread } = this.node;
    return unread.takes(this, this.#placement, keyspaces.ofRow(this.address)) || this.#writesAlone(local);
  }

  #mayWriteUnread(local: ObjectBytes | null): boolean {
    const { address, asked, node } = this;
    if (!mayBeTakenBack(node, asked, local) || !mayWriteUnread(node, address)) return false;
    return !(asked[0] instanceof AskedCommands) || node.openWith !== undefined;
  }

  writeAlone(): void {
    this.#unread = undefined;
    const local = this.node.replica.peek(this.address);
    if (local === undefined || !this.#mayWriteUnread(local) || !this.#writesAlone(local)) this.#readOthers();
  }

  #writesAlone(local: ObjectBytes | null): boolean {
    const view = this.#viewUnread(local);
    if (view === undefined) return false;
    const policy = { asLeader: true, compares: true, reusesMemory: true };
    replicate(this.node, [this.#rowOf(view, null)], policy, (failure, objects, isAgreed) =>
      this.wrote(failure, objects[0], isAgreed === true),
    );
    return true;
  }

  row(): UnreadRow | undefined {
    const { address, node } = this;
    const local = node.replica.peek(address);
    const fingerprint = local && node.replica.fingerprint(address, local);
    const view = local !== undefined && this.#mayWriteUnread(local) ? this.#viewUnread(local) : undefined;
    if (view === undefined) {
      this.#readOthers();
      return undefined;
    }
    const { context, written = [], object } = view;
    const made = written.length === 0 ? (object ?? undefined) : undefined;
    return { address, context, written, made, fingerprint: fingerprint ?? 0 };
  }

  /** What this makes of the own copy. Undefined: nothing that can be taken back. */
  #viewUnread(local: ObjectBytes | null): KeyView | undefined {
    this.letGoOfLate();
    if (local !== null) this.node.hybridClock.observe(highestCounter(local));
    const view = this.#ran(new KeyView(this.node, this.address, local, local, false), this.asked);
    const [written] = view.written ?? [];
    const kind = written?.kind ?? (view.isMade && view.object !== null ? newestKind(view.object) : undefined);
    if (kind !== COLLECTION && kind !== COUNTER && written?.tombstone !== true) return undefined;
    this.#unread = { before: local === null ? null : Buffer.from(objectAlone(local)), written };
    return view;
  }

  /** The next turn has waited until now, because what was written may still be taken back. */
  wrote(failure: Failure | undefined, object: ObjectBytes | undefined, isAgreed: boolean): void {
    if (this.#unread !== undefined && failure === undefined && object !== undefined && !isAgreed) {
      this.#unread.dot = newestDot(object);
      this.#readOthers();
      return;
    }
    const written = this.#unread?.written;
    this.answer(failure, object);
    if (failure === undefined && written !== undefined && isLarge(this.node, written)) void this.#giveRows(written);
    else this.leave();
  }

  read(failure: Failure | undefined, object: ObjectBytes | undefined): void {
    if (this.#beginsAnew()) return;
    if (failure !== undefined && !this.#canDoWithout(failure)) {
      this.fail(failure);
      return;
    }
    this.#isReadShort = failure !== undefined;
    this.#read = object;
    const { replica } = this.node;
    // Another write may have reached the own replica during the read, and left memory again.
    const local = replica.peek(this.address);
    if (local === undefined) replica.load(this.address, this);
    else this.#run(local);
  }

  /** Whether all that was asked only adds something, which goes together with whatever others hold. */
  #canDoWithout({ code }: Failure): boolean {
    const { openWith } = this.node;
    const isWritten = this.#unread?.dot !== undefined;
    return this.asked.every((asked) => {
      if (asked instanceof AskedCommands)
        return code === 'ReadQuorumNotMet' && asked.requests.every((request) => openWith?.isMerged?.(request) === true);
      const isIncrement = asked instanceof AskedChange && asked.change.kind === 'increment';
      // Others may have deleted the number: so only a lead that has missed nothing adds to it.
      return isIncrement && (isWritten || (code === 'ReadQuorumNotMet' && this.#knowsKey()));
    });
  }

  /** Whether this node is a primary that has missed nothing. */
  #knowsKey(): boolean {
    const { keyspaces, leads } = this.node;
    const { isPrimary, ownPlace, targets } = this.#placement;
    const own = targets[ownPlace];
    return isPrimary && own !== undefined && leads.readersOf([own], keyspaces.ofRow(this.address).w) === 0;
  }

  /** If the read took long, others may have led the key since. */
  #beginsAnew(): boolean {
    const { leads, world } = this.node;
    const isLate = world.clock.monotonicUs() - this.#readUs > READ_FRESH_MS * 1000;
    if (!isLate || this.#reads >= READ_TRIES_MAX || this.#unread !== undefined) return false;
    leads.begin(this);
    return true;
  }

  loaded(failure: Failure | undefined): void {
    if (this.#beginsAnew()) return;
    if (failure !== undefined) this.fail(failure);
    else this.#run(this.node.replica.peek(this.address) ?? null);
  }

  /** The own replica's record stays in memory until this returns. */
  #run(local: ObjectBytes | null): void {
    const { address, node } = this;
    const { replica, hybridClock } = node;
    this.letGoOfLate();
    if (this.asked.length === 0) {
      this.leave();
      return;
    }
    const isOfCommands = this.asked[0] instanceof AskedCommands;
    if (isOfCommands && node.openWith === undefined) {
      this.fail({ code: 'Refused', reason: 'this node runs no commands on keys' });
      return;
    }
    // The key may have been flushed since it was read. Writing that now would bring it back.
    const survivors = this.#read && replica.survivorsOf(address.db, this.#read);
    const all = local === null || survivors === undefined ? (local ?? survivors ?? null) : joinBytes(local, survivors);
    if (isOfCommands && all === local && this.#unread === undefined && runOnReady(this, local)) return;
    const { dot, before = null } = this.#unread ?? {};
    const back = dot && all ? takenBack(all, dot, before, this.asked) : undefined;
    if (dot !== undefined && back === undefined) {
      // Whoever has written since has seen what was written here.
      this.answer(undefined, all ?? undefined);
      this.leave();
      return;
    }
    const base = back?.object ?? all;
    if (base !== null) hybridClock.observe(highestCounter(base));
    if (base !== null && newestKind(base) === LARGE && !isOfCommands && this.#isUncounted()) {
      this.#countElements();
      return;
    }
    const isBlind = !isOfCommands && this.#isBlind(local);
    const view = new KeyView(node, address, base, local, isBlind);
    if (isOfCommands && base !== null && view.held.newest?.kind === LARGE) {
      runOnLarge(this, view.held, base, local);
      return;
    }
    if (isOfCommands) this.large.close(address);
    if (this.asked[0]?.isJoined === true) {
      this.#ran(view, this.asked);
      // What was taken back has to be replaced.
      if (back !== undefined && dot !== undefined && !view.isMade && view.written === undefined)
        view.restore(back.written, dot);
      this.#write(view, this.asked);
      return;
    }
    // Each is written by itself, and all at once. The own replica has what those before have written.
    let [held, own] = [base, local];
    for (const each of this.asked) {
      const next = this.#ran(new KeyView(node, address, held, own, isBlind), [each]);
      if (!this.#writes(next, [each])) continue;
      own = replica.peek(address) ?? null;
      held = own;
    }
    this.leave();
  }

  #ran(view: KeyView, asked: readonly Asked[]): KeyView {
    const areSeveral = asked.length > 1;
    for (const each of asked) {
      each.run(view);
      if (areSeveral && each instanceof AskedChange && !view.settle()) each.isRefused();
    }
    view.close();
    return view;
  }

  #write(view: KeyView, asked: readonly Asked[]): void {
    const [written] = view.written ?? [];
    // The own replica has the new object then, and every further read here includes it. So the next turn may begin.
    if (this.#writes(view, asked) && written !== undefined && isLarge(this.node, written)) void this.#giveRows(written);
    else this.leave();
  }

  /** Writes what these have made, and answers. False: that is nothing. */
  #writes(view: KeyView, asked: readonly Asked[]): boolean {
    const { address, node } = this;
    const { isMade, object } = view;
    const [written] = view.written ?? [];
    if (written === undefined && !isMade) {
      this.#tell(asked, undefined, object ?? undefined);
      return false;
    }
    if (written?.tombstone === true && object !== null && newestKind(object) === LARGE) node.remains.add(address);
    // Who has asked alone, and has seen the key, writes it to the others: so this node has to talk to none of them.
    const isLeft = this.#isLeft(asked, written);
    const policy = { asLeader: true, onlyHere: isLeft, reusesMemory: true };
    replicate(node, [this.#rowOf(view, object)], policy, (failure, objects) =>
      this.#tell(asked, failure, objects[0], isLeft && !failure),
    );
    return true;
  }

  #isLeft([only, ...others]: readonly Asked[], written: Written | undefined): boolean {
    if (only?.seen === undefined || others.length > 0 || this.#unread !== undefined) return false;
    if (only instanceof AskedChange) return true;
    return written !== undefined && written.value.length <= OBJECT_ANSWERED_MAX && !isLarge(this.node, written);
  }

  #rowOf({ context, datedBackUs, isMade, object, written }: KeyView, base: ObjectBytes | null): RowPut {
    const made = written === undefined && isMade ? (object ?? undefined) : undefined;
    return { address: this.address, context, written: written ?? [], made, base, datedBackUs };
  }

  /** Whether this node, which holds nothing of the key, can't know that the key does not exist. */
  #isBlind(local: ObjectBytes | null): boolean {
    const { targets, n, isPrimary } = this.#placement;
    return local === null && (this.#isReadShort || (!isPrimary && firstReachable(targets, n) === undefined));
  }

  /** Whether this node, which has just started, does not know yet what a deletion of the large collection has to hide. */
  #isUncounted(): boolean {
    return this.node.replica.elements.knownSummary(this.address) === undefined;
  }

  #countElements(): void {
    const read = this.#read && Buffer.from(this.#read);
    const limit = this.node.world.timers.after(OPENING_MS, () => this.isOpening());
    this.node.replica.elements.summary(this.address).then(
      () => {
        limit.stop();
        this.hasOpened();
        this.read(undefined, read);
      },
      (error: unknown) => {
        limit.stop();
        if (!(error instanceof StoreError)) throw error;
        this.fail({ code: 'StoreFailed', reason: error.message });
      },
    );
  }

  /** Gives each element a row. If that takes long, other nodes do not wait for it, but ask again. */
  async #giveRows(written: Written): Promise<void> {
    const limit = this.node.world.timers.after(OPENING_MS, () => this.#turns.takesLong(this.address));
    await this.large.grown.giveRows(this.address, written);
    limit.stop();
    this.leave();
  }

  /** The commands have begun. Whoever has asked waits for their end, however long it takes. */
  takesLong(): void {
    this.#turns.takesLong(this.address);
    for (const each of this.asked) {
      const { takesLong } = each;
      each.notAfterUs = NEVER_US;
      each.takesLong = undefined;
      takesLong?.();
    }
  }

  /** A large collection takes long to open, or to count. Nothing has run. */
  isOpening(): void {
    this.#turns.takesLong(this.address);
    // What was written may have taken effect.
    if (this.#unread === undefined) this.haveAskedAgain();
  }

  hasOpened(): void {
    this.#turns.isOver(this.address);
  }

  /** Another node has written meanwhile, and nothing was written here. */
  runAgain(): void {
    if (++this.#tries < AGREE_TRIES_MAX) this.#readOthers();
    else this.fail({ code: 'Overloaded', reason: 'a collection keeps changing while commands run on it' });
  }

  /** What has waited for too long may run elsewhere by now. */
  letGoOfLate(): void {
    // What was written unread may count. Whoever has asked is not to have it run elsewhere.
    if (this.#unread !== undefined) return;
    const late = this.asked.filter(({ notAfterUs }) => isPast(notAfterUs, this.node));
    if (late.length === 0) return;
    this.asked = this.asked.filter((asked) => !late.includes(asked));
    const needed = Math.min(this.node.keyspaces.ofRow(this.address).w, this.#placement.n);
    for (const each of late)
      each.ended({ code: 'WriteQuorumNotMet', answered: 0, needed, attempted: false }, 0, undefined, false);
  }

  answer(ended: Failure | undefined, object: ObjectBytes | undefined): void {
    this.#tell(this.asked, ended, object);
  }

  #tell(asked: readonly Asked[], ended: Failure | undefined, object: ObjectBytes | undefined, isLeft = false): void {
    // What was written unread may have taken effect.
    const failure = ended && this.#unread?.dot !== undefined ? ofPart(ended) : ended;
    const counter = object === undefined ? this.node.hybridClock.last : highestCounter(object);
    for (const each of asked) {
      const isTold = isLeft || each instanceof AskedChange;
      const isShort = object !== undefined && (isTold || objectLength(object) <= OBJECT_ANSWERED_MAX);
      each.ended(failure, counter, isShort ? object : undefined, isLeft);
    }
  }

  leave(): void {
    this.#turns.isOver(this.address);
    this.node.keyLines.leave(this.address.name);
  }

  fail(reason: Failure): void {
    if (reason.code === 'StoreFailed' && !lacksRoom(reason)) this.node.leads.stepBack();
    this.leave();
    const failure = this.#unread?.dot === undefined ? beforeWriting(reason) : ofPart(reason);
    for (const each of this.asked) each.ended(failure, 0, undefined, false);
  }
}

function onRead(turn: Turn, failure: Failure | undefined, object: ObjectBytes | undefined): void {
  turn.read(failure, object);
}
