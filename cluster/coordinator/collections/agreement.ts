/** Whether other replicas have the same elements of a large collection as this node. What differs is exchanged. */
import { ask, getFrom, putTo } from '../../background/peer-calls.js';
import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import { inParts } from '../../in-parts.js';
import type { Target } from '../../placement/target.js';
import { StoreError } from '../../ports/store.js';
import { encodeSameQuestion, type HeldVersion, isSame as isSameVersion } from '../../quorum/same-versions.js';
import { BUFFER, STORED } from '../../replica/replica.js';
import { whenKnown } from '../../replica/when-known.js';
import type { Address } from '../../ring/address.js';
import { versionFingerprint } from '../../version/encoded.js';
import { MalformedFields } from '../../wire/byte-fields.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND } from '../../wire/queries.js';
import type { Coordination } from '../coordination.js';
import { hiddenBy } from './element-rows.js';
import {
  AGREE_PAUSE_MS,
  AGREE_TRIES_MAX,
  AGREED_FOR_US,
  AGREED_MAX,
  EXCHANGE_FROM_TRY,
  EXCHANGED_AT_ONCE,
  NAMES_A_PAGE,
} from './limits.js';
import {
  decodeMissed,
  decodeNames,
  decodeSummary,
  encodeQuestion,
  type MissedRows,
  type NamedVersion,
} from './summary-message.js';

const NONE_MISSED: MissedRows = { next: 0, rows: [] };

export class Agreement {
  readonly #node: Coordination;
  /**
   * By the name of the collection's address: until then nobody asks the others again. While all can reach each other, all writes come through
   * this node.
   */
  readonly #untilUs = new Map<string, number>();

  constructor(node: Coordination) {
    this.#node = node;
  }

  /** Whether others have agreed lately. */
  holds({ name }: Address): boolean {
    return this.#node.world.clock.monotonicUs() < (this.#untilUs.get(name) ?? 0);
  }

  ends({ name }: Address): void {
    this.#untilUs.delete(name);
  }

  /** Counts the elements of the own replica. Those that are asked next may have to count theirs too, and begin now. Rejects with `StoreError`. */
  counted(address: Address): Promise<Summary> {
    const { peers, needed } = this.#readers(address);
    for (const peer of peers.slice(0, needed - 1)) void summaryAt(this.#node, { peer }, address);
    return this.#node.replica.elements.summary(address);
  }

  /** Whom to ask. One that has just started comes last: it may have to count for seconds. `needed` includes this node. */
  #readers(address: Address): { readonly peers: readonly Peer[]; readonly needed: number } {
    const { keyspaces, leads, routes } = this.#node;
    const keyspace = keyspaces.ofRow(address);
    const { targets, n } = routes.placement(address.partition, keyspace.n);
    const primaries = targets.slice(0, n).sort((a, b) => Number(leads.hasAll(b)) - Number(leads.hasAll(a)));
    const peers = primaries.flatMap(({ peer }) => (peer?.reachable() === true ? [peer] : []));
    return { peers, needed: Math.min(keyspace.r, n) };
  }

