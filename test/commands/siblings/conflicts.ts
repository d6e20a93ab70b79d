/** The pairs of concurrent writes that leave a key with each combination of siblings. */

import type { Prng } from '../../simulation/world/prng.js';
import { FAR_MS, type KeyType } from './command-lines.js';

export const SMALL_ELEMENTS_MAX: number = 12;
const SIZES = { small: 2, large: SMALL_ELEMENTS_MAX + 1 };
type Size = keyof typeof SIZES;

const ADD: Readonly<Record<KeyType, (id: number) => string>> = {
  string: (id) => `INCRBY $key ${id}`,
  hash: (id) => `HSET $key e${id} ${id}`,
  set: (id) => `SADD $key e${id}`,
  zset: (id) => `ZADD $key ${id} e${id}`,
  list: (id) => `${id < 200 ? 'LPUSH' : 'RPUSH'} $key e${id}`,
  stream: (id) => `XADD $key ${id}-0 f e${id}`,
  array: (id) => `ARSET $key ${id} e${id}`,
};
export const KEY_TYPES = Object.keys(ADD) as readonly KeyType[];

function add(type: KeyType, size: Size, firstId: number): string[] {
  return Array.from({ length: SIZES[size] }, (_, at) => ADD[type](firstId + at));
}

const WRITES = {
  small: (type, id) => add(type, 'small', id),
  large: (type, id) => add(type, 'large', id),
  deleted: () => ['DEL $key'],
  expired: (type, id) => [...add(type, 'small', id), 'PEXPIRE $key 1'],
  expiring: (type, id) => [...add(type, 'small', id), `PEXPIREAT $key ${FAR_MS}`],
  string: (_type, id) => [`SET $key ${id}`],
  'deleted string': (_type, id) => [`SET $key ${id}`, 'DEL $key'],
  'small of another type': (_type, id, other) => ['DEL $key', ...add(other, 'small', id)],
  'large of another type': (_type, id, other) => ['DEL $key', ...add(other, 'large', id)],
} satisfies Record<string, (type: KeyType, firstId: number, other: KeyType) => string[]>;
type Write = keyof typeof WRITES;

export interface Conflict {
  readonly type: KeyType;
  /** The size of the value that both writers start from. */
  readonly base: Size;
  readonly older: Write;
  readonly newer: Write;
  /** The type that replaces `type` in a write "of another type". */
  readonly other: KeyType;
}

export function otherTypes(type: KeyType): KeyType[] {
  return KEY_TYPES.filter((other) => other !== type && other !== 'string');
}

export function conflictsOf(type: KeyType, prng: Prng): Conflict[] {
  const writes = Object.keys(WRITES) as Write[];
  const bases: Size[] = type === 'string' ? ['small'] : ['small', 'large'];
  return bases.flatMap((base) =>
    writes.flatMap((older) =>
      writes.map((newer) => ({ type, base, older, newer, other: prng.pick(otherTypes(type)) })),
    ),
  );
}

/**
 * Whether a deadline hides all rows of a large collection whose writer had not seen it. Commands that read only the
 * header still find such a key ("Empty large collections" in `conflicts.md`).
 */
export function leavesOnlyHeader({ type, base, older, newer }: Conflict): boolean {
  return type !== 'string' && base === 'small' && older === 'large' && newer === 'expired';
}

export function linesOf({ type, base, older, newer, other }: Conflict): Record<'base' | 'older' | 'newer', string[]> {
  const group = type === 'stream' ? ['XGROUP CREATE $key g 0', 'XREADGROUP GROUP g c COUNT 1 STREAMS $key >'] : [];
  return {
    base: [...add(type, base, 1), ...group],
    older: WRITES[older](type, 100, other),
    newer: WRITES[newer](type, 200, other),
  };
}

/**
 * Commands that give the merged value on a single node, for the conflicts whose result the manual promises: additions
 * are all kept, and a deletion removes only the elements that it has seen.
 */
export function serialLinesOf(conflict: Conflict): string[] | undefined {
  const { base, older, newer } = linesOf(conflict);
  const [olderAdds, newerAdds] = [conflict.older in SIZES, conflict.newer in SIZES];
  if (olderAdds && newerAdds) return [...base, ...older, ...newer];
  if (conflict.type === 'string') return undefined;
  if (olderAdds && conflict.newer === 'deleted') return older;
  return newerAdds && conflict.older === 'deleted' ? newer : undefined;
}
