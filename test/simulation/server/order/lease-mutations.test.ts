/** Bugs that let a leader answer a read under a lease that no longer protects it. */
import type { LeaderView } from '../../../../cluster/quorum/eligibility/leader-view.js';
import { LeaseGrants } from '../../../../cluster/quorum/leases/lease-grants.js';
import { LEASE_MS } from '../../../../cluster/quorum/leases/limits.js';
import { stubGetter, stubMethod } from '../../fixtures/stub-method.js';
import { testMutations } from './mutation-search.js';

const expected = /^stale lease/;

testMutations({
  'a lease without its margin': {
    expected,
    firstSeed: 58,
    plant: (t) => stubMethod(t, LeaseGrants.prototype, 'grantEndUs', (nowUs) => nowUs + LEASE_MS * 1000),
  },
  'a bypassing write that is confirmed before its recall has ended': {
    expected,
    firstSeed: 5,
    plant: (t) => stubGetter(t, LeaseGrants.prototype, 'isRecallingAny', false),
  },
  'a lease that survives a change of leader': {
    expected,
    firstSeed: 90,
    plant(t) {
      const { bypasses } = LeaseGrants.prototype;
      stubMethod(t, LeaseGrants.prototype, 'bypasses', function (this: LeaseGrants, grant, record) {
        const leaders: LeaderView = Reflect.get(this, 'deps').leaders;
        return !leaders.isIneligible(grant.holder) && bypasses.call(this, grant, record);
      });
    },
  },
});
