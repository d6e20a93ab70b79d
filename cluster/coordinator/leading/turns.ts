/**
 * Runs what is asked of the keys that this node leads: commands of the server, and plain changes. What is asked of one key while earlier ones are
 * under way has its turn together (`turn.ts`).
 */

import assert from 'node:assert/strict';
import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import { countReachable } from '../../placement/target.js';
import { counterDatedBack, isPlainReplacement } from '../../quorum/successor.js';
import { type Address, isElement } from '../../ring/address.js';
import { readActor } from '../../version/actor.js';
import { decodeObject, type ObjectBytes } from '../../version/codec.js';
import { highestCounter, newestKind, siblingCount } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import { decodeHead } from '../../version/large-collection.js';
import { isPast, NEVER_US } from '../../wire/forward-stamp.js';
import type { Peer } from '../../wire/peer.js';
import { OwnRows } from '../collections/collection-rows.js';
import { knownRows } from '../collections/collection-writer.js';
import { besideHead } from '../collections/growth.js';
import { LargeCollections } from '../collections/large-collections.js';
import { LeadRows } from '../collections/lead-rows.js';
import { LentCollection } from '../collections/lent-collection.js';
import { AGREE_TRIES_MAX, OBJECT_ANSWERED_MAX, OPENING_MS } from '../collections/limits.js';
import type { LongAnswers } from '../collections/long-answers.js';
import type { HeadHeld } from '../collections/open-collections.js';
import type { Coordination } from '../coordination.js';
import type { WantedKey } from '../transaction/taken.js';
import { type Asked, AskedCommands } from './asked.js';
import { hasTooMany, headIn, isLarge, isReadByAsking, KeyView } from './key-view.js';
import { type GivenKey, type KeepsOpen, type KeyMinting, type LentKey, OPENING, type RunsTurns } from './runs-turns.js';
import { Turn } from './turn.js';

export class Turns implements RunsTurns {
  readonly #nodeOf: () => Coordination;
  /** The turns of each key that have not begun, in their order. */
  readonly #waiting = new Map<string, Turn[]>();
  /** The keys whose present turn takes long. */
  readonly #busy = new Set<string>();
  readonly longAnswers: LongAnswers;
  #large: LargeCollections | undefined;

  /** `nodeOf` gives that of which this is a part. */
  constructor(nodeOf: () => Coordination, longAnswers: LongAnswers) {
    this.longAnswers = longAnswers;
    this.#nodeOf = nodeOf;
  }

  get kept(): KeepsOpen {
    return this.#collections().kept;
  }

