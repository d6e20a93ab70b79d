/**
 * Decides whether only the first primary of the list may coordinate a forwarded operation, and otherwise which one will
 * probably answer first. Changes need the first one, because they run one at a time for each key.
 */

import type { Placement } from '../placement/placement.js';
import { firstReachable, type Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { LATE_MIN_US } from '../quorum/hedge.js';
import { nextPrimary } from '../quorum/replica-choice.js';
import type { Peer } from '../wire/peer.js';
import type { ForwardedRequest } from './forwarded.js';

/** With less time than this to begin a put, a coordinator would be passed over too often because of ordinary delays. */
const BEGIN_WITHIN_MIN_US = 20_000;

/**
 * Whether any primary can coordinate as well as the first: gets, if their quorum overlaps with that of earlier writes, and
 * puts, if it overlaps with that of later gets.
 */
export function mayCoordinate(node: QuorumDependencies, { kind, address }: ForwardedRequest): boolean {
  if (kind === 'modify') return false;
  const { r, w, n } = node.keyspaces.ofRow(address);
  return r + w > n;
}

/** The primary that will probably answer first, if the first one of the list is late. */
export function fasterPrimary(
  node: QuorumDependencies,
  placement: Placement,
  request: ForwardedRequest,
): Target | undefined {
  if (!mayCoordinate(node, request)) return undefined;
  const { targets, n } = placement;
  const nowUs = node.world.clock.monotonicUs();
  const first = firstReachable(targets, n);
  if (first?.peer === undefined || first.peer.expectedUs(nowUs) < LATE_MIN_US) return undefined;
  const target = targets[nextPrimary(placement, 0, nowUs)];
  return target?.peer === undefined ? undefined : target;
}

/**
 * How long after `nowUs` the peer may begin the operation, in ms. This is short if another primary can also take a put,
 * so that the put runs elsewhere soon if its coordinator dies.
 */
export function beginWithinMs(node: QuorumDependencies, request: ForwardedRequest, peer: Peer, nowUs: number): number {
  if (request.kind !== 'put' || !mayCoordinate(node, request)) return Number.POSITIVE_INFINITY;
  return Math.ceil(Math.max(node.hedges.patienceUs(peer, nowUs), BEGIN_WITHIN_MIN_US) / 1000);
}