  /**
   * Resolves once R - 1 other replicas have the same elements. 'changed': that of this node have changed meanwhile. `mayExchange`: what differs is
   * exchanged, which can take seconds where a node has been away.
   */
  async ofAll(address: Address, own: Summary, mayExchange = true): Promise<Failure | 'changed' | undefined> {
    // The lead of a strict key has compared it with the voters.
    if (this.holds(address) || this.#node.strict.covers(address)) return undefined;
    const untilUs = this.#node.world.clock.monotonicUs() + AGREED_FOR_US;
    const failure = await this.#agree(address, own, mayExchange);
    if (failure !== undefined) return failure;
    // What others had and this node lacked is here now.
    if (!isSame(own, await this.#node.replica.elements.summary(address))) return 'changed';
    if (this.#untilUs.size >= AGREED_MAX) this.#untilUs.clear();
    this.#untilUs.set(address.name, untilUs);
    return undefined;
  }

  /**
   * Whether R - 1 other replicas have the same of these elements, whatever else of the collection differs. What differs of them is exchanged. False:
   * too few say so.
   */
  async ofRows(owner: Address, rows: readonly Address[]): Promise<boolean> {
    if (this.holds(owner)) return true;
    const { replica } = this.#node;
    const { peers, needed } = this.#readers(owner);
    let agreed = 1;
    for (const peer of peers) {
      if (agreed >= needed) return true;
      if (!peer.reachable()) continue;
      const failure = await new Promise<Failure | undefined>((resolve) => whenKnown(replica, rows, resolve));
      if (failure !== undefined) return false;
      const held = rows.map((address): HeldVersion => {
        const object = replica.peek(address);
        return { address, fingerprint: object ? replica.fingerprint(address, object) : 0 };
      });
      const answer = await ask(peer, QUERY_KIND.sameVersions, encodeSameQuestion(held).subarray(1));
      if (typeof answer === 'string' || answer.length < rows.length) continue;
      const differing = rows.filter((_, index) => !isSameVersion(answer, index));
      const taken = await Promise.all(differing.map((row) => this.#exchangeRow(peer, row)));
      if (taken.every(Boolean)) agreed++;
    }
    return agreed >= needed;
  }

  async #agree(address: Address, own: Summary, mayExchange: boolean): Promise<Failure | undefined> {
    let { peers, needed } = this.#readers(address);
    let agreed = 1;
    for (let tries = 0; tries < AGREE_TRIES_MAX && agreed < needed && peers.length > 0; tries++) {
      const late: Peer[] = [];
      for (const peer of peers) {
        if (agreed >= needed) break;
        const answer = await this.#compare(peer, address, own, mayExchange);
        if (answer === 'same') agreed++;
        else if (answer === 'late' && peer.reachable()) late.push(peer);
      }
      peers = late;
    }
    return agreed >= needed ? undefined : { code: 'ReadQuorumNotMet', answered: agreed, needed };
  }

  /** Whether a peer has the same elements. What differs is exchanged. */
  async with(peer: Peer, address: Address, own: Summary): Promise<boolean> {
    return (await this.#compare(peer, address, own, true)) === 'same';
  }

  async #compare(
    peer: Peer,
    address: Address,
    own: Summary,
    mayExchange: boolean,
  ): Promise<'same' | 'late' | undefined> {
    const { replica, world } = this.#node;
    for (let tries = 0; tries < AGREE_TRIES_MAX; tries++) {
      const theirs = await summaryAt(this.#node, { peer }, address);
      if (theirs === undefined || theirs === 'late') return theirs;
      if (isSame(theirs, tries === 0 ? own : await replica.elements.summary(address))) return 'same';
      // Where this node has just been away, the others know what it has missed.
      if (mayExchange && tries === 0 && (await this.#catchUp(address))) continue;
      if (!mayExchange && tries >= EXCHANGE_FROM_TRY) return undefined;
      // Rows that it has to load first may be under way.
      if (tries >= EXCHANGE_FROM_TRY) {
        await this.#exchange(peer, address);
        // A replica that had no row has not noted what the head hides.
        hideByOwnHead(this.#node, address);
      }
      await new Promise<void>((resolve) => void world.timers.after(AGREE_PAUSE_MS, resolve));
    }
    return undefined;
  }

  /** Takes the rows that other nodes have noted for this node, and gives them those noted for them. Returns whether there were any. */
  async #catchUp(address: Address): Promise<boolean> {
    const { keyspaces, routes } = this.#node;
    const { targets, n } = routes.placement(address.partition, keyspaces.ofRow(address).n);
    let count = 0;
    // Others may have stood in for them.
    for (const { peer } of targets.slice(0, 2 * n)) {
      if (peer?.reachable() === true) count += await this.#catchUpWith(peer, address);
    }
    return count > 0;
  }

  async #catchUpWith(peer: Peer, address: Address): Promise<number> {
    const { hints, routes } = this.#node;
    const missed = hints.missedElements(peer.id, address);
    for (const some of inParts(missed, EXCHANGED_AT_ONCE)) {
      await Promise.all(some.map((row) => this.#exchangeRow(peer, row)));
    }
    let count = missed.length;
    for (let from = 0; ; ) {
      const question = encodeQuestion({ kind: 'missed', owner: address, from }, routes.partitionCount);
      const answer = await ask(peer, QUERY_KIND.collection, question);
      const { next, rows } = typeof answer === 'string' ? NONE_MISSED : readMissed(answer);
      await Promise.all(rows.map(({ name, object }) => this.#merged(address.element(name), object)));
      count += rows.length;
      if (next === 0) return count;
      from = next;
    }
  }

  /** Resolves to whether the own replica has taken the object. A row that is not in memory has to be read first. */
  #merged(row: Address, object: Buffer): Promise<boolean> {
    return new Promise((resolve) => {
      const stored = (failure: Failure | undefined): void => resolve(failure === undefined);
      if (this.#node.replica.merge(row, object, BUFFER, { stored }) === STORED) resolve(true);
    });
  }

  /** Brings both replicas what only the other one has. */
  async #exchange(peer: Peer, address: Address): Promise<void> {
    const { replica, routes } = this.#node;
    // It says which elements count.
    await this.#exchangeRow(peer, address);
    let from = '';
    for (;;) {
      const question = encodeQuestion({ kind: 'names', owner: address, from }, routes.partitionCount);
      const answer = await ask(peer, QUERY_KIND.collection, question);
      if (typeof answer === 'string' || answer.length === 0) return;
      const theirs = readNames(answer);
      const isLast = theirs.length < NAMES_A_PAGE;
      const to = isLast ? undefined : `${theirs.at(-1)?.name}\0`;
      const range = { from, ...(to !== undefined && { to }), isShown: true, most: Number.POSITIVE_INFINITY };
      const ours = await replica.elements.read(address, range);
      const others = new Map(theirs.map(({ name, fingerprint }) => [name, fingerprint]));
      const differing: string[] = [];
      for (const { name, object } of ours) {
        if (others.get(name) !== versionFingerprint(object)) differing.push(name);
        others.delete(name);
      }
      differing.push(...others.keys());
      for (let at = 0; at < differing.length; at += EXCHANGED_AT_ONCE) {
        const some = differing.slice(at, at + EXCHANGED_AT_ONCE);
        await Promise.all(some.map((name) => this.#exchangeRow(peer, address.element(name))));
      }
      if (to === undefined) return;
      from = to;
    }
  }

  /** Resolves to whether this node has what the peer has of the row. */
  async #exchangeRow(peer: Peer, row: Address): Promise<boolean> {
    const { replica } = this.#node;
    const load = (): Promise<void> => new Promise((resolve) => replica.load(row, { loaded: () => resolve() }));
    if (replica.peek(row) === undefined) await load();
    const held = replica.peek(row);
    const copy = await getFrom(peer, row, held ? versionFingerprint(held) : 0);
    if (copy === 'same') return true;
    if (copy !== 'nothing' && !Buffer.isBuffer(copy)) return false;
    if (copy !== 'nothing' && !(await this.#merged(row, copy))) return false;
    const joined = replica.peek(row);
    if (joined === undefined || joined === null) return true;
    // Where this node lacked something, they have all of it already.
    const isTheirs = Buffer.isBuffer(copy) && versionFingerprint(joined) === versionFingerprint(copy);
    if (!isTheirs) await putTo(peer, row, joined, BUFFER);
    return true;
  }
}

/** What deleted collections have left under the key does not count. Its row has to be in memory. */
export function hideByOwnHead({ replica, world }: Coordination, owner: Address): void {
  const hidden = hiddenBy(replica.peek(owner) ?? null, world.clock.nowMs());
  if (hidden !== undefined) replica.elements.hide(owner, hidden);
}

function readMissed(answer: Buffer): MissedRows {
  try {
    return decodeMissed(answer);
  } catch (error) {
    if (error instanceof MalformedFields) return NONE_MISSED;
    throw error;
  }
}

function readNames(answer: Buffer): NamedVersion[] {
  try {
    return decodeNames(answer);
  } catch (error) {
    if (error instanceof MalformedFields) return [];
    throw error;
  }
}

/**
 * What a replica has of the elements of a collection. Undefined: it gives no answer now. 'late': it may still count them. With a million rows that
 * takes longer than a request may.
 */
export async function summaryAt(
  { replica, routes }: Coordination,
  { peer }: Pick<Target, 'peer'>,
  owner: Address,
): Promise<Summary | 'late' | undefined> {
  if (peer === undefined) {
    return replica.elements.summary(owner).catch((error: unknown) => {
      if (error instanceof StoreError) return undefined;
      throw error;
    });
  }
  const answer = await ask(
    peer,
    QUERY_KIND.collection,
    encodeQuestion({ kind: 'summary', owner }, routes.partitionCount),
  );
  if (answer === 'timeout') return 'late';
  return typeof answer === 'string' || answer.length === 0 ? undefined : decodeSummary(answer);
}

export function isSame(a: Summary, b: Summary | 'late' | undefined): boolean {
  return typeof b === 'object' && a.count === b.count && a.sum === b.sum;
}
