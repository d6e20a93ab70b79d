/** Core types of strict mode: replication groups, voters, epoch configurations and prepared writes. No I/O. */
import type { FinalRow } from '../quorum/write-all.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';

/** A replication group: the keys of one partition that have the same N. Packed into one number. */
export type StrictGroup = number & { readonly brand: 'StrictPlace' };

const GROUPS_PER_N = 2 ** 16;

export function strictGroup(partition: Partition, n: number): StrictGroup {
  return (n * GROUPS_PER_N + partition) as StrictGroup;
}

export function partitionIn(group: StrictGroup): Partition {
  return (group % GROUPS_PER_N) as Partition;
}

export function nIn(group: StrictGroup): number {
  return Math.floor(group / GROUPS_PER_N);
}

/**
 * A node and its data directory id (see `directory-ids.ts`). The same node with another directory is a different voter.
 */
export interface Voter {
  readonly id: NodeId;
  readonly dirId: number;
}

/** One voter list, or the old and the new list during a voter change (joint consensus). */
export type Voters = readonly (readonly Voter[])[];

/** The configuration that a leader installs. The voters are fixed for the epoch. */
export interface EpochConfig {
  readonly epoch: number;
  readonly voters: Voters;
}

/** The nodes that acknowledged a request, with their data directory ids. */
export type Agreed = ReadonlyMap<NodeId, number>;

/** A hybrid clock counter, a space, and the coordinator's data directory id. */
export type PrepareId = string;

/** A transaction's proposed writes. It is committed once a majority in each of its groups has stored it. */
export interface PreparedWrite {
  readonly id: PrepareId;
  /** For each group that the transaction read or wrote, the epoch in which its locks were granted. */
  readonly epochs: ReadonlyMap<StrictGroup, number>;
  /** The final rows to store. If empty, the request only confirms that the epochs are current, and is not persisted. */
  readonly rows: readonly FinalRow[];
}

export function counterIn(id: PrepareId): number {
  return Number.parseInt(id, 10);
}

/** Whether more than half of each list has agreed. */
export function isMajority(voters: Voters, agreed: Agreed): boolean {
  for (const list of voters) {
    let count = 0;
    for (const { id, dirId } of list) if (agreed.get(id) === dirId) count++;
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
  const isInOther = ({ id, dirId }: Voter): boolean => other.some((each) => each.id === id && each.dirId === dirId);
  return one.length === other.length && one.every(isInOther);
}

/** Collects acknowledgements per replication group. */
export class Agreements {
  readonly #agreed = new Map<StrictGroup, Map<NodeId, number>>();

  add(group: StrictGroup, { id, dirId }: Voter): void {
    const agreed = this.#agreed.get(group) ?? new Map<NodeId, number>();
    this.#agreed.set(group, agreed.set(id, dirId));
  }

  of(group: StrictGroup): Agreed {
    return this.#agreed.get(group) ?? new Map();
  }

  haveMajorities(config: Iterable<readonly [StrictGroup, EpochConfig]>): boolean {
    for (const [group, { voters }] of config) if (!isMajority(voters, this.of(group))) return false;
    return true;
  }
}
