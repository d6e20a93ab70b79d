/** What a node finds out before its parts are put together: from its folder, and from the nodes that it can ask. */

import { firstTime } from './membership/clocks/first-time.js';
import { WallClock } from './membership/clocks/wall-clock.js';
import { contactBy } from './membership/links.js';
import type { Membership } from './membership/membership.js';
import { openMembership, refuseAlone } from './membership/open-membership.js';
import { type NodeOptions, wireOf } from './options.js';
import { Keyspaces } from './placement/keyspaces/keyspaces.js';
import type { Store } from './ports/store.js';
import type { World } from './ports/world.js';
import { MerkleForest } from './repair/anti-entropy/merkle-forest.js';
import { forgetReceived } from './repair/rebalance/transfer-rows.js';
import type { KeptDatabases } from './replicated-config/databases/database-message.js';
import { loadDatabases } from './replicated-config/databases/database-row.js';
import { loadTexts } from './replicated-config/text-row.js';
import type { TextState } from './replicated-config/text-state.js';
import { recallCounters, startAfter } from './storage/disk/counter-mark.js';
import { HeldBackStore } from './storage/disk/held-back-store.js';
import { Identity } from './storage/disk/identity.js';
import { recoverJournal } from './storage/journal/journal-recovery.js';
import type { RecoveredRows } from './storage/journal/recovered-rows.js';
import { loadStrictRows, type StrictRows } from './strict/disk.js';
import { removeSavedTrees } from './upgrade/left-behind.js';
import { Upgrade } from './upgrade/upgrade.js';
import { LIFE_BYTES, makeActor } from './versioning/actor.js';
import { HybridClock } from './versioning/hybrid-clock.js';

export interface Recalled {
  readonly world: World & { readonly clock: WallClock };
  readonly hybridClock: HybridClock;
  /** Whether other nodes have told the time. */
  readonly hasMet: boolean;
  readonly membership: Membership;
  readonly identity: Identity;
  readonly keyspaces: Keyspaces;
  readonly forest: MerkleForest;
  readonly recovered: RecoveredRows;
  readonly kept: { readonly databases: KeptDatabases; readonly strict: StrictRows } & Readonly<
    Record<'libraries' | 'users' | 'configuredUsers' | 'following' | 'strictRules', TextState>
  >;
  readonly upgrade: Upgrade;
  /** In place of the store, where rows may have to be set aside. */
  readonly heldBack: HeldBackStore | undefined;
}

/** A node that joins a cluster waits for its history here. Rejects with `StoreError`. */
export async function recall(machine: World, store: Store, options: NodeOptions): Promise<Recalled> {
  const upgrade = await Upgrade.open(store, machine.log, options.protocolVersionMax);
  const membership = await membershipOf(machine, store, options, upgrade);
  const { partitionCount } = membership.ring();
  const clock = new WallClock(machine.clock);
  const world = { ...machine, clock };
  const { hybridClock, hasMet } = await hybridClockOf(machine, clock, store, membership, options, upgrade);
  // Alone there is nobody who could have deleted anything meanwhile.
  const awayMaxMs = membership.members().length > 1 ? options.tombstoneGraceMs : Number.POSITIVE_INFINITY;
  const counted = { ...world, clock: hybridClock };
  const identity = await Identity.open(store, counted, partitionCount, awayMaxMs, (from, to) =>
    hybridClock.spanMs(from, to),
  );
  identity.keepWithCounter(() => ({ wallMs: clock.nowMs(), leaps: hybridClock.leaps }));
  hybridClock.onLeap(() => identity.markCounter(hybridClock.furthest));
  const mayLack = identity.aside?.moving === true;
  // What may have to be set aside has to be in rows of its own.
  const memoryBytesMax = mayLack ? 0 : options.memoryBytesMax;
  const [recovered] = await Promise.all([
    recoverJournal(store, world.log, { partitionCount, memoryBytesMax }),
    identity.saved(),
  ]);
  const keyspaces = new Keyspaces(options.keyspaces);
  const forest = new MerkleForest(partitionCount, keyspaces);
  await removeSavedTrees(store);
  if (mayLack) await forgetReceived(store, world.log);
  const [strict, strictRules] = await Promise.all([
    loadStrictRows(store, world.log),
    loadTexts(store, 'strict keyspaces'),
  ]);
  const kept = {
    strict,
    strictRules,
    databases: await loadDatabases(store, world.log),
    libraries: await loadTexts(store, 'libraries'),
    users: await loadTexts(store, 'users'),
    configuredUsers: await loadTexts(store, 'configured users'),
    following: await loadTexts(store, 'following'),
  };
  const heldBack = mayLack ? new HeldBackStore(store) : undefined;
  return { world, hybridClock, hasMet, membership, identity, keyspaces, forest, recovered, kept, upgrade, heldBack };
}

/** The time of counters, as others tell it; else as the last run left it. `hasMet`: others have told it. */
async function hybridClockOf(
  world: World,
  wall: WallClock,
  store: Store,
  membership: Membership,
  options: NodeOptions,
  upgrade: Upgrade,
): Promise<{ readonly hybridClock: HybridClock; readonly hasMet: boolean }> {
  const { self } = membership;
  const others = membership.nodes().filter(({ id }) => id !== self.id);
  if (others.length > 0) wall.awaitOthers();
  // Only to ask: the node itself will be another one.
  const actor = makeActor(world.random.bytes(LIFE_BYTES), 0);
  const wire = wireOf(
    options,
    membership.ring().partitionCount,
    self.id,
    () => actor,
    () => upgrade.versionMin,
  );
  const [mark, told] = await Promise.all([recallCounters(store), firstTime(world, wire, others, wall)]);
  const [first] = told;
  const start = startAfter(mark, wall.nowMs());
  const clock = new HybridClock(world.clock, first === undefined ? start : { ...start, atUs: first.us });
  for (const { us, leaps } of told) clock.follow(us, leaps);
  return { hybridClock: clock, hasMet: told.length > 0 };
}

/** Who is in the cluster when the node opens. */
async function membershipOf(world: World, store: Store, options: NodeOptions, upgrade: Upgrade): Promise<Membership> {
  const { membership } = options;
  if (!('founders' in membership)) {
    if (membership.members().length === 1) await refuseAlone(world.log, store, membership.ring().partitionCount);
    return membership;
  }
  // Only to ask a seed: the node itself will be another one.
  const actor = makeActor(world.random.bytes(LIFE_BYTES), 0);
  const wire = wireOf(
    options,
    membership.partitionCount,
    membership.self.id,
    () => actor,
    () => upgrade.versionMin,
  );
  return openMembership(world, store, membership, {
    classes: options.keyspaces.map(({ n }) => n),
    contact: contactBy(world, wire),
  });
}
