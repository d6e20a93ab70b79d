/** Has an open collection take over what others have written to its rows, and what has expired. */
import type { KeyHeld } from '../../ports/commands.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { Element } from '../../version/collection.js';
import { dotAt, siblingCount, siblingsOffset } from '../../version/encoded.js';
import { decodeHead } from '../../version/large-collection.js';
import { type Dot, newerDotFirst } from '../../version/object.js';
import type { Coordination } from '../coordination.js';
import { knownRows } from './collection-writer.js';
import { elementsIn } from './element-rows.js';
import { AGREE_TRIES_MAX, GIVEN_AT_ONCE } from './limits.js';
import { type OpenCollection, UNLIKE_ANY } from './open-collections.js';

/**
 * Resolves to true once the collection is what the own replica has. Others have their turn between. False: it has to be opened anew.
 * 'later': `mayChange` did not hold, or rows change faster than they are taken over; the rest is left for the next call.
 */
export async function follow(
  node: Coordination,
  open: OpenCollection,
  { newest, nowMs }: Pick<KeyHeld, 'newest' | 'nowMs'>,
  mayChange: () => boolean = () => true,
): Promise<boolean | 'later'> {
  const { replica, world } = node;
  const { address, changed, expiries, made } = open;
  open.made = undefined;
  if (newest === undefined || !newest.value.equals(open.head)) return false;
  for (const name of expiries.over(nowMs)) changed.add(name);
  if (changed.size > changed.most) return false;
  for (const [name, dot] of made ?? []) if (isWrittenAs(replica.peek(address.element(name)), dot)) changed.delete(name);
  for (let steps = changed.size / GIVEN_AT_ONCE + AGREE_TRIES_MAX; changed.size > 0; steps--) {
    const names = firstOf(changed, GIVEN_AT_ONCE);
    const rows = names.map((name) => address.element(name));
    const unknown = rows.filter((row) => replica.peek(row) === undefined);
    if ((await knownRows(node, rows)) !== undefined) return false;
    if (steps <= 0 || !mayChange()) return 'later';
    if (!takeOver(node, open, names, nowMs)) return false;
    replica.lots.letGo(unknown);
    if (names.length === GIVEN_AT_ONCE) await new Promise<void>((resolve) => world.timers.endOfTurn(resolve));
  }
  if (!mayChange()) return 'later';
  const summary = replica.elements.knownSummary(address);
  if (summary === undefined || !replica.elements.isFollowed(address, changed)) return false;
  open.summary = summary;
  return true;
}

/** Takes over those of these rows that are in memory. False: the collection can't be used any more. */
function takeOver({ replica }: Coordination, open: OpenCollection, names: readonly string[], nowMs: number): boolean {
  const { address, changed, expiries, opening, runs } = open;
  // Nobody knows how many elements such a row had before.
  if (!replica.elements.isFollowed(address, changed) || (opening && names.some(opening.isUnread))) return false;
  open.summary = UNLIKE_ANY;
  const head = decodeHead(open.head);
  const changes = new Map<string, Element | undefined>();
  for (const name of names) {
    const object = replica.peek(address.element(name));
    if (object === undefined) continue;
    changed.delete(name);
    const read = object === null ? { elements: [] } : elementsIn(name, Buffer.from(object), head, nowMs);
    if (runs === undefined) changes.set(name, read.elements[0]);
    else for (const [each, element] of runs.change(name, read)) changes.set(each, element);
  }
  expiries.add(changes.values());
  return changes.size === 0 || open.key.take(changes);
}

function firstOf(names: Iterable<string>, most: number): string[] {
  const first: string[] = [];
  for (const name of names) if (first.push(name) === most) break;
  return first;
}

/** Whether a row has this write, and no other beside it. */
function isWrittenAs(row: ObjectBytes | null | undefined, dot: Dot): boolean {
  return row != null && siblingCount(row) === 1 && newerDotFirst(dotAt(row, siblingsOffset(row)), dot) === 0;
}
