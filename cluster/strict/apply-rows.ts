/** Sends committed rows to all nodes that should store them. */

import { addTo } from '../bytes/add-to.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import {
  Agreements,
  type EpochConfig,
  idsOf,
  isMajority,
  type PreparedWrite,
  partitionIn,
  type StrictGroup,
  type Voters,
} from './epoch-config.js';
import type { ByGroup, RowsToApply } from './queries.js';
import { groupOf, placementOf, type StrictNode, writeTargetsOf } from './strict-node.js';

interface ApplyOptions {
  /** Each leader receives its groups' rows, or an empty request that signals the end of the transaction. */
  readonly leaders?: ByGroup<NodeId>;
  /** Called for each node that does not acknowledge its rows. */
  readonly onMissed?: (id: NodeId) => void;
}

/** Resolves to true once a majority of the voters of each row has synced it. */
export async function applyRows(
  node: StrictNode,
  configs: ByGroup<EpochConfig>,
  all: RowsToApply,
  { leaders, onMissed }: ApplyOptions = {},
): Promise<boolean> {
  const byGroup = new Map<StrictGroup, FinalRow[]>();
  for (const row of all.rows) addTo(byGroup, groupOf(node, row.address), row);
  const written = [...configs].filter(([group]) => byGroup.has(group));
  // A row without a configuration means that nodes disagree on its key's N.
  if (written.length < byGroup.size) return false;
  const byNode = new Map<NodeId, StrictGroup[]>(Array.from(leaders?.values() ?? [], (id) => [id, []]));
  for (const [group, { voters }] of written) {
    const ids = new Set([...idsOf(voters), ...writeTargetsOf(node, group), leaders?.get(group)]);
    for (const id of ids) if (id !== undefined) addTo(byNode, id, group);
  }
  const rowsOf = (groups: readonly StrictGroup[]): FinalRow[] => groups.flatMap((group) => byGroup.get(group) ?? []);
  const synced = new Agreements();
  await node.rpc.gather(
    node.queries.apply,
    Array.from(byNode, ([id, groups]) => [id, groups.length === byGroup.size ? all : { ...all, rows: rowsOf(groups) }]),
    (reply, id) => {
      const groups = byNode.get(id) ?? [];
      if (reply !== undefined) for (const group of groups) synced.add(group, reply.from);
      else {
        onMissed?.(id);
        node.site.onMissed(id);
        const held = id === node.self ? [] : groups.filter((group) => placementOf(node, group).isPrimary);
        for (const { address } of rowsOf(held)) node.hints.note(id, address);
      }
    },
    () => synced.haveMajorities(written),
  );
  return synced.haveMajorities(written);
}

/** Like `applyRows`, for a write from an earlier epoch. Some of its keys may have had another N then. */
export async function applyInherited(
  node: StrictNode,
  configs: ByGroup<EpochConfig>,
  { id, rows }: PreparedWrite,
  isObsolete: (row: Address) => boolean,
): Promise<boolean> {
  const hasConfig = ({ address }: FinalRow): boolean => configs.has(groupOf(node, address));
  const regrouped = rows.filter((row) => !hasConfig(row) && !isObsolete(row.address));
  if (regrouped.length > 0 && !(await applyRegrouped(node, configs, regrouped))) return false;
  return applyRows(node, configs, { prepare: id, transaction: 0, rows: rows.filter(hasConfig) });
}

/**
 * The rows need a majority of their former voters, which other nodes may still read, and all their current replicas,
 * which may have no voters yet.
 */
async function applyRegrouped(
  node: StrictNode,
  configs: ByGroup<EpochConfig>,
  rows: readonly FinalRow[],
): Promise<boolean> {
  const byGroup = Map.groupBy(rows, ({ address }) => groupOf(node, address));
  const formerVotersOf = (group: StrictGroup): Voters =>
    [...configs].flatMap(([former, { voters }]) => (partitionIn(former) === partitionIn(group) ? voters : []));
  const byNode = new Map<NodeId, FinalRow[]>();
  for (const [group, subset] of byGroup) {
    for (const id of new Set([...idsOf(formerVotersOf(group)), ...writeTargetsOf(node, group)]))
      for (const row of subset) addTo(byNode, id, row);
  }
  const synced = new Map<NodeId, number>();
  await node.rpc.gather(
    node.queries.apply,
    Array.from(byNode, ([id, subset]) => [id, { prepare: '', transaction: 0, rows: subset }]),
    (reply) => reply && synced.set(reply.from.id, reply.from.dirId),
  );
  const isStored = (group: StrictGroup): boolean =>
    isMajority(formerVotersOf(group), synced) && writeTargetsOf(node, group).every((id) => synced.has(id));
  return byGroup.keys().every(isStored);
}
