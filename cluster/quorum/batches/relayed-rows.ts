/**
 * Brings the rows of a decided record to a leader that only a relay reaches, which ordinary puts do not use. That is
 * needed only with W = 1. Otherwise the leader reaches a second node that has the rows.
 */
import { BUFFER } from '../../storage/cache/waiters.js';
import type { Peer } from '../../wire/peer.js';
import { placementOf } from '../key-placement.js';
import type { FinalRow } from '../write-all.js';
import { EMPTY_BATCH, NO_EPOCH } from './batch-message.js';
import { hasWitness, isPrimaryIn } from './batch-route.js';
import type { BatchSender } from './batch-sender.js';

/** Sends the leader its share of each step as a record of its own. Resolves to false if it did not respond. */
export async function relayRows(
  sender: BatchSender,
  leader: Peer,
  steps: Iterable<readonly FinalRow[]>,
): Promise<boolean> {
  const { node } = sender;
  const isNeeded = ({ address }: FinalRow): boolean =>
    !hasWitness(node, address) && isPrimaryIn(placementOf(node, address), leader);
  for (const step of steps) {
    const rows = step.filter(isNeeded);
    if (rows.length === 0) continue;
    const id = node.hybridClock.next();
    const hasResponded = await new Promise<boolean>((resolve) => {
      const handler = { forwardReplied: () => resolve(true), failed: () => resolve(false) };
      sender.send([leader], { ...EMPTY_BATCH, rows, storage: 'separable' }, id, NO_EPOCH, BUFFER, handler);
    });
    sender.noteCommitted([leader], id);
    if (!hasResponded) return false;
  }
  return true;
}
