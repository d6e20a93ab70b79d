import { GossipMembership } from '../../../cluster/membership/gossip-membership.js';
import type { ClusterNode } from '../../../cluster/node.js';
import { HISTORY_MS, MARKS_MAX } from './limits.js';
import { believedMarks, distinctMarks, membershipMarks, type SeenMark } from './marks.js';
import type { Mark } from './report-fields.js';

/** The events of the last hour: what this node has seen, and what others have told it when it asked. */
export class MarkBook {
  readonly #node: ClusterNode;
  #own: SeenMark[] = [];
  #heard: SeenMark[] = [];

  constructor(node: ClusterNode) {
    this.#node = node;
    const { peers, membership } = node;
    this.#noteOf(membership.self.id, 'started');
    peers.onAdded((peer) => {
      // The first link to a node is no event.
      let wasLost = false;
      peer.onReachableChange((isReachable) => {
        if (peers.get(peer.id) !== peer) return;
        if (!isReachable || wasLost) this.#noteOf(peer.id, isReachable ? 'up' : 'down');
        wasLost = !isReachable;
      });
    });
  }

  /** `CONFIG SET` has set these options. */
  changed(names: Iterable<string>): void {
    this.#note(this.#node.membership.self.id, 'changed', [...names].join(', '));
  }

  /** What this node has seen itself. */
  seenSince(sinceMs: number): SeenMark[] {
    return this.#own.filter(({ atMs }) => atMs > sinceMs);
  }

  /** All marks of the hour, with what nodes have told just now. Oldest first. */
  withHeard(told: readonly SeenMark[]): Mark[] {
    const { clock, membership } = this.#node;
    const sinceMs = clock.nowMs() - HISTORY_MS;
    this.#heard = bounded(distinctMarks([...this.#heard, ...told].filter(({ atMs }) => atMs > sinceMs)));
    const events = membership instanceof GossipMembership ? membership.events() : [];
    return [...believedMarks(this.#heard), ...membershipMarks(events, sinceMs)].sort((a, b) => a.atMs - b.atMs);
  }

  #noteOf(id: string, what: Mark['what']): void {
    const { membership } = this.#node;
    const member = [membership.self, ...membership.nodes()].find((one) => one.id === id);
    if (member !== undefined) this.#note(id, what, `${member.host}:${member.port}`);
  }

  #note(node: string, what: Mark['what'], detail: string): void {
    const { clock, membership } = this.#node;
    this.#own.push({ atMs: Math.round(clock.nowMs()), node, what, detail, by: [membership.self.id] });
    this.#own = bounded(this.#own);
  }
}

/** A program that sets options all the time must not push out the death of a node. */
function bounded(marks: SeenMark[]): SeenMark[] {
  let over = marks.length - MARKS_MAX;
  if (over <= 0) return marks;
  return marks.filter(({ what }) => what !== 'changed' || over-- <= 0).slice(-MARKS_MAX);
}
