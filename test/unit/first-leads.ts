import type { Placement } from '../../cluster/placement/placement.js';
import { firstReachable, type Target } from '../../cluster/placement/target.js';
import type { LeaderView, LeaderWaiter } from '../../cluster/quorum/eligibility/leader-view.js';
import type { NodeId } from '../../cluster/ring/ring.js';

/** The first primary that can be reached leads, as all nodes know at once. The node under test steps back for good. */
export class FirstLeads implements LeaderView {
  readonly areAllCaughtUp = true;
  readonly isStopped = false;
  #isOut = false;

  leaderOf({ targets, n }: Placement): Target | undefined {
    return firstReachable(targets, n, this.#isOut ? targets.filter(({ peer }) => peer === undefined) : []);
  }

  /** These are out. */
  readonly out = new Set<NodeId>();

  readonly epoch = 1;
  readonly noteJob = () => undefined;

  peersKnownTo(): number {
    return 0;
  }

  isNewerPeer(): boolean {
    return false;
  }

  isInEpoch(): boolean {
    return !this.#isOut;
  }

  hasEnded(id: NodeId): boolean {
    return this.out.has(id);
  }

  isIneligible(id: NodeId): boolean {
    return this.out.has(id);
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

  isNodeCaughtUp(): boolean {
    return true;
  }

  readersNeeded(): number {
    return 0;
  }

  noteProgram(): void {}

  checkStall(): void {}

  writeRejected(): void {}

  stepDown(): void {
    this.#isOut = true;
  }
}
