/**
 * The keys that one transaction takes at their lead: it enters their lines one after the other, reads them when its turn has come, and leaves the
 * lines at its end.
 */
import type { Failure } from '../../failure.js';
import { isAmongPrimaries } from '../../placement/placement.js';
import { GetOperation } from '../../quorum/get.js';
import { GetsTogether } from '../../quorum/get-together.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { ObjectBytes } from '../../version/codec.js';
import { epochOfFlush } from '../../version/counter.js';
import { joinBytes, newestKind, objectAlone, siblingCount } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import { OPENING_MS } from '../collections/limits.js';
import type { Coordination } from '../coordination.js';
import type { QueuedChange } from '../leading/key-lines.js';
import type { KeysGiven } from '../strict-keys.js';
import { KEYS_READ_AT_ONCE } from './limits.js';
import { type ChangedKey, LEAD_GONE, type TakeDone, type Taken, type TakenKey, type WantedKey } from './taken.js';

export class Taking implements QueuedChange {
  /** When its node was heard of last. */
  atUs: number;
  /** How many looks in a row have found its node gone. */
  looksGone = 0;
  /** Whether its node has said that it writes nothing more. */
  isLetGo = false;
  readonly #node: Coordination;
  readonly #beganUs: number;
  #isLong = false;
  readonly #names: Set<string>;
  /** In the order of their names, so that no two transactions wait for each other. What was added was free. */
  readonly #wanted: WantedKey[];
  /** What it was asked for last. */
  #asked: readonly WantedKey[];
  readonly #keys = new Map<string, TakenKey>();
  #done: TakeDone;
  /** How many keys it has taken, and how many of these are being read or were. */
  #takenCount = 0;
  #readCount = 0;
  #isInLine = false;
  #isEntering = false;
  #isReading = false;
  #hasEnded = false;
  #failure: Failure | undefined;
  #taken: Taken | undefined;
  /** Of strict keys: one for each time that it was asked, and for how many keys these are or will be. */
  readonly #given: KeysGiven[] = [];
  #givenCount = 0;

  constructor(
    node: Coordination,
    names: Set<string>,
    readonly owner: NodeId,
    readonly life: string | undefined,
    readonly id: number,
    wanted: readonly WantedKey[],
    done: TakeDone,
  ) {
    this.#node = node;
    this.#names = names;
    this.#asked = wanted;
    this.#wanted = [...wanted].sort((a, b) => (a.address.name < b.address.name ? -1 : 1));
    this.#done = done;
    this.#beganUs = node.world.clock.monotonicUs();
    this.atUs = this.#beganUs;
  }

