/**
 * Loads the membership at startup: from disk if present, otherwise from the configuration (for a founder) or from a
 * seed.
 */
import { audit, type Log } from '../ports/log.js';
import { type Store, StoreError } from '../ports/store.js';
import type { World } from '../ports/world.js';
import { THIS_NODE } from './audit.js';
import { type BootstrapResult, bootstrapFromFounders, bootstrapFromSeeds } from './bootstrap.js';
import { ClusterView } from './cluster-view.js';
import type { MembershipEvent } from './event.js';
import { foundingEvents, isAlone, replacesFounders } from './founding.js';
import { foundingSchemeOf } from './founding-scheme.js';
import { GossipMembership } from './gossip-membership.js';
import { COMMON_LINEAGE, newLineage, provisionalLineage } from './lineage.js';
import type { Contact } from './links.js';
import { processAt } from './local-id.js';
import { LocalMembership } from './local-membership.js';
import { isSameAddress, type Member, type MemberState } from './membership.js';
import { foundersIdOf } from './membership-log.js';
import { MembershipRows, type MembershipWrite, type StoredMembership } from './membership-rows.js';
import { DIR_ID_BYTES, emptyBitmaps, type Ownership } from './ownership.js';
import type { MembershipPlan } from './plan.js';

const OWN_STATE =
  'the data directory has the flushes, swaps, indexes, libraries, users, REPLICAOF, links or strict keyspaces of a single node, which would override those of the cluster; ' +
  'a node must join with an empty directory (to grow a single node into a cluster, start the other nodes with this one as their seed)';

/** The cluster view, this node's id, and whether it still has to join. */
interface InitialState extends Omit<BootstrapResult, 'lineage'> {
  readonly lineage: string | undefined;
  readonly isJoining: boolean;
}

export interface MembershipDependencies {
  /** The replication factor N of each configured keyspace. */
  readonly classes: readonly number[];
  readonly contact: Contact;
  /** False while the cluster is known to admit nodes that lack neighbour placement. */
  readonly allowsNeighbours: () => boolean;
  /** False while nodes of an earlier release may join. A single node then gets a provisional lineage, if it is new. */
  readonly hasLineages: boolean;
  /** Whether the directory has replicated state, such as a flush, that would override that of a cluster. */
  readonly storesOwnState: () => Promise<boolean>;
}

/**
 * Opens the membership on `store`. A node with seeds and an empty data directory waits here until a seed responds.
 * Rejects with `StoreError` if:
 * - the store fails or was written by a later version;
 * - the directory holds keys but belongs to no cluster, or would bring a single node's flush into one;
 * - its node is running elsewhere, has left or was forgotten;
 * - the seeds do not know the node to be replaced.
 */
export async function openMembership(
  world: World,
  store: Store,
  plan: MembershipPlan,
  deps: MembershipDependencies,
): Promise<GossipMembership> {
  const rows = new MembershipRows(store, plan.partitionCount);
  const stored = await rows.load(world.log);
  const isEmpty = stored.events.length === 0 && !(await rows.holdsKeys());
  const createdMs = isEmpty ? world.clock.nowMs() : stored.createdMs;
  const dirId = stored.dirId ?? world.random.bytes(DIR_ID_BYTES).toString('hex');
  const initial = await loadInitialState(world, rows, { ...stored, createdMs, dirId }, plan, deps);
  const { view, isJoining, id } = initial;
  if (!isJoining && view.isRemoved(id)) {
    const reason = view.stateOf(id) === 'gone' ? 'has left its cluster' : 'was forgotten, or replaced, by its cluster';
    throw new StoreError(
      `the node of this data directory ${reason}; to join again, start it with seeds and an empty directory`,
    );
  }
  const self = { ...plan.self, id };
  const { classes, contact, allowsNeighbours } = deps;
  await rejectDuplicate(world, contact, view.find(id), self);
  if (stored.node !== id) await rows.write({ node: id }, true);
  let { lineage = COMMON_LINEAGE } = initial;
  if (initial.lineage === undefined && deps.hasLineages && isAlone(view.history.events, id)) {
    lineage = newLineage(world.clock.nowMs(), dirId);
    await rows.write({ lineage }, true);
  }
  const own = new LocalMembership(world, rows, {
    self,
    view,
    isJoining,
    classes,
    createdMs,
    lineage,
    allowsNeighbours,
  });
  return new GossipMembership(own, { ...plan, self }, contact, isEmpty && !isJoining);
}

