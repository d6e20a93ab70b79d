/**
 * Agreement on the placement of the founders' ring. A founder with an empty directory that reaches no other cannot tell
 * a new cluster from one that an earlier release created, so its choice is tentative. Two nodes that differ exchange
 * nothing until the one with the lower rank has taken the other's scheme:
 *
 * ```
 *   3   scattered               also every node of an earlier release, which could not change
 *   2   neighbours
 *   1   scattered, tentative
 *   0   neighbours, tentative
 * ```
 *
 * The scheme is not an event, because earlier releases would store it without following it.
 */
import type { PlacementScheme } from '../ring/ring.js';
import type { ClusterView } from './cluster-view.js';
import { foundersOf } from './membership-log.js';

export interface FoundingScheme {
  readonly scheme: PlacementScheme;
  readonly isTentative: boolean;
}

/** The scheme is tentative until a majority of the founders have shared it, as their ownership records show. */
export function foundingSchemeOf({ foundedWith, history, ownerships }: ClusterView): FoundingScheme {
  const founders = foundersOf(history.events);
  const known = founders.filter(({ id }) => ownerships.get(id) !== undefined);
  return { scheme: foundedWith, isTentative: 2 * known.length <= founders.length };
}

export function outranks(one: FoundingScheme, other: FoundingScheme): boolean {
  return rankOf(one) > rankOf(other);
}

function rankOf({ scheme, isTentative }: FoundingScheme): number {
  return (isTentative ? 0 : 2) + Number(scheme === 'scattered');
}
