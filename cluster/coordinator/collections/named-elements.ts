/** Reads the elements that commands name out of a large collection, so that nobody has to read a million others. */
import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import { isLiveRecord } from '../../memory/record.js';
import type { KeyHeld } from '../../ports/commands.js';
import { whenKnown } from '../../replica/when-known.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { Element } from '../../version/collection.js';
import { newestDot } from '../../version/encoded.js';
import { decodeHead, type LargeHead } from '../../version/large-collection.js';
import type { VersionVector } from '../../version/object.js';
import { isHidden, waits } from '../../version/rows-ahead.js';
import type { Coordination } from '../coordination.js';
import { isSame } from './agreement.js';
import { elementsIn } from './element-rows.js';
import { MANY_TIMES_SMALL, SAMPLE_ROWS } from './limits.js';

/** Whether a collection has so few elements that it is opened for every command. */
export function isSoonRead({ smallElementsMax }: Coordination, { count }: Summary): boolean {
  return count < smallElementsMax * MANY_TIMES_SMALL;
}

/** Whether rows are there whose head has not come. Beside some elements there may be such others, and then the sum does not count either. */
export function someWait(clock: VersionVector, { hidden }: LargeHead): boolean {
  for (const [actor, counter] of clock) if (waits(hidden, { actor, counter })) return true;
  return false;
}

/** Whether a `Summary` counts this row. */
export function isCounted(row: ObjectBytes, { hidden }: LargeHead): boolean {
  return isLiveRecord(row) && !isHidden(hidden, newestDot(row));
}

/** The elements that are there, and how many the collection has beside them. */
export type Named = Required<Pick<KeyHeld, 'elements' | 'others'>>;

/**
 * `own`: what this node's replica has. Resolves to undefined if that has changed, and to 'all' if the collection has few elements, or has to be read
 * whole. Without `own` it is taken to have others.
 */
export async function readNamed(
  node: Coordination,
  address: Address,
  { newest, nowMs }: KeyHeld,
  own: Summary | undefined,
  names: readonly string[],
): Promise<Named | Failure | 'all' | undefined> {
  const { replica } = node;
  if (newest === undefined || (own !== undefined && (isSoonRead(node, own) || names.length > own.count))) return 'all';
  const head = decodeHead(newest.value);
  // No client knows names of their elements.
  if (head.type === 'list' || head.type === 'stream') return 'all';
  if (someWait(replica.elements.clock(address), head)) return 'all';
  const rows = names.map((name) => [name, address.element(name)] as const);
  const addresses = rows.map(([, row]) => row);
  const failure = await new Promise<Failure | undefined>((resolve) => whenKnown(replica, addresses, resolve));
  if (failure !== undefined) return failure;
  if (own !== undefined && !isSame(own, replica.elements.knownSummary(address))) return undefined;
  const elements: Element[] = [];
  let others = own?.count ?? names.length + 1;
  for (const [name, row] of rows) {
    const object = replica.peek(row);
    if (object === undefined) return undefined;
    if (object === null) continue;
    if (isCounted(object, head)) others--;
    elements.push(...elementsIn(name, Buffer.from(object), head, nowMs).elements);
  }
  return { elements, others };
}

/** The elements of the first and the last rows, and about how many there are beside them. Rejects with `StoreError`. */
export async function readSample(
  { replica, smallElementsMax }: Coordination,
  address: Address,
  { newest, nowMs }: KeyHeld,
  own: Summary,
): Promise<Named | 'all'> {
  // Whoever asks tells by the count how Redis would keep it, so near its limits that has to be exact.
  if (newest === undefined || own.count <= Math.max(2 * smallElementsMax, SAMPLE_ROWS)) return 'all';
  const head = decodeHead(newest.value);
  const ends = [false, true].map((isBack) =>
    replica.elements.read(address, { most: SAMPLE_ROWS / 2, isBack, isShown: true }),
  );
  const [first, last] = await Promise.all(ends);
  const rows = new Map([...first, ...last.reverse()].map(({ name, object }) => [name, object]));
  const read = [...rows].flatMap(([name, object]) => elementsIn(name, object, head, nowMs).elements);
  if (read.length === 0) return 'all';
  // Rows of a list may have many.
  const elements = read.filter((_, at) => at % Math.ceil(read.length / SAMPLE_ROWS) === 0);
  return { elements, others: Math.round((own.count * read.length) / rows.size) - elements.length };
}
