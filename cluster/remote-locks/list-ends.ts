/**
 * A lock grant includes the ends of a large list, so that a node that is not a replica can push and pop without
 * fetching rows.
 */

import { type Codec, fieldsOf, listOf, maybe, where } from '../bytes/codecs.js';
import { keyStateOf } from '../collections/key-state.js';
import { isSameSummary } from '../collections/replica-sync.js';
import { ELEMENT_ROW } from '../collections/summary-message.js';
import type { LockDependencies } from '../executor/lock-set.js';
import type { ListEnds, LockedKey } from '../executor/locked-key.js';
import { extraElementsIn } from '../storage/counts/runs.js';
import type { Element, ElementRange } from '../storage/replica/elements.js';
import { LARGE } from '../versioning/kinds.js';
import { decodeHeader } from '../versioning/large-collection.js';
import type { Features } from '../wire/versions.js';
import { ENDS_BYTES_MAX, FETCH_PER_END } from './limits.js';

const ROWS = listOf(ELEMENT_ROW);
const END = where(ROWS, ({ length }) => length > 0, 'an end of a list has no rows');
export const LIST_ENDS: Codec<ListEnds> = fieldsOf<ListEnds>({
  front: END,
  back: END,
  before: maybe(ROWS),
  after: maybe(ROWS),
});

/** Adds the ends to a granted key, if it is a list whose rows the origin would fetch. Never rejects. */
export async function withListEnds(
  { large, quorum }: Pick<LockDependencies, 'large' | 'quorum'>,
  features: Features,
  key: LockedKey,
): Promise<LockedKey> {
  const { address, atLeader, object, summary } = key;
  if (atLeader === undefined || object === null || summary === undefined) return key;
  const { newest } = keyStateOf(quorum, address, object, quorum.world.clock.nowMs());
  if (newest?.kind !== LARGE || decodeHeader(newest.value).type !== 'list') return key;
  const source = large.localRows(address);
  const read = async (range: Omit<ElementRange, 'limit'>): Promise<Element[] | undefined> => {
    const rows = await source.read({ ...range, limit: FETCH_PER_END });
    return 'code' in rows || (range.withAbsent === true && rows.length === FETCH_PER_END) ? undefined : rows;
  };
  const [front, back] = await Promise.all([false, true].map((isReverse) => read({ isReverse, visibleOnly: true })));
  if (!front?.length || !back?.length) return key;
  const [before, after] = await Promise.all([
    read({ to: front[0].name, withAbsent: true }),
    read({ from: `${back[0].name}\0`, withAbsent: true }),
  ]);
  const cut = (rows: Element[]): Element[] => (features.has('shortEnds') ? outermost(rows) : rows);
  const ends = { front: cut(front), back: cut(back), before, after };
  const bytes = rowsIn(ends).reduce((sum, row) => sum + row.name.length + row.object.length, 0);
  const isUsable = bytes <= ENDS_BYTES_MAX && isSameSummary(summary, quorum.replica.elements.knownSummary(address));
  return isUsable ? { ...key, atLeader: { ...atLeader, ends } } : key;
}

/** The rows with the first `FETCH_PER_END` elements, and one more, because those of the innermost run have no ranks. */
function outermost(rows: readonly Element[]): Element[] {
  let count = 0;
  for (let elements = 0; count < rows.length && elements < FETCH_PER_END; count++)
    elements += 1 + extraElementsIn(rows[count].object);
  return rows.slice(0, count + 1);
}

export function rowsIn({ front, back, before = [], after = [] }: ListEnds): Element[] {
  return [...front, ...back, ...before, ...after];
}

/** The rows of the range, if the ends cover it. */
export function readEnds({ front, back }: ListEnds, range: ElementRange): Element[] | undefined {
  const { from = '', to, isReverse, visibleOnly, withAbsent, limit } = range;
  if (visibleOnly !== true || withAbsent === true || to !== undefined) return undefined;
  if (limit > (isReverse === true ? back : front).length) return undefined;
  if (isReverse === true) return back.filter(({ name }) => name >= from).slice(0, limit);
  return from === '' ? front.slice(0, limit) : undefined;
}

/** Whether the ends include every row of that name, so that one which they lack does not exist. */
export function isBeyondEnds({ front, back, before, after }: ListEnds, name: string): boolean {
  return (before !== undefined && name < front[0].name) || (after !== undefined && name > back[0].name);
}