  run(address: Address, asked: Asked): void {
    const { name } = address;
    if (this.#busy.size > 0 && asked.notAfterUs !== NEVER_US && this.#busy.has(name)) {
      asked.ended(OPENING, 0, undefined, false);
      return;
    }
    const node = this.#nodeOf();
    const { counters, keyLines } = node;
    counters.coordinated_modifies += asked.count;
    const isFree = keyLines.isFree(name);
    if (isFree && asked.seen !== undefined && this.#runsAtOnce(node, address, asked)) return;
    const waiting = isFree ? undefined : this.#waiting.get(name);
    if (waiting?.at(-1)?.takes(asked) === true) return;
    const turn = new Turn(node, this.#collections(), address, asked, this);
    if (waiting !== undefined) waiting.push(turn);
    else if (!isFree) this.#waiting.set(name, [turn]);
    keyLines.enter(name, turn);
  }

  /**
   * HOT PATH. A turn that ends within this call, and so needs no place in the line of its free key: who asks has seen no more than this node holds,
   * and writes the result to the others. False: it is not that simple, and nothing was written.
   */
  #runsAtOnce(node: Coordination, address: Address, asked: Asked): boolean {
    const { clockEntriesMax, counters, hybridClock, identity, replica } = node;
    const local = replica.peek(address);
    if (local === undefined || !mayRunAtOnce(node, address, local, asked)) return false;
    const actor = replica.mintingActor(local);
    if (!isPlainReplacement(local, actor, clockEntriesMax)) return false;
    const isOfCommands = asked instanceof AskedCommands;
    if (isOfCommands) this.#large?.close(address);
    if (local !== null) hybridClock.observe(highestCounter(local));
    const view = new KeyView(node, address, local, local, false);
    asked.run(view);
    view.close();
    const { context, datedBackUs, written } = view;
    if (written === undefined) {
      asked.ended(undefined, local === null ? hybridClock.last : highestCounter(local), local ?? undefined, false);
      return true;
    }
    const only = written[0];
    if (context !== undefined || written.length !== 1) return false;
    if (isOfCommands && (only.value.length > OBJECT_ANSWERED_MAX || isLarge(node, only))) return false;
    const counter = datedBackUs ? counterDatedBack(node, address, local, datedBackUs) : hybridClock.next();
    identity.noteCounter(hybridClock.last);
    counters.coordinated_puts++;
    asked.ended(undefined, counter, replica.replace(address, local, actor, counter, only), true);
    return true;
  }

  begins(turn: Turn, { name }: Address): void {
    const waiting = this.#waiting.size > 0 ? this.#waiting.get(name) : undefined;
    const at = waiting?.indexOf(turn) ?? -1;
    if (at >= 0) waiting?.splice(at, 1);
    if (waiting?.length === 0) this.#waiting.delete(name);
  }

  takesLong({ name }: Address): void {
    this.#busy.add(name);
    for (const turn of this.#waiting.get(name)?.slice() ?? []) turn.haveAskedAgain();
  }

  isOver({ name }: Address): void {
    if (this.#busy.size > 0) this.#busy.delete(name);
  }

  mayLack(address: Address): void {
    this.#large?.close(address);
  }

  takeOpenBytes(): number {
    return this.#large?.takeOpenBytes() ?? 0;
  }

  tidy(): void {
    this.#large?.tidy();
  }

  grow(address: Address, object: ObjectBytes): void {
    if (isElement(address) || !hasTooMany(this.#nodeOf(), object) || this.#nodeOf().strict.covers(address)) return;
    const { keyLines, replica, world } = this.#nodeOf();
    const spread = async (): Promise<void> => {
      const limit = world.timers.after(OPENING_MS, () => this.takesLong(address));
      const held = replica.peek(address);
      // Others have had their turn meanwhile.
      if (held && hasTooMany(this.#nodeOf(), held)) {
        const [newest] = decodeObject(Buffer.from(held)).siblings;
        if (newest !== undefined) await this.#collections().grown.giveRows(address, newest);
      }
      limit.stop();
      this.isOver(address);
      keyLines.leave(address.name);
    };
    keyLines.enter(address.name, { begin: () => void spread() });
  }

  async agree(address: Address, peer: Peer): Promise<boolean> {
    const node = this.#nodeOf();
    const head = node.replica.peek(address);
    return Boolean(head && (await this.#collections().agree(address, headIn(node, address, head), peer)));
  }

  async give(address: Address, object: ObjectBytes, rows: WantedKey['rows']): Promise<GivenKey | Failure> {
    const node = this.#nodeOf();
    assert(!node.keyLines.isFree(address.name), 'a key is given without its turn');
    const large = this.#collections();
    let now = object;
    for (let tries = 0; tries < AGREE_TRIES_MAX; tries++) {
      const held = headIn(node, address, now);
      const { newest, nowMs } = held;
      if (newest?.kind !== LARGE) return { object: now };
      const small = besideHead(now, decodeHead(newest.value), nowMs);
      if (small === undefined && rows !== undefined) {
        const summary = await large.summary(address, held);
        if ('code' in summary) return summary;
        if (rows === 'own') return { object: now, summary };
        const own = new OwnRows(node, address);
        return { object: now, summary, atLead: { clock: own.clock(), extent: own.extent(held.flushedUpTo) } };
      }
      if (small === undefined) {
        const whole = await large.whole(address, now, held);
        return 'code' in whole ? whole : { object: whole };
      }
      const failure = (await large.absorb(address, held, small)) ?? (await knownRows(node, [address]));
      if (failure !== undefined) return failure;
      now = Buffer.from(node.replica.peek(address) ?? now);
    }
    return { code: 'Overloaded', reason: 'a collection keeps changing while it is read' };
  }

  async lend(
    address: Address,
    { object, summary, atLead }: GivenKey & { readonly summary: Summary },
    lead: Peer | undefined,
    minting: KeyMinting,
    isNeeded: boolean,
  ): Promise<LentKey | Failure | undefined> {
    const node = this.#nodeOf();
    const held: HeadHeld = {
      ...headIn(node, address, object),
      dot: () => ({ actor: readActor(minting.actor, 0), counter: minting.mint() }),
    };
    const large = this.#collections();
    const asked = atLead && lead && new LeadRows(node, lead, address, { ...atLead, head: object, summary });
    const open = await (asked === undefined
      ? large.lend(address, held, summary, lead, isNeeded)
      : large.borrow(address, held, summary, asked, isNeeded));
    if (open === 'later') return undefined;
    return 'code' in open
      ? open
      : new LentCollection(node, large, held, open, asked ?? new OwnRows(node, address), minting);
  }

  #collections(): LargeCollections {
    this.#large ??= new LargeCollections(this.#nodeOf());
    return this.#large;
  }
}

/** Whether this node leads the key, has read it with `local`, and may acknowledge a write at once. */
function mayRunAtOnce(node: Coordination, address: Address, local: ObjectBytes | null, asked: Asked): boolean {
  const { keyspaces, leads, replica, routes } = node;
  const keyspace = keyspaces.ofRow(address);
  if (keyspace.durability !== 'buffer' || !replica.takesAtOnce) return false;
  if (local !== null && (siblingCount(local) > 1 || newestKind(local) === LARGE)) return false;
  if (asked instanceof AskedCommands && (node.openWith === undefined || (local?.length ?? 0) > OBJECT_ANSWERED_MAX))
    return false;
  const placement = routes.placement(address.partition, keyspace.n);
  const { targets, n } = placement;
  leads.look();
  if (!leads.leads(placement) || countReachable(targets, 0, n) < Math.min(keyspace.w, n)) return false;
  return isReadByAsking(node, address, local, [asked]) && !isPast(asked.notAfterUs, node);
}
