/** Brings rows that are decided to all nodes that are to hold them. */

import { addTo } from '../bytes/add-to.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { NodeId } from '../ring/ring.js';
import type { ByPlace, RowsToApply } from './questions.js';
import { placementOf, placeOf, type StrictNode, writtenOf } from './strict-node.js';
import { Agreements, idsOf, type StrictPlace, type Terms } from './terms.js';

interface Around {
  /** They get the rows of their places, and hear of the end if there are none. */
  readonly leads?: ByPlace<NodeId>;
  /** Is told each node that has not confirmed its rows. */
  readonly missed?: (id: NodeId) => void;
}

/** Resolves to true once a majority of the voters of each row has synced it. */
export async function applyRows(
  node: StrictNode,
  terms: ByPlace<Terms>,
  all: RowsToApply,
  { leads, missed }: Around = {},
): Promise<boolean> {
  const byPlace = new Map<StrictPlace, FinalRow[]>();
  for (const row of all.rows) addTo(byPlace, placeOf(node, row.address), row);
  const written = [...terms].filter(([place]) => byPlace.has(place));
  // Nodes differ in the N of a key.
  if (written.length < byPlace.size) return false;
  const byNode = new Map<NodeId, StrictPlace[]>(Array.from(leads?.values() ?? [], (id) => [id, []]));
  for (const [place, { voters }] of written) {
    const ids = new Set([...idsOf(voters), ...writtenOf(node, place), leads?.get(place)]);
    for (const id of ids) if (id !== undefined) addTo(byNode, id, place);
  }
  const rowsOf = (places: readonly StrictPlace[]): FinalRow[] => places.flatMap((place) => byPlace.get(place) ?? []);
  const synced = new Agreements();
  await node.calls.gather(
    node.questions.apply,
    Array.from(byNode, ([id, places]) => [id, places.length === byPlace.size ? all : { ...all, rows: rowsOf(places) }]),
    (reply, id) => {
      const places = byNode.get(id) ?? [];
      if (reply !== undefined) for (const place of places) synced.add(place, reply.from);
      else {
        missed?.(id);
        const held = id === node.self ? [] : places.filter((place) => placementOf(node, place).isPrimary);
        for (const { address } of rowsOf(held)) node.hints.note(id, address);
      }
    },
    () => synced.areEnough(written),
  );
  return synced.areEnough(written);
}
