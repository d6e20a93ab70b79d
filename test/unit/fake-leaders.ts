import type { Placement } from '../../cluster/placement/placement.js';
import { firstReachable, type Target } from '../../cluster/placement/target.js';
import { ClaimIndex } from '../../cluster/quorum/eligibility/claims.js';
import type { LeaderView, LeaderWaiter } from '../../cluster/quorum/eligibility/leader-view.js';
import type { NodeId } from '../../cluster/ring/ring.js';

/**
 * A leader view in which the first reachable primary leads and all nodes agree instantly. Stepping down is permanent.
 */
export class FakeLeaders implements LeaderView {
  readonly areAllCaughtUp = true;
  readonly isStopped = false;
  #hasSteppedDown = false;

  leaderOf({ targets, n }: Placement): Target | undefined {
    return firstReachable(targets, n, this.#hasSteppedDown ? targets.filter(({ peer }) => peer === undefined) : []);
  }

  readonly ineligible = new Set<NodeId>();

  readonly epoch = 1;
  readonly stalls = 0;
  readonly termOf = () => 1;
  readonly claims = new ClaimIndex([]);
  readonly claimOn = () => undefined;
  readonly hasFullShare = () => true;
  readonly onChange = () => undefined;
  readonly noteUndeclared = () => undefined;
  readonly noteJob = () => undefined;

  peersKnownTo(): number {
    return 0;
  }

  isNewerPeer(): boolean {
    return false;
  }

  isInEpoch(): boolean {
    return !this.#hasSteppedDown;
  }

  hasEnded(id: NodeId): boolean {
    return this.ineligible.has(id);
  }

  isIneligible(id: NodeId): boolean {
    return this.ineligible.has(id);
  }

  canLead(placement: Placement): boolean {
    return this.leaderOf(placement)?.peer === undefined;
  }

  begin(waiter: LeaderWaiter): void {
    waiter.begin();
  }

  whenReconfirmed(): undefined {
    return undefined;
  }

  via(): undefined {
    return undefined;
  }

  mayReach(): boolean {
    return false;
  }

  isNodeCaughtUp(): boolean {
    return true;
  }

  mayMissWrites(): boolean {
    return false;
  }

  noteProgram(): void {}

  checkStall(): void {}

  writeRejected(): void {}

  stepDown(): void {
    this.#hasSteppedDown = true;
  }
}
