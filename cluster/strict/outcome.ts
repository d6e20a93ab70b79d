/**
 * Determines the outcome of an in-doubt prepared write by querying the leaders of its replication groups. Each leader
 * starts a new epoch first, which makes its response final: the write was either carried into that epoch or not.
 */

import { addTo } from '../bytes/add-to.js';
import type { NodeId } from '../ring/ring.js';
import type { PreparedWrite, StrictGroup } from './epoch-config.js';
import { type ByGroup, type GroupOutcome, OUTCOME } from './queries.js';
import { leaderOfGroup, type StrictNode } from './strict-node.js';

/**
 * Returns the outcomes for the groups whose leaders responded, stopping early once `isEnough` is true. Never rejects.
 */
export async function queryOutcomes(
  node: StrictNode,
  { id, epochs }: Omit<PreparedWrite, 'rows'>,
  isEnough: (outcomes: ByGroup<GroupOutcome>) => boolean,
): Promise<ByGroup<GroupOutcome>> {
  const byLeader = new Map<NodeId, (readonly [StrictGroup, number])[]>();
  for (const each of epochs) {
    const leader = leaderOfGroup(node, each[0]);
    if (leader !== undefined) addTo(byLeader, leader, each);
  }
  const outcomes = new Map<StrictGroup, GroupOutcome>();
  await node.rpc.gather(
    node.queries.fate,
    Array.from(byLeader, ([leader, subset]) => [leader, { id, epochs: new Map(subset) }]),
    (reply) => {
      for (const [group, outcome] of reply?.answer ?? []) if (epochs.has(group)) outcomes.set(group, outcome);
    },
    () => isEnough(outcomes),
  );
  return new Map(outcomes);
}

/**
 * Returns an `OUTCOME`, or undefined if it is not known yet. A write that is open in all its groups is committed, and
 * its rows must be applied. If any group lacks it, nothing is left to apply: it either never committed or is already
 * stored by majorities.
 */
function outcomeOf({ epochs }: Pick<PreparedWrite, 'epochs'>, outcomes: ByGroup<GroupOutcome>): number | undefined {
  const reported = new Set(Array.from(outcomes.values(), ({ outcome }) => outcome));
  const ended = [OUTCOME.committed, OUTCOME.absent, OUTCOME.forgotten].find((outcome) => reported.has(outcome));
  return ended ?? (outcomes.size === epochs.size ? OUTCOME.open : undefined);
}

/** Makes one attempt to determine the overall outcome. */
export async function queryOutcome(
  node: StrictNode,
  prepare: PreparedWrite,
): Promise<{ outcome: number | undefined; outcomes: ByGroup<GroupOutcome> }> {
  const outcomes = await queryOutcomes(node, prepare, (partial) => outcomeOf(prepare, partial) !== undefined);
  return { outcome: outcomeOf(prepare, outcomes), outcomes };
}
