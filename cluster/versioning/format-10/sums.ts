/**
 * Tracks `HINCRBY` and `ZINCRBY` increments on an element as one total per actor since the value was last set.
 * Concurrent increments are summed, as in `counter.ts`, and increments on a single node give exactly Redis's result.
 *
 * ```
 *   bytes:  when it was set: actor 8 bytes, counter u64 | A u8 | A × (actor 8 bytes | counter u64 | length u8, total as text)
 *           optional: groups (`site-groups.ts`)
 * ```
 */

import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode } from '../../bytes/codecs.js';
import { allocBytes, binaryText, writeText } from '../../bytes/short-bytes.js';
import { readU64, writeU64 } from '../../bytes/words.js';
import { type CollectionType, rowOf } from '../../types/table.js';
import { ACTOR_BYTES, type ActorId, readActor, writeActor } from '../actor.js';
import { type Dot, hasSeen, newerDotFirst, type VersionVector } from '../object.js';
import { actorsSinceCompaction, currentTotals, joinGroups, SITE_GROUPS, type SiteGroups } from './site-groups.js';

/** `counter` is the timestamp of the actor's latest increment. */
export interface Total {
  readonly counter: number;
  readonly amount: string;
}

export interface Sums {
  /** The dot of the write that set the base value to which the totals are added. */
  readonly epoch: Dot;
  readonly totals: ReadonlyMap<ActorId, Total>;
  readonly groups?: SiteGroups | undefined;
}

export interface Summed {
  readonly value: Buffer;
  readonly dot: Dot;
  readonly sums?: Sums;
}

const EPOCH_BYTES = ACTOR_BYTES + 8;

/**
 * Merges two concurrent versions of an element: the newer one, plus the increments that only the older one has. If
 * their epochs differ, the older version is discarded.
 */
export function mergeSums<T extends Summed>(type: CollectionType, newer: T, older: T): T {
  const { sums } = newer;
  if (sums === undefined || older.sums === undefined || newerDotFirst(sums.epoch, older.sums.epoch) !== 0) return newer;
  const { add, negate, read, write } = rowOf(type).arithmetic;
  const groups = joinGroups(sums.groups, older.sums.groups);
  const totals = currentTotals(sums, groups);
  let amount = read(newer.value);
  for (const [actor, ours] of sums.totals) if (!totals.has(actor)) amount = add(amount, negate(ours.amount));
  for (const [actor, theirs] of currentTotals(older.sums, groups)) {
    const ours = totals.get(actor);
    if ((ours?.counter ?? 0) >= theirs.counter) continue;
    amount = add(amount, add(theirs.amount, negate(ours?.amount ?? '0')));
    totals.set(actor, theirs);
  }
  return { ...newer, value: write(amount), sums: { epoch: sums.epoch, totals, ...(groups && { groups }) } };
}

/**
 * Subtracts the increments that another replica observed before it removed the element and recreated it as `other`.
 * `seen` is that replica's clock.
 */
export function withoutRemoved<T extends Summed>(
  type: CollectionType,
  element: T,
  other: Summed,
  seen: VersionVector,
): T {
  const { sums } = element;
  if (sums === undefined || other.sums === undefined || newerDotFirst(sums.epoch, other.sums.epoch) !== 0) {
    return element;
  }
  const { add, negate, read, write } = rowOf(type).arithmetic;
  const totals = new Map(sums.totals);
  let amount = read(element.value);
  for (const [actor, total] of sums.totals) {
    // A compacted total has no dot. It was seen if the actor that compacted it was, or any that came later.
    const isSeen = sums.groups?.has(actor)
      ? actorsSinceCompaction(sums.groups, actor).some((later) =>
          hasSeen(seen, { actor: later, counter: sums.totals.get(later)?.counter ?? Number.POSITIVE_INFINITY }),
        )
      : hasSeen(seen, { actor, counter: total.counter });
    if (other.sums.totals.has(actor) || !isSeen) continue;
    amount = add(amount, negate(total.amount));
    totals.delete(actor);
  }
  if (totals.size === sums.totals.size) return element;
  return { ...element, value: write(amount), sums: { ...sums, totals } };
}

export function encodeSums(sums: Sums): Buffer {
  const bytes = allocBytes(sumsBytes(sums));
  writeSums(sums, bytes, 0);
  return bytes;
}

export function sumsBytes({ totals, groups }: Sums): number {
  let size = EPOCH_BYTES + 1 + (groups === undefined ? 0 : encode(SITE_GROUPS, groups).length);
  for (const { amount } of totals.values()) size += EPOCH_BYTES + 1 + amount.length;
  return size;
}

/** Returns the end offset. */
export function writeSums({ epoch, totals, groups }: Sums, bytes: Buffer, start: number): number {
  const inOrder = totals.size === 1 ? totals : [...totals].sort(([a], [b]) => (a < b ? -1 : 1));
  let at = writeDot(bytes, start, epoch.actor, epoch.counter);
  bytes[at++] = totals.size;
  for (const [actor, { counter, amount }] of inOrder) {
    at = writeDot(bytes, at, actor, counter);
    bytes[at++] = amount.length;
    at = writeText(amount, bytes, at);
  }
  return groups === undefined ? at : at + encode(SITE_GROUPS, groups).copy(bytes, at);
}

/** Returns undefined if the bytes are malformed. */
export function decodeSums(bytes: Buffer): Sums | undefined {
  if (bytes.length < EPOCH_BYTES + 1) return undefined;
  const totals = new Map<ActorId, Total>();
  let at = EPOCH_BYTES + 1;
  for (let left = bytes.readUInt8(EPOCH_BYTES); left > 0; left--) {
    const end = at + EPOCH_BYTES + 1;
    if (end > bytes.length) return undefined;
    const { actor, counter } = decodeDot(bytes, at);
    at = end + bytes.readUInt8(end - 1);
    if (at > bytes.length) return undefined;
    totals.set(actor, { counter, amount: binaryText(bytes, end, at) });
  }
  const epoch = decodeDot(bytes, 0);
  if (at === bytes.length) return { epoch, totals };
  const groups = decodeGroups(bytes.subarray(at));
  return groups && { epoch, totals, groups };
}

function decodeGroups(bytes: Buffer): SiteGroups | undefined {
  const groups = tryDecode(() => decode(SITE_GROUPS, bytes));
  return groups?.size === 0 ? undefined : groups;
}

/** Encodes an element's value and sums for its own row: 0 u8 | length u8, value | sums. */
export function encodeSummed(value: Buffer, sums: Sums): Buffer {
  return Buffer.concat([Buffer.of(0, value.length), value, encodeSums(sums)]);
}

/** The bytes must have been validated by `summedError`. */
export function decodeSummed(bytes: Buffer): Pick<Summed, 'value' | 'sums'> {
  const end = 2 + bytes.readUInt8(1);
  const sums = decodeSums(bytes.subarray(end));
  return { value: bytes.subarray(2, end), ...(sums && { sums }) };
}

export function summedError(bytes: Buffer): string | undefined {
  const isValid =
    bytes.length >= 2 && bytes[0] === 0 && decodeSums(bytes.subarray(2 + bytes.readUInt8(1))) !== undefined;
  return isValid ? undefined : 'the numeric state of an element is truncated';
}

/** Returns the end offset. */
function writeDot(bytes: Buffer, at: number, actor: ActorId, counter: number): number {
  writeU64(bytes, writeActor(bytes, at, actor), counter);
  return at + EPOCH_BYTES;
}

function decodeDot(bytes: Buffer, at: number): Dot {
  return { actor: readActor(bytes, at), counter: readU64(bytes, at + ACTOR_BYTES) };
}
