/** Copies the rows of an accepted record to the receivers and retiring holders of a moving partition. */
import { type Placement, roleAt } from '../../placement/placement.js';
import { countReachable } from '../../placement/target.js';
import type { Durability } from '../../storage/cache/waiters.js';
import { rowGroupOf } from '../../versioning/row-group.js';
import type { Peer, PutHandler } from '../../wire/peer.js';
import type { QuorumDependencies } from '../dependencies.js';
import { PUT_STORED } from '../put-status.js';
import type { Tally } from '../tally.js';
import type { BatchContent } from './batch-message.js';
import type { BatchRoute } from './batch-route.js';

/** Whether one put to each transitional replica completes a record of this route. */
export function reachesTransitional({ sets }: BatchRoute): boolean {
  const [{ placement }] = sets;
  const { isPrimary, targets, written } = placement;
  return sets.length === 1 && isPrimary && countReachable(targets, 0, written) === written;
}

export class TransitionalPuts implements PutHandler {
  /** Whether a replica has not stored the rows. */
  hasFailed = false;

  /** `responded` is called after each response has been added to `tally`. */
  constructor(
    private readonly node: QuorumDependencies,
    private readonly placement: Placement,
    private readonly content: BatchContent,
    private readonly tally: Tally,
    private readonly responded: () => void,
  ) {}

  send(durability: Durability): void {
    const { n, targets, written } = this.placement;
    const group = rowGroupOf(this.content.rows, this.content.storage === 'whole');
    this.node.paths['record copied to a moving partition']++;
    this.tally.expect(written - n);
    this.tally.awaitTransitional(written - n);
    for (let at = n; at < written; at++) targets[at].peer?.putTogether(this, undefined, group, durability);
  }

  putReplied(peer: Peer, status: number): void {
    if (status !== PUT_STORED) {
      this.failed(peer);
      return;
    }
    this.tally.countTransitional();
    this.responded();
  }

  /** As in `QuorumWrite`, only a retiring holder gets hints. */
  failed(peer: Peer): void {
    const { hints, site } = this.node;
    const position = this.placement.targets.findIndex(({ id }) => id === peer.id);
    site.onMissed(peer.id);
    if (roleAt(this.placement, position) === 'retiring' && !peer.reachable())
      for (const { address } of this.content.rows) hints.note(peer.id, address);
    this.hasFailed = true;
    this.tally.discard();
    this.responded();
  }
}
