/** Inspects the internals of a node that should be idle. */

import type { LeaderView } from '../../../cluster/quorum/eligibility/leader-view.js';
import type { SessionDependencies } from '../../../cluster/routing/session.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';

export function partsOf({ node }: Machine): SessionDependencies | undefined {
  return node && Reflect.get(node.openSession(), 'routing');
}

export function leadersAt(machine: Machine): LeaderView {
  const parts = partsOf(machine);
  if (parts === undefined) throw new Error(`${machine.host} is down`);
  return parts.quorum.leaders;
}

/** Whether the node is eligible, and knows that no node has missed a write. */
export function isCaughtUp(machine: Machine): boolean {
  const parts = partsOf(machine);
  if (parts === undefined) return false;
  const { leaders } = parts.quorum;
  return leaders.isInEpoch(leaders.epoch) && leaders.areAllCaughtUp;
}

/** Returns a violation for each resource that the node still holds for finished requests. */
export function leaksAt(machine: Machine): string[] {
  const [{ node, host }, parts] = [machine, partsOf(machine)];
  if (node === undefined || parts === undefined) return [];
  const [peer] = node.peers.values();
  const probe = parts.openRequests.open(peer, node.openSession().addressOf(DB, Buffer.of()), 0);
  if (probe !== undefined) probe.isClosed = true;
  const held = {
    'a lock': !parts.table.isEmpty,
    'a write in flight': node.writes.bytes !== 0,
    'a ticket': probe?.confirmed !== probe?.id,
  };
  return Object.entries(held).flatMap(([what, isHeld]) => (isHeld ? `leak: ${host} still has ${what}` : []));
}
