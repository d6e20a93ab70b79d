/** Bugs that let a node use the wrong version of a key, or lead a key that it should not. */
import { crc32 } from 'node:zlib';
import { Core } from '../../../../cluster/assembly/core.js';
import type { Keyspaces } from '../../../../cluster/placement/keyspaces/keyspaces.js';
import { Routes } from '../../../../cluster/placement/routes.js';
import { decodeBatch } from '../../../../cluster/quorum/batches/batch-message.js';
import type { QuorumDependencies } from '../../../../cluster/quorum/dependencies.js';
import { LeaderSelection } from '../../../../cluster/quorum/eligibility/leader-selection.js';
import { PUT_STORED } from '../../../../cluster/quorum/put-status.js';
import { WriteBack } from '../../../../cluster/quorum/write-back.js';
import { Registrations } from '../../../../cluster/services/tracking/registrations.js';
import { Rounds } from '../../../../cluster/services/tracking/rounds.js';
import { Replica } from '../../../../cluster/storage/replica/replica.js';
import { versionFingerprint, withoutTrailer } from '../../../../cluster/versioning/encoded.js';
import { isPatch } from '../../../../cluster/versioning/patch.js';
import { IGNORE_RESULT } from '../../../../cluster/wire/ignore-result.js';
import { Peer } from '../../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../../cluster/wire/queries.js';
import { TrackedClients } from '../../../../server/notifications/tracking/tracked-clients.js';
import { stubMethod } from '../../fixtures/stub-method.js';
import { type Mutation, testMutations } from './mutation-search.js';

/** The offsets of the fields that identify a patch's base. */
const BASE_AT = { fingerprint: 1, crc: 5 };

/** Makes each patch in the record name the version that the witness holds. */
function rebasePatches({ replica, routes }: QuorumDependencies, record: Buffer): void {
  for (const { address, object } of decodeBatch(record, routes.partitionCount).rows) {
    const held = isPatch(object) && replica.peek(address);
    if (!held) continue;
    object.writeUInt32LE(versionFingerprint(held), BASE_AT.fingerprint);
    object.writeUInt32LE(crc32(withoutTrailer(held)), BASE_AT.crc);
  }
}

const MUTATIONS: Readonly<Record<string, Mutation>> = {
  'a read that does not wait for its write-back': {
    expected: /^(?:read went back|key not linearizable)/,
    firstSeed: 17,
    plant(t) {
      const { put } = Peer.prototype;
      stubMethod(t, Peer.prototype, 'put', function (this: Peer, handler, ...args) {
        put.call(this, handler instanceof WriteBack ? IGNORE_RESULT : handler, ...args);
        if (handler instanceof WriteBack) handler.putReplied(this, PUT_STORED);
      });
    },
  },
  'a witness that applies a patch to the wrong base': {
    expected: /^(?:wrong fields|key not linearizable)/,
    firstSeed: 1,
    plant(t) {
      const { serve } = Core.prototype;
      stubMethod(t, Core.prototype, 'serve', function (this: Core, queries) {
        const dispatch = queries.dispatch.bind(queries);
        queries.dispatch = (from, query, ...rest) => {
          if (query[0] === QUERY_KIND.batch) rebasePatches(this.routing.quorum, query.subarray(1));
          dispatch(from, query, ...rest);
        };
        return serve.call(this, queries);
      });
    },
  },
  'tracking that reports the first version of a key for its later writes': {
    expected: /^stale cache/,
    firstSeed: 18,
    plant(t) {
      const { written } = TrackedClients.prototype;
      const firstVersions = new WeakMap<TrackedClients, Map<string, number>>();
      stubMethod(t, TrackedClients.prototype, 'written', function (this: TrackedClients, name, version) {
        const versions = firstVersions.get(this) ?? new Map<string, number>();
        const first = versions.get(name) ?? version;
        firstVersions.set(this, versions.set(name, first));
        return written.call(this, name, version === 0 ? 0 : first);
      });
    },
  },
  'tracking that reports the version of an expired key': {
    expected: /^stale cache/,
    firstSeed: 18,
    plant(t) {
      const { onKeyWritten } = Replica.prototype;
      stubMethod(t, Replica.prototype, 'onKeyWritten', function (this: Replica, purpose, written) {
        if (purpose !== 'tracking' || written === undefined) onKeyWritten.call(this, purpose, written);
        else onKeyWritten.call(this, purpose, (row, _isSameVersion, ...rest) => written(row, false, ...rest));
      });
    },
  },
  'tracking that does not register a key again after its invalidation': {
    expected: /^stale cache/,
    firstSeed: 54,
    plant(t) {
      const { add } = Registrations.prototype;
      const seen = new WeakMap<Registrations, Set<string>>();
      stubMethod(t, Registrations.prototype, 'add', function (this: Registrations, names) {
        const before = seen.get(this) ?? new Set<string>();
        add.call(
          this,
          names.filter((name) => !before.has(name)),
        );
        seen.set(this, new Set([...before, ...names]));
      });
    },
  },
  'tracking that invalidates at the report of each replica': {
    expected: /^repeated invalidation/,
    firstSeed: 108,
    plant(t) {
      const { report } = Rounds.prototype;
      stubMethod(t, Rounds.prototype, 'report', function (this: Rounds<unknown>, ...args) {
        report.call(this, ...args);
        this.endAll();
      });
    },
  },
  'a change of shares that is not confirmed': {
    expected: /^(?:lost increment|writes not serializable|key not linearizable)/,
    firstSeed: 27,
    // No placement then loses its `ledAt`.
    plant: (t) => stubMethod(t, Routes.prototype, 'cachedPlacements', () => []),
  },
  'a slow node that keeps all its keys because one keyspace has small quorums': {
    expected: /^waited for a slow node/,
    firstSeed: 12,
    plant(t) {
      const { setSlow } = LeaderSelection.prototype;
      stubMethod(t, LeaderSelection.prototype, 'setSlow', function (this: LeaderSelection, isSlow) {
        const keyspaces: Keyspaces = Reflect.get(this, 'deps').keyspaces;
        if (keyspaces.rows().every(({ n, r, w }) => r + w > n)) setSlow.call(this, isSlow);
      });
    },
  },
};

testMutations(MUTATIONS);
