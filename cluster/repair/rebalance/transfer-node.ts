import type { ElasticMembership, Membership } from '../../membership/membership.js';
import type { ExchangeNode } from '../anti-entropy/exchange-node.js';
import type { HandoffNode } from '../handoff/handoff-node.js';
import type { Place } from './roles.js';

/** The parts of a changing membership that transfers use. */
export type TransferMembership = Membership &
  Pick<ElasticMembership, 'declare' | 'gone' | 'state' | 'unchangedSinceUs'>;

/** The parts of the node that transfers use. */
export interface TransferNode extends HandoffNode, Omit<ExchangeNode, 'peers'> {
  readonly world: ExchangeNode['world'];
  readonly membership: TransferMembership;
  /** Whether this node is still a voter of the strict keys of a place. Absent: it never is. */
  readonly votesOn?: (place: Place) => boolean;
  /** False while this node opens long collections of a partition that it has received. Absent: it opens none. */
  readonly isReadyFor?: (partition: Place['partition']) => boolean;
}

/** Every partition, once for each N that keyspaces have. */
export function* everyPlace({ forest }: TransferNode): Iterable<Place> {
  for (let partition = 0; partition < forest.partitionCount; partition++) {
    for (const n of forest.ns) yield { partition: partition as Place['partition'], n };
  }
}

/** The least W of the keyspaces with this N. */
export function leastW({ keyspaces }: TransferNode, n: number): number {
  return keyspaces.rows().reduce((least, row) => (row.n === n ? Math.min(least, row.w) : least), n);
}