/**
 * A changed address means that the data directory was moved or copied. Rejects if the original node is still running.
 */
async function rejectDuplicate(world: World, contact: Contact, known: Member | undefined, self: Member): Promise<void> {
  if (known === undefined || isSameAddress(known, self)) return;
  const before = `${known.host}:${known.peerPort}`;
  if ((await processAt(contact, world.random, known)) !== undefined) {
    throw new StoreError(
      `the node of this data directory is already running at ${before}: this directory is a copy. Stop that node first; ` +
        "to add a node, start it with an empty directory and 'seeds'; a copy of the whole cluster needs a 'cluster-name' of its own",
    );
  }
  world.log.info({ node: self.id, before, now: `${self.host}:${self.peerPort}` }, 'this node has moved');
}

/**
 * Rejects with `StoreError` if the data directory belongs to a multi-node cluster. A standalone node would mistake its
 * share for the entire data set.
 */
export async function checkStandalone(log: Log, store: Store, partitionCount: number): Promise<void> {
  const { events, isJoining } = await new MembershipRows(store, partitionCount).load(log);
  const ids = new Set(events.flatMap(({ content }) => content?.node ?? []));
  if (ids.size <= 1 && !isJoining) return;
  throw new StoreError(
    `the data directory belongs to a cluster that ${ids.size} nodes have been part of, but this node was started without a ` +
      "cluster secret, as a standalone node: start it with the secret of that cluster ('cluster-secret-file'), or with an empty directory",
  );
}

/** The state of the store's node, or undefined if the store knows no cluster. Rejects with `StoreError`. */
export async function storedState(log: Log, store: Store, partitionCount: number): Promise<MemberState | undefined> {
  const { node, events, isJoining, founding } = await new MembershipRows(store, partitionCount).load(log);
  if (node === undefined) return undefined;
  return isJoining ? 'joining' : new ClusterView(partitionCount, events, founding.scheme).stateOf(node);
}

async function loadInitialState(
  world: World,
  rows: MembershipRows,
  stored: StoredMembership & { readonly dirId: string },
  plan: MembershipPlan,
  deps: MembershipDependencies,
): Promise<InitialState> {
  const { dirId } = stored;
  const directory = { dirId, createdMs: stored.createdMs };
  if (stored.events.length === 0 && plan.seeds.length > 0) {
    if (await rows.holdsKeys()) {
      throw new StoreError(
        'the data directory holds keys and belongs to no cluster; a node must join with an empty directory ' +
          '(to grow a single node into a cluster, start the other nodes with this one as their seed)',
      );
    }
    if (await deps.storesOwnState()) throw new StoreError(OWN_STATE);
    return join(world, rows, directory, plan, deps, await bootstrapFromSeeds(world, plan, deps.contact));
  }
  const events = initialEvents(world, stored, plan);
  const wasAlone = isAlone(stored.events, stored.node ?? plan.self.id);
  const gainsFounders = wasAlone && events !== stored.events && plan.founders.length > 1;
  // The other founders may have older keys, and may be down now.
  if (gainsFounders && (await deps.storesOwnState())) throw new StoreError(OWN_STATE);
  const id = events === stored.events ? (stored.node ?? plan.self.id) : plan.self.id;
  const scheme = stored.events.length === 0 ? (plan.scheme ?? 'neighbours') : stored.founding.scheme;
  const view = new ClusterView(plan.partitionCount, events, scheme);
  if (stored.events.length === 0 && !(await rows.holdsKeys())) {
    const learned = await bootstrapFromFounders(world, plan, deps.contact, view);
    if (learned !== undefined) return join(world, rows, directory, plan, deps, learned);
  }
  for (const ownership of stored.ownerships) view.ownerships.merge(ownership);
  // Only an earlier release meets a majority and leaves the choice tentative. It has scattered the replicas.
  if (events === stored.events && stored.founding.isTentative && !foundingSchemeOf(view).isTentative) {
    view.refound('scattered');
    await rows.write({ founding: foundingSchemeOf(view) }, true);
  }
  if (stored.events.length > 0 && events === stored.events)
    return { view, id, isJoining: stored.isJoining, lineage: stored.lineage };
  const presumed: Ownership = { node: id, kind: 'presumed', dirId };
  const isNew = view.ownerships.get(id) === undefined;
  if (isNew) view.ownerships.merge(presumed);
  const founding = foundingSchemeOf(view);
  const nowMs = world.clock.nowMs();
  const ownLineage = deps.hasLineages ? newLineage(nowMs, dirId) : provisionalLineage(nowMs);
  // Several founders cannot agree on a lineage of their own before they have met.
  const lineage = isAlone(events, id) ? ownLineage : COMMON_LINEAGE;
  await rows.write(
    {
      removed: stored.events,
      ...directory,
      lineage,
      founding,
      events,
      ownerships: isNew ? [presumed] : [],
    },
    true,
  );
  return { view, id, isJoining: false, lineage };
}

