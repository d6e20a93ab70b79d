/** What all parts of this folder need of their node. */

import type { Pause } from '../background/pause.js';
import type { LargeCollections } from '../collections/large-collections.js';
import type { LockTable } from '../executor/lock-table.js';
import type { Failure } from '../failure.js';
import type { Membership } from '../membership/membership.js';
import type { PeerSet } from '../membership/peers.js';
import type { Placement } from '../placement/placement.js';
import { firstReachable } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { ExchangeNode } from '../repair/anti-entropy/exchange-node.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { LongAnswers } from '../routing/long-answers.js';
import type { Session } from '../routing/session.js';
import type { Calls } from './calls.js';
import type { StrictDisk } from './disk.js';
import type { Folders } from './folders.js';
import type { Questions } from './questions.js';
import { nIn, partitionIn, type StrictPlace, strictPlace } from './terms.js';

export interface StrictNode extends QuorumDependencies, StrictBase, Pick<ExchangeNode, 'forest' | 'governor'> {
  readonly self: NodeId;
  readonly membership: Membership;
  readonly peers: PeerSet;
  readonly databases: Databases;
  readonly disk: StrictDisk;
  readonly folders: Folders;
  readonly questions: Questions;
  readonly calls: Calls;
  /** Ends when the node stops. */
  readonly pause: Pause;
}

export function placeOf({ keyspaces }: QuorumDependencies, address: Address): StrictPlace {
  return strictPlace(address.partition, keyspaces.ofRow(address).n);
}

/** Where the ring wants the keys. */
export function placementOf({ routes }: QuorumDependencies, place: StrictPlace): Placement {
  return routes.placement(partitionIn(place), nIn(place));
}

/** The nodes that the ring gives the rows of a place: its primaries, and those between which it moves. */
export function writtenOf(node: QuorumDependencies, place: StrictPlace): NodeId[] {
  const { targets, written } = placementOf(node, place);
  return targets.slice(0, written).map(({ id }) => id);
}

/** Who should lead the place, as far as this node knows. To be wrong about that costs time, and nothing else. */
export function leadOfPlace(node: QuorumDependencies, place: StrictPlace): NodeId | undefined {
  if (!node.keyspaces.ns.includes(nIn(place))) return undefined;
  const placement = placementOf(node, place);
  return (node.leads.leadOf(placement) ?? firstReachable(placement.targets, placement.n))?.id;
}

/** Whether more than half of the primaries of a place are among these nodes. Nearly always they are its voters. */
export function hasPrimaries(node: QuorumDependencies, place: StrictPlace, isThere: (id: NodeId) => boolean): boolean {
  const { targets, n } = placementOf(node, place);
  let count = 0;
  for (let at = 0; at < n; at++) if (isThere(targets[at].id)) count++;
  return 2 * count > n;
}

export function noMajority(place: StrictPlace): Failure {
  return { code: 'Unavailable', reason: `no majority of the voters of partition ${partitionIn(place)} answers` };
}

/** What the implementation of strict keyspaces is built on. */
export interface StrictBase {
  readonly table: LockTable;
  readonly large: LargeCollections;
  readonly longAnswers: LongAnswers;
  /** The locks of strict batches. */
  grants(): { readonly hasGrants: boolean; unlock(owner: NodeId, id: number): void };
  openSession(): Session;
}
