/**
 * What has become of a vote. Whoever is in doubt asks the leads of its places. Each begins a new epoch first, so its answer holds for ever: the
 * vote is open in that epoch, or it is not.
 */

import { addTo } from '../bytes/add-to.js';
import type { NodeId } from '../ring/ring.js';
import { type ByPlace, FATE, type PlaceFate } from './questions.js';
import { leadOfPlace, type StrictNode } from './strict-node.js';
import type { StrictPlace, Vote } from './terms.js';

/** `fates` has the places whose leads have answered. It ends early once it `isEnough`. Never rejects. */
export async function askFates(
  node: StrictNode,
  { id, epochs }: Omit<Vote, 'rows'>,
  isEnough: (fates: ByPlace<PlaceFate>) => boolean,
): Promise<ByPlace<PlaceFate>> {
  const byLead = new Map<NodeId, (readonly [StrictPlace, number])[]>();
  for (const each of epochs) {
    const lead = leadOfPlace(node, each[0]);
    if (lead !== undefined) addTo(byLead, lead, each);
  }
  const fates = new Map<StrictPlace, PlaceFate>();
  await node.calls.gather(
    node.questions.fate,
    Array.from(byLead, ([lead, its]) => [lead, { id, epochs: new Map(its) }]),
    (reply) => {
      for (const [place, fate] of reply?.answer ?? []) if (epochs.has(place)) fates.set(place, fate);
    },
    () => isEnough(fates),
  );
  return new Map(fates);
}

/**
 * One of `FATE`; undefined: not known yet. A vote that is open in all of its places is decided, and its rows have to be applied. One that a place
 * lacks has no rows that are still needed: either it never counted, or majorities have all of them.
 */
function fateOf({ epochs }: Pick<Vote, 'epochs'>, fates: ByPlace<PlaceFate>): number | undefined {
  const told = new Set(Array.from(fates.values(), ({ fate }) => fate));
  const ended = [FATE.committed, FATE.absent, FATE.forgotten].find((fate) => told.has(fate));
  return ended ?? (fates.size === epochs.size ? FATE.open : undefined);
}

/** Asks once. */
export async function askFate(
  node: StrictNode,
  vote: Vote,
): Promise<{ fate: number | undefined; fates: ByPlace<PlaceFate> }> {
  const fates = await askFates(node, vote, (some) => fateOf(vote, some) !== undefined);
  return { fate: fateOf(vote, fates), fates };
}
