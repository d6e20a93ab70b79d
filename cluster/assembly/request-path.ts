/** Wires up the core with strict keyspaces, which depend on each other. */

import { SMALL_ELEMENTS_MAX } from '../collections/limits.js';
import { formerClusterWait } from '../membership/lone-start.js';
import type { AntiEntropy } from '../repair/anti-entropy/anti-entropy.js';
import { Strict } from '../strict/strict.js';
import type { StrictBase } from '../strict/strict-node.js';
import { askStamp, DeadlineTracker, stampHandler } from '../wire/forward-stamp.js';
import { QUERY_KIND } from '../wire/queries.js';
import { StampRounds } from '../wire/stamp-rounds.js';
import { Core, type CoreOptions } from './core.js';
import type { NodeBase } from './node-base.js';
import type { QuorumServices } from './quorum-services.js';
import type { SharedState } from './shared-state.js';

export function assembleRequestPath(
  base: NodeBase,
  { databases, strictRules }: SharedState,
  { hints, quorum, throttle }: QuorumServices,
  antiEntropy: AntiEntropy,
): Core<Strict> {
  const { forest, membership, options, peers, queries, replica, store, stored, tasks, upgrade, world } = base;
  const common = { self: membership.self.id, peers, databases };
  const forwarding = {
    process: world.random.bytes(4).readUInt32LE(0),
    withinMs: Math.floor(options.requestTimeoutMs / 2),
    lateness: new DeadlineTracker(world.clock, (id) => askStamp(peers.get(id))),
  };
  const makeStrict = (strictBase: StrictBase): Strict =>
    new Strict(
      {
        node: { ...quorum, ...strictBase, ...common, forest, throttle, membership },
        store,
        replicatedConfig: strictRules,
        awaitsCluster: base.gossip && formerClusterWait(world.clock, base.gossip, () => databases.wasGreeted),
        evicts: () => replica.space.isEvicting,
        hasNoHints: () => hints.loaded && hints.count === 0,
        // After a lower N, rows may still be on nodes that share no trees with this one.
        compare: async (peer) => base.quorumChanges.unfilled.length === 0 && antiEntropy.compareAll(peer),
      },
      stored.strict,
    );
  const coreOptions: CoreOptions = {
    ...common,
    forwarding,
    commands: options.commands,
    oneRowElementsMax: options.smallElementsMax ?? SMALL_ELEMENTS_MAX,
    loadedElementsMax: options.loadedElementsMax ?? Number.POSITIVE_INFINITY,
    loadedBytesMax: options.loadedBytesMax ?? Number.POSITIVE_INFINITY,
    valueBytesMax: options.valueBytesMax,
    freeHeapBytes: options.freeHeapBytes ?? (() => Number.POSITIVE_INFINITY),
    isCache: () => replica.space.isEvicting || replica.storeMemory !== undefined,
    features: upgrade,
    clockSkewMs: () => world.clock.skewMs,
    notices: base.wire.notices,
    store,
  };
  const core = new Core(quorum, coreOptions, makeStrict);
  queries.on(QUERY_KIND.strict, core.strict.answer);
  queries.on(QUERY_KIND.stamp, stampHandler(forwarding.lateness, world.clock, forwarding));
  tasks.add('strict', core.strict);
  tasks.add('stampRounds', new StampRounds(world, peers, forwarding));
  return core;
}
