/** Merges several nodes' observations of the same event. Pure. */
import type { MembershipEvent } from '../../../cluster/membership/event.js';
import { COUNTERS_PER_MS } from '../../../cluster/versioning/hybrid-clock.js';
import { SAME_EVENT_MS } from './limits.js';
import type { TimelineEvent } from './report-fields.js';

export interface ObservedEvent extends TimelineEvent {
  /** Ids of the observing nodes. At most two are kept, which is enough to confirm the event. */
  readonly by: readonly string[];
}

function isReachabilityEvent({ what }: TimelineEvent): boolean {
  return what === 'down' || what === 'up';
}

/** Deduplicates events, keeping the earliest time of each, and returns them oldest first. Idempotent. */
export function distinctEvents(seen: readonly ObservedEvent[]): ObservedEvent[] {
  const timeline: ObservedEvent[] = [];
  const lastAt = new Map<string, number>();
  for (const event of seen.toSorted((a, b) => a.atMs - b.atMs)) {
    const { node, what, atMs, detail } = event;
    const identity = isReachabilityEvent(event) ? node : `${node} ${what} ${atMs} ${detail}`;
    const at = lastAt.get(identity) ?? timeline.length;
    const last = timeline.at(at);
    if (last?.what === what && atMs - last.atMs <= SAME_EVENT_MS) {
      timeline[at] = { ...last, by: [...new Set([...last.by, ...event.by])].slice(0, 2) };
    } else lastAt.set(identity, timeline.push(event) - 1);
  }
  return timeline;
}

/**
 * A stalled or partitioned node sees all others go down and come up. Drops such observations if other nodes saw the
 * observer itself go down or come up at the time.
 */
export function credibleEvents(timeline: readonly ObservedEvent[]): TimelineEvent[] {
  const confirmed = timeline.filter((event) => isReachabilityEvent(event) && event.by.length > 1);
  const wasObserverDown = ({ by, atMs }: ObservedEvent): boolean =>
    by.length === 1 && confirmed.some((other) => other.node === by[0] && Math.abs(other.atMs - atMs) <= SAME_EVENT_MS);
  // A node that has just restarted was down too, but its observations are valid.
  const hasStarted = ({ by, atMs }: ObservedEvent): boolean =>
    timeline.some(
      (other) =>
        other.what === 'started' &&
        other.node === by[0] &&
        other.atMs <= atMs &&
        atMs - other.atMs <= 2 * SAME_EVENT_MS,
    );
  return timeline
    .filter((event) => !isReachabilityEvent(event) || !wasObserverDown(event) || hasStarted(event))
    .map(({ atMs, node, what, detail }) => ({ atMs, node, what, detail }));
}

/**
 * Derives `joined`, `left` and `forgotten` events from the membership log, which is the same on all nodes and survives
 * restarts.
 */
export function membershipChanges(events: readonly MembershipEvent[], sinceMs: number): TimelineEvent[] {
  const timeline: TimelineEvent[] = [];
  const addresses = new Map<string, string>();
  for (const { dot, content } of events) {
    if (content === undefined) continue;
    if ('member' in content) addresses.set(content.node, `${content.member.host}:${content.member.port}`);
    const atMs = Math.round(dot.counter / COUNTERS_PER_MS);
    if (atMs <= sinceMs) continue;
    const event = (node: string, what: TimelineEvent['what']) =>
      timeline.push({ atMs, node, what, detail: addresses.get(node) ?? '' });
    if (content.kind === 'replace') event(content.replaced, 'forgotten');
    if (content.kind === 'join' || content.kind === 'replace') event(content.node, 'joined');
    if (content.kind === 'gone') event(content.node, 'left');
    if (content.kind === 'forget') event(content.node, 'forgotten');
  }
  return timeline;
}
