/**
 * Refuses a key that a placement pattern matches, at a founder that has not yet met another node. It may have lost its
 * disk, and its cluster may place the key elsewhere.
 */
import { type DescribedCommand, keyPositions } from '../../protocol/catalog/described-command.js';
import type { Server } from '../server.js';

const UNCONFIRMED = 'CLUSTERDOWN this node cannot place the key until it has reached another node of its cluster';

/** HOT PATH. Returns undefined if the command may run. */
export function unconfirmedPatternError(
  { node }: Server,
  row: DescribedCommand,
  args: readonly Buffer[],
): string | undefined {
  if (node.patterns.areConfirmed || row.keys === undefined || node.membership.members().length === 1) return undefined;
  return keyPositions(row, args)?.some((at) => node.routes.partitioner.matches(args[at])) ? UNCONFIRMED : undefined;
}
