/** Who votes on the keys of a place, and what they vote on. Pure. */
import type { FinalRow } from '../quorum/write-all.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';

/** The keys of a partition whose keyspaces have the same N, as one number. */
export type StrictPlace = number & { readonly brand: 'StrictPlace' };

const PLACES_AN_N = 2 ** 16;

export function strictPlace(partition: Partition, n: number): StrictPlace {
  return (n * PLACES_AN_N + partition) as StrictPlace;
}

export function partitionIn(place: StrictPlace): Partition {
  return (place % PLACES_AN_N) as Partition;
}

export function nIn(place: StrictPlace): number {
  return Math.floor(place / PLACES_AN_N);
}

/** A node with one data folder (`folders.ts`). With another folder it is somebody else. */
export interface Voter {
  readonly id: NodeId;
  readonly folder: number;
}

/** One list; or, while the voters change, the old one and the new one. */
export type Voters = readonly (readonly Voter[])[];

/** What a lead has installed. The voters are the same for a whole epoch. */
export interface Terms {
  readonly epoch: number;
  readonly voters: Voters;
}

/** The nodes that have agreed to something, each with its folder. */
export type Agreed = ReadonlyMap<NodeId, number>;

/** A counter of the hybrid clock, a space, and the folder of the node that has made the vote. */
export type VoteId = string;

/** What a transaction wants to write. It is committed if a majority of each of its places has it. */
export interface Vote {
  readonly id: VoteId;
  /** Of all keys that it has read or written: the epoch in which it was given them. */
  readonly epochs: ReadonlyMap<StrictPlace, number>;
  /** Final. Without rows a vote only asks whether the epochs still hold, and is not kept. */
  readonly rows: readonly FinalRow[];
}

export function counterIn(id: VoteId): number {
  return Number.parseInt(id, 10);
}

/** Whether more than half of each list has agreed. */
export function isMajority(voters: Voters, agreed: Agreed): boolean {
  for (const list of voters) {
    let count = 0;
    for (const { id, folder } of list) if (agreed.get(id) === folder) count++;
    if (2 * count <= list.length) return false;
  }
  return true;
}

/** Whether a majority would agree if these nodes did. */
export function mayBeMajority(voters: Voters, agrees: (id: NodeId) => boolean): boolean {
  return voters.every((list) => 2 * list.filter(({ id }) => agrees(id)).length > list.length);
}

export function idsOf(voters: Voters): NodeId[] {
  return [...new Set(voters.flatMap((list) => list.map(({ id }) => id)))];
}

export function isSameList(one: readonly Voter[], other: readonly Voter[]): boolean {
  const isInOther = ({ id, folder }: Voter): boolean => other.some((each) => each.id === id && each.folder === folder);
  return one.length === other.length && one.every(isInOther);
}

/** Who has agreed to something, for each of some places. */
export class Agreements {
  readonly #agreed = new Map<StrictPlace, Map<NodeId, number>>();

  add(place: StrictPlace, { id, folder }: Voter): void {
    const agreed = this.#agreed.get(place) ?? new Map<NodeId, number>();
    this.#agreed.set(place, agreed.set(id, folder));
  }

  of(place: StrictPlace): Agreed {
    return this.#agreed.get(place) ?? new Map();
  }

  /** Whether each of these places has its majority. */
  areEnough(terms: Iterable<readonly [StrictPlace, Terms]>): boolean {
    for (const [place, { voters }] of terms) if (!isMajority(voters, this.of(place))) return false;
    return true;
  }
}
