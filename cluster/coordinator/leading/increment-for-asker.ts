/** HOT PATH. The lead's part of increments that another primary asks for: see `increments-together.ts`. */
import type { KeyspaceRow } from '../../keyspaces/keyspaces.js';
import type { ObjectBytes } from '../../version/codec.js';
import { highestCounter, includesClock } from '../../version/encoded.js';
import { IncrementAnswers, IncrementReader } from '../asking/increment-rows.js';
import { incrementQuickly, isCounter } from '../changes/increment.js';
import type { Coordination } from '../coordination.js';
import { isPlainReplacement } from '../copies/successor.js';
import { isAmongPrimaries, type Placement } from '../placement.js';
import { countReachable } from '../target.js';
import type { Asker } from './asked.js';

/**
 * Does the increments of an operation, each if the key is free and this node's copy includes what the asker has seen. That is one
 * read of two. The asker sends the results to the other replicas. Returns the answer. Throws `MalformedFields`.
 */
export function incrementForAsker(node: Coordination, asker: Asker, body: Buffer): Buffer {
  const { counters, hybridClock, keyspaces, replica, routes, world } = node;
  const reader = new IncrementReader(body, routes.partitionCount);
  reader.expect(replica.ahead);
  const answers = new IncrementAnswers(body.length);
  const nowMs = world.clock.nowMs();
  hybridClock.observe(reader.asked);
  let isAllowed = false;
  let group = -1;
  let settings: KeyspaceRow | undefined;
  while (reader.next()) {
    const { address } = reader;
    const keyspace = keyspaces.ofRow(address);
    const placement = routes.placement(address.partition, keyspace.n);
    if (placement.group !== group || keyspace !== settings) {
      group = placement.group;
      settings = keyspace;
      isAllowed = isAmongPrimaries(placement, asker.id) && hasQuorum(placement, keyspace) && replica.takesAtOnce;
    }
    const isSeen = isAllowed && node.leads.leads(placement) && node.leads.countsSeen(placement, asker.askedUs);
    const done = isSeen ? incrementFreely(node, reader, nowMs) : undefined;
    if (done !== undefined) counters.forwarded_here++;
    answers.add(done);
  }
  return answers.finish();
}

function incrementFreely(
  { clockEntriesMax, counters, hybridClock, identity, keyLines, replica }: Coordination,
  { address, by, seen }: IncrementReader,
  nowMs: number,
): ObjectBytes | undefined {
  if (!replica.serves(address.partition) || !keyLines.isFree(address.name)) return undefined;
  const local = replica.peek(address);
  if (local === undefined || local === null || !isCounter(local, nowMs) || !includesClock(local, seen))
    return undefined;
  const actor = replica.mintingActor(local);
  if (!isPlainReplacement(local, actor, clockEntriesMax)) return undefined;
  const written = incrementQuickly(local, by, actor)?.written?.[0];
  if (written === undefined) return undefined;
  hybridClock.observe(highestCounter(local));
  const counter = hybridClock.next();
  identity.noteCounter(counter);
  counters.coordinated_modifies++;
  counters.coordinated_puts++;
  return replica.replace(address, local, actor, counter, written);
}

/** Whether two replicas are a read, enough can be reached for a write, and it may be acknowledged at once. */
function hasQuorum({ targets, n }: Placement, { r, w, durability }: KeyspaceRow): boolean {
  return durability === 'buffer' && Math.min(r, n) <= 2 && countReachable(targets, 0, n) >= Math.min(w, n);
}
