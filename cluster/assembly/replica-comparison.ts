/** Wires up the comparison of replicas: periodically, and whenever this node has missed writes. */

import type { KeyspaceAgreement } from '../placement/keyspaces/keyspace-agreement.js';
import { AntiEntropy } from '../repair/anti-entropy/anti-entropy.js';
import { CatchUp } from '../repair/anti-entropy/catch-up.js';
import { SyncCoverage } from '../repair/anti-entropy/sync-coverage.js';
import { saveSyncRecord } from '../repair/anti-entropy/sync-record.js';
import type { NodeId } from '../ring/ring.js';
import type { NodeBase } from './node-base.js';
import type { QuorumServices } from './quorum-services.js';

export function assembleComparison(
  base: NodeBase,
  { handoff, leaders, quorum }: QuorumServices,
  agreement: KeyspaceAgreement,
  hasFormerWrites: () => boolean,
): { antiEntropy: AntiEntropy; catchUp: CatchUp } {
  const { forest, gossip, keyspaces, membership, options, peers, replica, store, stored, upgrade, world } = base;
  const isCatchUpWith = (peer: NodeId): boolean => [membership.self.id, peer].some((id) => leaders.isCatchingUp(id));
  const antiEntropy = new AntiEntropy({ ...handoff, world, forest, isCatchUpWith }, options.exchangePeriodMs);
  const catchUp = new CatchUp({
    selfId: membership.self.id,
    timers: world.timers,
    log: world.log,
    leaders,
    others: peers,
    coverage: new SyncCoverage(
      {
        membership,
        keyspaces,
        routes: quorum.routes,
        agreement,
        isFinalized: () => upgrade.has('machines'),
        eventCount: () => gossip?.events().length ?? 0,
        save: (record) => replica.flush().then(() => saveSyncRecord(store, record)),
      },
      stored.syncRecord,
    ),
    changes: base.quorumChanges,
    compareKeyspaces: (peer) => agreement.compare(peer),
    hasFormerWrites,
    flush: () => replica.flush(),
    gossip: async ({ id }) => (await gossip?.compareWith(id)) === undefined,
    // While a new N is rolled out, its keys catch up through hints alone, because some peers have no trees for it.
    compare: (peer) => antiEntropy.compareAll(peer, (n) => !agreement.lacks(peer.id, n)),
  });
  replica.health.onMissedWrite = (isInDoubt) => catchUp.missedWrite(isInDoubt);
  antiEntropy.registerQueries(base.queries);
  base.tasks.add('antiEntropy', antiEntropy);
  base.tasks.add('catchUp', catchUp);
  return { antiEntropy, catchUp };
}