/** Returns the stored events, unless they are only founding events and the configuration adds or removes founders. */
function initialEvents(world: World, stored: StoredMembership, plan: MembershipPlan): readonly MembershipEvent[] {
  const planned = foundingEvents(plan.founders);
  if (stored.events.length === 0) return planned;
  const isAsPlanned = foundersIdOf(stored.events).equals(foundersIdOf(planned));
  // A configuration that lists no peers does not remove the other founders.
  const namesOthers = plan.founders.length > 1 && plan.seeds.length === 0;
  const listsSelf = plan.founders.some(({ id }) => id === stored.node) || stored.node === undefined;
  if (isAsPlanned || !namesOthers || !listsSelf || stored.isJoining) return stored.events;
  if (!replacesFounders(stored.events, plan.founders)) return stored.events;
  world.log.warn(
    audit(plan.self.id, THIS_NODE, 'founders'),
    'the configuration names other founders than the data directory: using the configuration',
  );
  return planned;
}

/** Initializes an empty data directory from an existing cluster's view. */
async function join(
  world: World,
  rows: MembershipRows,
  directory: Pick<MembershipWrite, 'createdMs'> & { readonly dirId: string },
  plan: MembershipPlan,
  deps: MembershipDependencies,
  { view, id, lineage }: BootstrapResult,
): Promise<InitialState> {
  const state = view.stateOf(id);
  const isJoining = state !== 'member' && state !== 'leaving';
  const own = view.ownerships.get(id);
  if (!isJoining && own === undefined) {
    // A founder that has never run has lost nothing. If it did run, gossip reveals the other directory id.
    view.ownerships.merge({ node: id, kind: 'presumed', dirId: directory.dirId });
  } else if (!isJoining) {
    // This node is already a member but has lost its disk, so declare that it holds nothing.
    const seen = Math.max(own?.kind === 'declared' ? own.version : 0, view.history.lastCounter);
    const version = Math.max(seen + 1, world.clock.nowMs() * 1000);
    const classes = emptyBitmaps(plan.partitionCount, deps.classes);
    view.ownerships.merge({ node: id, kind: 'declared', version, classes });
    world.log.warn(
      audit(id, THIS_NODE, 'disk lost'),
      'this node is a member already: it fetches all of its data again',
    );
  }
  const { events } = view.history;
  const founding = foundingSchemeOf(view);
  await rows.write(
    { ...directory, node: id, isJoining, founding, lineage, events, ownerships: [...view.ownerships.all()] },
    true,
  );
  return { view, id, isJoining, lineage };
}