  /** From now on `done` gets the answer. */
  answer(done: TakeDone): void {
    this.#done = done;
    if (this.#taken !== undefined || this.#failure !== undefined) done(this.#failure, this.#taken);
  }

  /** Whether it has not got all its keys yet. */
  get isWaiting(): boolean {
    return this.#taken === undefined;
  }

  /** Takes more keys, which are free. */
  add(wanted: readonly WantedKey[], done: TakeDone): void {
    this.#wanted.push(...wanted);
    this.#asked = wanted;
    this.#taken = undefined;
    this.#done = done;
    this.goOn();
  }

  /** Commands of other nodes are not to wait until they count as lost. */
  lookWhetherLong(): void {
    const { turns, world } = this.#node;
    if (this.#isLong || world.clock.monotonicUs() - this.#beganUs < OPENING_MS * 1000) return;
    this.#isLong = true;
    for (const { address } of this.#wanted.slice(0, this.#takenCount)) turns.takesLong(address);
  }

  /** Of the key whose line it enters, or waits in. */
  get address(): Address | undefined {
    return this.#wanted[this.#takenCount]?.address;
  }

  /** Another node leads one of the keys. */
  goesElsewhere(): void {
    const name = this.#nameAt(this.#takenCount);
    this.#isInLine = false;
    this.givesNone();
    this.end();
    this.#node.keyLines.leave(name);
  }

  /** Whether one of its keys is meant, by the name of its address. */
  wants(isMeant: (key: string) => boolean): boolean {
    return this.#wanted.some(({ address }) => isMeant(address.name));
  }

  /** Whoever waits for the keys asks anew. */
  givesNone(): void {
    if (this.isWaiting && this.#failure === undefined) this.#done(undefined, undefined);
  }

  addresses(): readonly Address[] {
    return Array.from(this.#keys.values(), ({ address }) => address);
  }

  has(address: Address): boolean {
    return this.#keys.has(address.owner.name);
  }

  /**
   * What the transaction writes, or has written, and this node lacks, stands beside what this node makes of its keys from now on.
   * `missed`: such rows, as far as they are known.
   */
  async renounce(missed: readonly ChangedKey[]): Promise<void> {
    const { turns, forwarding, keyLines, replica, world } = this.#node;
    const addresses = [...this.#keys.values(), ...missed].map(({ address }) => address);
    const unknown = addresses.filter((address) => replica.peek(address) === undefined);
    await Promise.all(
      unknown.map((address) => new Promise<void>((loaded) => replica.load(address, { loaded: () => loaded() }))),
    );
    replica.mintAnew(addresses);
    const untilUs = world.clock.monotonicUs() + 2 * forwarding.withinMs * 1000;
    keyLines.mayLack(untilUs);
    for (const { owner } of addresses) turns.mayLack(owner);
  }

  /** Enters the lines one after the other. If a line is free, its turn comes during the call. */
  goOn(): void {
    if (this.#isEntering) return;
    this.#isEntering = true;
    while (!this.#isInLine && !this.#hasEnded && this.#takenCount < this.#wanted.length) {
      this.#isInLine = true;
      this.#node.keyLines.enter(this.#nameAt(this.#takenCount), this);
    }
    this.#isEntering = false;
    if (this.#takenCount < this.#wanted.length || this.#hasEnded) return;
    if (this.#asked[0]?.isStrict === true) void this.#giveStrict();
    else this.#readSome();
  }

  async #giveStrict(): Promise<void> {
    if (this.#givenCount === this.#wanted.length) return;
    this.#givenCount = this.#wanted.length;
    const given = (await this.#node.strict.give(this.#asked.map(({ address }) => address))) ?? LEAD_GONE;
    if ('code' in given) this.#fail(given);
    else if (!this.#hasEnded) {
      this.#given.push(given);
      this.#readSome();
    }
  }

  begin(): void {
    const name = this.#nameAt(this.#takenCount);
    this.#isInLine = false;
    if (this.#hasEnded) {
      this.#node.keyLines.leave(name);
      return;
    }
    this.#takenCount++;
    this.#names.add(name);
    this.goOn();
  }

  /** Gives all keys back. */
  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    if (!this.isLetGo) for (const given of this.#given) given.isLost();
    for (let at = 0; at < this.#takenCount; at++) {
      const name = this.#nameAt(at);
      if (this.#isLong) this.#node.turns.isOver(this.#wanted[at].address);
      this.#names.delete(name);
      this.#node.keyLines.leave(name);
    }
  }

  #nameAt(at: number): string {
    return this.#wanted[at]?.address.name ?? '';
  }

  #readSome(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    const node = this.#node;
    const together = new GetsTogether<Address>(node, this.#onRead);
    while (this.#readCount < this.#wanted.length && this.#readCount - this.#keys.size < KEYS_READ_AT_ONCE) {
      const wanted = this.#wanted[this.#readCount++];
      if (wanted === undefined) break;
      const { address, reads, isStrict } = wanted;
      const keyspace = node.keyspaces.ofRow(address);
      if (!reads || isStrict === true || this.#isReadThere(wanted)) this.#load(address, undefined);
      else if (!together.takes(address, keyspace, node.routes.placement(address.partition, keyspace.n), address)) {
        new GetOperation(node, address, address, this.#onRead, keyspace).start();
      }
    }
    this.#isReading = false;
    together.start();
    if (this.#keys.size === this.#wanted.length) this.#finish();
  }

  /** Whether the transaction's node held the same just now: then two replicas are read. */
  #isReadThere({ address, held }: WantedKey): boolean {
    if (held === undefined) return false;
    const { counters, keyLines, keyspaces, leads, replica, routes, world } = this.#node;
    const { n, r } = keyspaces.ofRow(address);
    const placement = routes.placement(address.partition, n);
    const local = replica.peek(address);
    if (local === undefined || Math.min(r, placement.n) > 2 || !replica.serves(address.partition)) return false;
    const isSame = held.fingerprint === (local === null ? 0 : replica.fingerprint(address, local));
    if (!isSame || !isAmongPrimaries(placement, this.owner) || !keyLines.countsSeen(world.clock)) return false;
    if (!leads.countsSeen(placement, held.atUs)) return false;
    counters.coordinated_gets++;
    return true;
  }

  readonly #onRead = (address: Address, failure: Failure | undefined, object: ObjectBytes | undefined): void => {
    if (failure === undefined) this.#load(address, object);
    else this.#fail(failure);
  };

  /** `read`: what other replicas hold. */
  #load(address: Address, read: ObjectBytes | undefined): void {
    const { replica } = this.#node;
    const local = replica.peek(address);
    if (local !== undefined) this.#took(address, local, read);
    else {
      // The memory of what was read may be used again meanwhile.
      const copy = read && Buffer.from(read);
      replica.load(address, { loaded: (failure) => (failure ? this.#fail(failure) : this.#load(address, copy)) });
    }
  }

  #took(address: Address, local: ObjectBytes | null, read: ObjectBytes | undefined): void {
    // The key may have been given back while it was read.
    if (this.#hasEnded) return;
    const { turns, identity, replica } = this.#node;
    const survivors = read && replica.survivorsOf(address.db, read);
    const object = local === null || survivors === undefined ? (local ?? survivors) : joinBytes(local, survivors);
    const isLarge = object !== undefined && newestKind(object) === LARGE;
    // Elements that this node does not hold are written under it too.
    const minting = replica.mintingActor(isLarge ? null : local);
    // Copies, because later writes may reuse the memory.
    const actor = minting === identity.actorBytes ? minting : Buffer.from(minting);
    const copy = object === undefined ? null : Buffer.from(objectAlone(object));
    // Of several values another one may be the newest.
    if (copy === null || (!isLarge && siblingCount(copy) <= 1)) {
      this.#tookObject(address, { object: copy }, actor);
      return;
    }
    const wanted = this.#wanted.find((one) => one.address === address);
    // Nobody looks at what is only overwritten.
    if (wanted?.reads === false) {
      this.#tookObject(address, { object: copy }, actor);
      return;
    }
    void turns.give(address, copy, wanted?.rows).then((given) => {
      if ('code' in given) this.#fail(given);
      else this.#tookObject(address, given, actor);
    });
  }

  #tookObject(
    address: Address,
    { object, summary, atLead }: Pick<TakenKey, 'object' | 'summary' | 'atLead'>,
    actor: Buffer,
  ): void {
    const absentEpoch = epochOfFlush(this.#node.replica.flushedUpTo(address.db));
    this.#keys.set(address.name, { address, object, actor, absentEpoch, summary, atLead });
    this.#readSome();
  }

  #finish(): void {
    if (this.#hasEnded || this.#taken !== undefined) return;
    const keys = this.#asked.flatMap(({ address }) => this.#keys.get(address.name) ?? []);
    const given = this.#given.at(-1);
    if (given?.isFlushed() === true) {
      this.#fail(LEAD_GONE);
      return;
    }
    this.#taken = { counter: this.#node.hybridClock.next(), keys, terms: given?.terms };
    this.#done(undefined, this.#taken);
  }

  #fail(failure: Failure): void {
    if (this.#failure !== undefined || this.#hasEnded) return;
    this.#failure = failure;
    this.#done(failure, undefined);
  }
}
