import type { Placement } from '../../cluster/placement/placement.js';
import { firstReachable, type Target } from '../../cluster/placement/target.js';
import type { KnowsLeads, LeaderWaiter } from '../../cluster/quorum/eligibility/knows-leads.js';
import type { NodeId } from '../../cluster/ring/ring.js';

/** The first primary that can be reached leads, as all nodes know at once. The node under test steps back for good. */
export class FirstLeads implements KnowsLeads {
  readonly areAllWhole = true;
  readonly isStopped = false;
  #isOut = false;

  leadOf({ targets, n }: Placement): Target | undefined {
    return firstReachable(targets, n, this.#isOut ? targets.filter(({ peer }) => peer === undefined) : []);
  }

  /** These are out. */
  readonly out = new Set<NodeId>();

  readonly lastIn = 1;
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

  isOut(id: NodeId): boolean {
    return this.out.has(id);
  }

  leads(placement: Placement): boolean {
    return this.leadOf(placement)?.peer === undefined;
  }

  begin(waiter: LeaderWaiter): void {
    waiter.begin();
  }

  whenBack(): undefined {
    return undefined;
  }

  via(): undefined {
    return undefined;
  }

  hasAll(): boolean {
    return true;
  }

  readersOf(): number {
    return 0;
  }

  noteProgram(): void {}

  look(): void {}

  wasRefused(): void {}

  stepBack(): void {
    this.#isOut = true;
  }
}
