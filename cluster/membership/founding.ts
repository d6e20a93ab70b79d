/** Builds the initial membership log from the founders listed in the configuration. */
import type { NodeId } from '../ring/ring.js';
import { type MembershipEvent, makeEvent } from './event.js';
import type { Member } from './membership.js';
import { foundersOf, foundingDot } from './membership-log.js';

/** One event for each founder. All nodes make the same events. */
export function foundingEvents(founders: readonly Member[]): MembershipEvent[] {
  return founders.map((member) =>
    makeEvent(foundingDot(member.id), member.id, { kind: 'found', node: member.id, member }),
  );
}

/**
 * Whether the configured list replaces the founders in the log. It does if the log has only founding events, and the
 * list only adds or only removes nodes. A list that does both is taken to mean that nodes have changed address.
 */
export function replacesFounders(events: readonly MembershipEvent[], listed: readonly Member[]): boolean {
  const founders = foundersOf(events);
  const [fewer, more] = founders.length < listed.length ? [founders, listed] : [listed, founders];
  const ids = new Set(more.map(({ id }) => id));
  const isAsFounded = events.every(({ dot }) => dot.counter === 0);
  return isAsFounded && fewer.length > 0 && fewer.every(({ id }) => ids.has(id));
}

/** Whether the log mentions no node other than `self`. */
export function isAlone(events: readonly MembershipEvent[], self: NodeId): boolean {
  return events.every(({ content }) => content?.node === self);
}
