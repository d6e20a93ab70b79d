import type { Redis } from 'ioredis';
import { siblings } from '../../server/client/ioredis.js';

export interface SeenCart {
  readonly token: string;
  /** Number of siblings that the read returned. */
  readonly versions: number;
  readonly items: ReadonlySet<string>;
}

/** Reads a cart with all of its versions. */
export async function readCart(client: Redis, key: string): Promise<SeenCart> {
  const { token, values } = await siblings(client).read(key);
  return { token, versions: values.length, items: mergedItems(values) };
}

/** Adds an item to the merged cart and writes it back, superseding all versions that were read. */
export async function addItem(client: Redis, key: string, seen: SeenCart, item: string): Promise<void> {
  await siblings(client).write(key, [...seen.items, item].join(','), seen.token, { ttlMs: null });
}

/** The union of the items of all versions. */
export function mergedItems(versions: readonly string[]): Set<string> {
  return new Set(versions.flatMap((version) => version.split(',').filter((item) => item !== '')));
}
