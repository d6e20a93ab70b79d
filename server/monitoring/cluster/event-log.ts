import { GossipMembership } from '../../../cluster/membership/gossip-membership.js';
import type { ClusterNode } from '../../../cluster/node.js';
import { EVENTS_MAX, HISTORY_MS } from './limits.js';
import { credibleEvents, distinctEvents, membershipChanges, type ObservedEvent } from './merge-events.js';
import type { TimelineEvent } from './report-fields.js';

/** Cluster events of the last hour, observed locally or received in responses from other nodes. */
export class EventLog {
  readonly #node: ClusterNode;
  #local: ObservedEvent[] = [];
  #received: ObservedEvent[] = [];

  constructor(node: ClusterNode) {
    this.#node = node;
    const { peers, membership } = node;
    this.#recordForNode(membership.self.id, 'started');
    peers.onAdded((peer) => {
      // The first connection to a peer is not recorded as an `up` event.
      let wasLost = false;
      peer.onReachableChange((isReachable) => {
        if (peers.get(peer.id) !== peer) return;
        if (!isReachable || wasLost) this.#recordForNode(peer.id, isReachable ? 'up' : 'down');
        wasLost = !isReachable;
      });
    });
  }

  /** Records that `CONFIG SET` changed these options. */
  recordConfigChange(names: Iterable<string>): void {
    this.#record(this.#node.membership.self.id, 'changed', [...names].join(', '));
  }

  /** Returns the locally observed events. */
  seenSince(sinceMs: number): ObservedEvent[] {
    return this.#local.filter(({ atMs }) => atMs > sinceMs);
  }

  /** Adds newly reported events, and returns all events of the last hour, oldest first. */
  merge(reported: readonly ObservedEvent[]): TimelineEvent[] {
    const { clock, membership } = this.#node;
    const sinceMs = clock.nowMs() - HISTORY_MS;
    this.#received = trimEvents(distinctEvents([...this.#received, ...reported].filter(({ atMs }) => atMs > sinceMs)));
    const events = membership instanceof GossipMembership ? membership.events() : [];
    return [...credibleEvents(this.#received), ...membershipChanges(events, sinceMs)].sort((a, b) => a.atMs - b.atMs);
  }

  #recordForNode(id: string, what: TimelineEvent['what']): void {
    const { membership } = this.#node;
    const member = [membership.self, ...membership.nodes()].find((one) => one.id === id);
    if (member !== undefined) this.#record(id, what, `${member.host}:${member.port}`);
  }

  #record(node: string, what: TimelineEvent['what'], detail: string): void {
    const { clock, membership } = this.#node;
    this.#local.push({ atMs: Math.round(clock.nowMs()), node, what, detail, by: [membership.self.id] });
    this.#local = trimEvents(this.#local);
  }
}

/** Drops config changes first, so that frequent `CONFIG SET` calls cannot push out a node failure. */
function trimEvents(events: ObservedEvent[]): ObservedEvent[] {
  let excess = events.length - EVENTS_MAX;
  if (excess <= 0) return events;
  return events.filter(({ what }) => what !== 'changed' || excess-- <= 0).slice(-EVENTS_MAX);
}
