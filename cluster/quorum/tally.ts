/**
 * HOT PATH. Counts the responses to one quorum read or write. It sends nothing, and does not know what is read or
 * written.
 */

import { areIndependent, type Copy, type SecondMachine } from '../placement/machines.js';

export const QUORUM_MET = 0;
/** The outcome depends on responses that are still outstanding. */
export const QUORUM_PENDING = 1;
/** The quorum cannot be met, even if every outstanding response succeeds. */
export const QUORUM_FAILED = 2;

export type Verdict = typeof QUORUM_MET | typeof QUORUM_PENDING | typeof QUORUM_FAILED;

/**
 * While a partition moves, a write also goes to its *transitional* replicas: receivers and retiring holders. It waits
 * for one more acknowledgement for each of them that is reachable, as long as that is possible. Any N of the old and
 * new replicas then include W that have the write (see `placement/placement.ts`).
 */
export class Tally {
  #outstanding = 0;
  #regular = 0;
  #transitional = 0;
  #transitionalAwaited = 0;
  #zones: Set<string> | undefined;
  #copies: Copy[] | undefined;
  #secondMachine: SecondMachine = 'ignored';

  /** `isSloppy`: transitional replicas count towards the quorum, as fallbacks do. */
  constructor(
    private readonly isSloppy: boolean,
    readonly zonesNeeded = 0,
  ) {}

  /** The number of zones that have responded successfully. */
  get zones(): number {
    return this.#zones?.size ?? 0;
  }

  /** Whether the write should be on two machines, and is not yet. */
  get lacksMachine(): boolean {
    return this.#secondMachine !== 'ignored';
  }

  /** The copies that were counted while the write lacked a machine. */
  get copies(): readonly Copy[] {
    return this.#copies ?? [];
  }

  /** Requests that have neither succeeded nor failed. */
  get outstanding(): number {
    return this.#outstanding;
  }

  /** Successful responses of all kinds of replica. */
  get successes(): number {
    return this.#regular + this.#transitional;
  }

  /** The maximum number of successes from primaries and fallbacks if no more requests are sent. */
  get attainable(): number {
    return this.#regular + this.#outstanding;
  }

  /** Must be called before the requests are sent, because a peer may respond during the call that sends one. */
  expect(requests: number): void {
    this.#outstanding += requests;
  }

  /** Sets how many of the expected responses come from reachable transitional replicas. */
  awaitTransitional(replicas: number): void {
    this.#transitionalAwaited = replicas;
  }

  /** Must be called before the first response. */
  expectMachines(second: SecondMachine): void {
    this.#secondMachine = second;
  }

  /** Records the machines of a successful response (see `Copy`), in addition to counting the response. */
  countMachine(machine: string, destination = machine): void {
    const copy = { machine, destination };
    this.#copies ??= [];
    if (this.#copies.some((other) => areIndependent(copy, other))) this.#secondMachine = 'ignored';
    else this.#copies.push(copy);
  }

  /** A primary, or a fallback in place of one, has responded successfully. */
  count(): void {
    this.#outstanding--;
    this.#regular++;
  }

  /** Records the zone of a successful response, in addition to counting the response. */
  countZone(zone: string | undefined): void {
    if (zone === undefined) return;
    this.#zones ??= new Set();
    this.#zones.add(zone);
  }

  countTransitional(): void {
    this.#outstanding--;
    this.#transitional++;
  }

  /** A request has failed, or its response does not count towards the quorum. */
  discard(): void {
    this.#outstanding--;
  }

  /** `quorum`: R or W, at most the number of primaries. */
  verdict(quorum: number): Verdict {
    const { successes } = this;
    const counted = this.isSloppy ? successes : this.#regular;
    if (counted < quorum) return counted + this.#outstanding < quorum ? QUORUM_FAILED : QUORUM_PENDING;
    if (this.zones < this.zonesNeeded) return this.#outstanding === 0 ? QUORUM_FAILED : QUORUM_PENDING;
    if (this.lacksMachine && this.#outstanding > 0) return QUORUM_PENDING;
    if (this.#secondMachine === 'required') return QUORUM_FAILED;
    const wanted = quorum + this.#transitionalAwaited;
    return successes >= wanted || successes + this.#outstanding < wanted ? QUORUM_MET : QUORUM_PENDING;
  }
}
