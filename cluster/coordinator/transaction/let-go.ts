import type { Target } from '../../placement/target.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND } from '../../wire/queries.js';
import type { Coordination } from '../coordination.js';
import { askAnyway } from '../leading/relay.js';
import { LET_GO_AGAIN_MS, TRANSACTION_MS_MAX, TRANSACTIONS_LOOK_MS } from './limits.js';
import { encodeQuestion, type TransactionQuestion } from './message.js';

/**
 * Gives a lead the keys back that transaction `id` of this node has there. `hasWritten`: they were written, and the lead may have missed it.
 * Otherwise it would keep the keys for as long as a transaction may have them.
 */
export async function letGoAt(node: Coordination, lead: Target, id: number, hasWritten: boolean): Promise<void> {
  const { takenKeys } = node;
  if (lead.peer !== undefined) {
    const ended = { kind: 'commit', id, own: 0, changed: [], durability: undefined } as const;
    await tellOfEnd(node, lead.peer, hasWritten ? ended : { kind: 'let go', ids: [id] });
  } else if (hasWritten) takenKeys.commit(lead.id, id, [], 0, () => undefined);
  else takenKeys.letGo(lead.id, id);
}

/**
 * For a lead that has not answered when it was asked for keys. The question may still be on its way, on a link that stands still, and come after
 * the end. Nobody would give these keys back.
 */
export async function keepLettingGo(node: Coordination, peer: Peer, id: number): Promise<void> {
  const question = encodeQuestion({ kind: 'let go', ids: [id] }, node.routes.partitionCount);
  for (let ms = 0; ms < TRANSACTION_MS_MAX && !node.takenKeys.hasStopped; ms += TRANSACTIONS_LOOK_MS) {
    await new Promise<void>((resolve) => void node.world.timers.after(TRANSACTIONS_LOOK_MS, resolve));
    void askAnyway(node.leads, peer, QUERY_KIND.transaction, question);
  }
}

/** Tells a node again and again, until it hears it. */
export async function tellOfEnd(node: Coordination, peer: Peer, told: TransactionQuestion): Promise<void> {
  const { takenKeys, routes, world } = node;
  const question = encodeQuestion(told, routes.partitionCount);
  const untilUs = world.clock.monotonicUs() + TRANSACTION_MS_MAX * 1000;
  while (typeof (await askAnyway(node.leads, peer, QUERY_KIND.transaction, question)) === 'string') {
    if (world.clock.monotonicUs() > untilUs || takenKeys.hasStopped) return;
    await new Promise<void>((resolve) => void world.timers.after(LET_GO_AGAIN_MS, resolve));
  }
}
