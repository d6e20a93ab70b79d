import * as fc from 'fast-check';
import { ClusterView } from '../../../../cluster/membership/cluster-view.js';
import {
  compareDots,
  type EventContent,
  type MembershipEvent,
  makeEvent,
} from '../../../../cluster/membership/event.js';
import { foundingEvents } from '../../../../cluster/membership/founding.js';
import type { Member } from '../../../../cluster/membership/membership.js';
import { nodeIdOf } from '../../../../cluster/membership/node-id.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';

export const PARTITIONS = 64;

export function memberAt(k: number, { zone = '', weight = 1 }: { zone?: string; weight?: number } = {}): Member {
  const host = `10.0.0.${k}`;
  return { id: nodeIdOf(host, 17_000), host, port: 7000, peerPort: 17_000, zone, weight };
}

export function idAt(k: number): NodeId {
  return memberAt(k).id;
}

/** Builds events with counters 1, 2, and so on. Each is issued by the node that it concerns. */
export function eventsOf(contents: readonly EventContent[], incarnation = 'aaaaaaaaaaaa'): MembershipEvent[] {
  return contents.map((content, at) => makeEvent({ counter: at + 1, incarnation }, content.node, content));
}

/** Returns the founding events for nodes 1 to `count`. */
export function founded(count: number): MembershipEvent[] {
  return foundingEvents(Array.from({ length: count }, (_, k) => memberAt(k + 1)));
}

export const joins = (k: number): EventContent => ({ kind: 'join', node: idAt(k), member: memberAt(k) });
export const leaves = (k: number): EventContent => ({ kind: 'leave', node: idAt(k) });
export const forgets = (k: number): EventContent => ({ kind: 'forget', node: idAt(k) });
export const isGone = (k: number): EventContent => ({ kind: 'gone', node: idAt(k) });
export const runsOn = (k: number, machine: string): EventContent => ({ kind: 'machine', node: idAt(k), machine });
export const replaces = (k: number, old: number): EventContent => ({
  kind: 'replace',
  node: idAt(k),
  member: memberAt(k),
  replaced: idAt(old),
});

const NODES = 9;
const node = fc.integer({ min: 1, max: NODES });
const shape = fc.record({ zone: fc.constantFrom('', 'east', 'west'), weight: fc.integer({ min: 1, max: 3 }) });

const content: fc.Arbitrary<EventContent> = fc.oneof(
  fc
    .tuple(fc.constantFrom('join' as const, 'update' as const), node, shape)
    .map(([kind, k, more]) => ({ kind, node: idAt(k), member: memberAt(k, more) })),
  fc
    .tuple(
      fc.constantFrom('leave' as const, 'forget' as const, 'gone' as const, 'spread' as const, 'neighbours' as const),
      node,
    )
    .map(([kind, k]) => ({
      kind,
      node: idAt(k),
    })),
  fc.tuple(node, node).map(([k, old]) => replaces(k, old)),
  fc.tuple(node, fc.constantFrom('', 'a', 'b', 'c')).map(([k, machine]) => runsOn(k, machine)),
);

const INCARNATIONS = ['0123456789ab', 'cafecafecafe', 'ffffffffffff'];

/** Membership logs of a cluster founded by nodes 1 to 3. Counters often collide, but dots are unique. */
export const anyLog: fc.Arbitrary<MembershipEvent[]> = fc
  .uniqueArray(fc.tuple(fc.integer({ min: 1, max: 30 }), fc.constantFrom(...INCARNATIONS), content), {
    maxLength: 20,
    selector: ([counter, incarnation]) => `${counter}.${incarnation}`,
  })
  .map((parts) => [
    ...founded(3),
    ...parts.map(([counter, incarnation, what]) => makeEvent({ counter, incarnation }, what.node, what)),
  ]);

export function inOrder(events: readonly MembershipEvent[]): MembershipEvent[] {
  return [...events].sort((a, b) => compareDots(a.dot, b.dot));
}

/** Returns the state on which all nodes must agree. */
export function agreementOf(view: ClusterView) {
  const { history } = view;
  return {
    events: history.events.map(({ bytes }) => bytes.toString('hex')),
    digest: history.digest.toString('hex'),
    owners: view.ring().owners,
    cycle: view.ring().cycle,
    members: view.members(),
    nodes: view.nodes(),
  };
}

export function viewOf(...lists: (readonly MembershipEvent[])[]): ClusterView {
  const view = new ClusterView(PARTITIONS, [], 'scattered');
  for (const list of lists) view.addEvents(list);
  return view;
}
