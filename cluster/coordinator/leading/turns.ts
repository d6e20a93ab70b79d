/**
 * Runs what is asked of the keys that this node leads: commands of the server, and plain changes. What is asked of one key while earlier ones are
 * under way has its turn together (`turn.ts`).
 */
import type { Summary } from '../../census/collections.js';
import type { Failure } from '../../failure.js';
import { type Address, isElement } from '../../ring/address.js';
import { readActor } from '../../version/actor.js';
import { decodeObject, type ObjectBytes } from '../../version/codec.js';
import { LARGE } from '../../version/kinds.js';
import { decodeHead } from '../../version/large-collection.js';
import type { Peer } from '../../wire/peer.js';
import { NEVER_US } from '../asking/forward-stamp.js';
import { knownRows } from '../collections/collection-writer.js';
import { besideHead } from '../collections/growth.js';
import { LargeCollections } from '../collections/large-collections.js';
import { LentCollection } from '../collections/lent-collection.js';
import { AGREE_TRIES_MAX, OPENING_MS } from '../collections/limits.js';
import type { LongAnswers } from '../collections/long-answers.js';
import type { HeadHeld } from '../collections/open-collections.js';
import type { Coordination } from '../coordination.js';
import { type Asked, AskedCommands } from './asked.js';
import { hasTooMany, headIn } from './key-view.js';
import { type GivenKey, type KeyMinting, type LentKey, OPENING, type RunsTurns } from './runs-turns.js';
import { Turn } from './turn.js';

export class Turns implements RunsTurns {
  readonly #nodeOf: () => Coordination;
  /** The last turn of each key, while it has not begun. */
  readonly #waiting = new Map<string, Turn>();
  /** The keys whose present turn takes long. */
  readonly #busy = new Set<string>();
  readonly longAnswers: LongAnswers;
  #large: LargeCollections | undefined;

  /** `nodeOf` gives that of which this is a part. */
  constructor(nodeOf: () => Coordination, longAnswers: LongAnswers) {
    this.longAnswers = longAnswers;
    this.#nodeOf = nodeOf;
  }

  run(address: Address, asked: Asked): void {
    const { name } = address;
    if (
      this.#busy.size > 0 &&
      asked.notAfterUs !== NEVER_US &&
      asked instanceof AskedCommands &&
      this.#busy.has(name)
    ) {
      asked.ended(OPENING, 0, undefined, false);
      return;
    }
    const node = this.#nodeOf();
    const { counters, keyLines } = node;
    counters.coordinated_modifies += asked.count;
    const isFree = keyLines.isFree(name);
    if (!isFree && this.#waiting.get(name)?.takes(asked) === true) return;
    const turn = new Turn(node, this.#collections(), address, asked, this);
    if (!isFree) this.#waiting.set(name, turn);
    keyLines.enter(name, turn);
  }

  begins(turn: Turn, { name }: Address): void {
    if (this.#waiting.size > 0 && this.#waiting.get(name) === turn) this.#waiting.delete(name);
  }

  takesLong({ name }: Address): void {
    this.#busy.add(name);
    this.#waiting.get(name)?.haveAskedAgain();
  }

  isOver({ name }: Address): void {
    if (this.#busy.size > 0) this.#busy.delete(name);
  }

  mayLack(address: Address): void {
    this.#large?.close(address);
  }

  tidy(): void {
    this.#large?.tidy();
  }

  grow(address: Address, object: ObjectBytes): void {
    if (isElement(address) || !hasTooMany(this.#nodeOf(), object)) return;
    const { keyLines, replica, world } = this.#nodeOf();
    const spread = async (): Promise<void> => {
      const limit = world.timers.after(OPENING_MS, () => this.takesLong(address));
      const held = replica.peek(address);
      // Others have had their turn meanwhile.
      if (held && hasTooMany(this.#nodeOf(), held)) {
        const [newest] = decodeObject(Buffer.from(held)).siblings;
        if (newest !== undefined) await this.#collections().grown.spread(address, newest);
      }
      limit.stop();
      this.isOver(address);
      keyLines.leave(address.name);
    };
    keyLines.enter(address.name, { begin: () => void spread() });
  }

  async give(address: Address, object: ObjectBytes, hasRows: boolean): Promise<GivenKey | Failure> {
    const node = this.#nodeOf();
    const large = this.#collections();
    let now = object;
    for (let tries = 0; tries < AGREE_TRIES_MAX; tries++) {
      const held = headIn(node, address, now);
      const { newest, nowMs } = held;
      if (newest?.kind !== LARGE) return { object: now };
      const small = besideHead(now, decodeHead(newest.value), nowMs);
      if (small === undefined && hasRows) {
        const summary = await large.summary(address, held);
        return 'code' in summary ? summary : { object: now, summary };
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
    object: ObjectBytes,
    summary: Summary,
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
    const open = await large.lend(address, held, summary, lead, isNeeded);
    if (open === 'later') return undefined;
    return 'code' in open ? open : new LentCollection(node, large, address, held, open, minting);
  }

  #collections(): LargeCollections {
    this.#large ??= new LargeCollections(this.#nodeOf());
    return this.#large;
  }
}
