/** The requests of each load, and the nodes that they go to. */

import { slotOf } from '../../../cluster/ring/slots.js';
import { requestOf } from '../../harness/load/request-pipe.js';

const KEY_COUNT = 20_000;
const VALUE = 'v'.repeat(100);
const RATE_LIMITER = "redis.call('incr', KEYS[1]) return redis.call('expire', KEYS[1], 600)";

export const LOAD_NAMES = ['GET', 'SET', 'INCR', 'script'] as const;
export type LoadName = (typeof LOAD_NAMES)[number];

/** A plain client sends any key to any node. An aware client sends each key to its master. */
export const CLIENTS = ['plain', 'aware'] as const;
export type Client = (typeof CLIENTS)[number];

/** A row of `CLUSTER SLOTS`. */
export type SlotRange = readonly [first: number, last: number, master: readonly [host: string, port: number]];

interface Load {
  readonly keyPrefix: string;
  readonly encode: (key: string) => string;
}

const LOADS: Readonly<Record<LoadName, Load>> = {
  GET: { keyPrefix: 'page', encode: (key) => requestOf('GET', key) },
  SET: { keyPrefix: 'page', encode: (key) => requestOf('SET', key, VALUE) },
  INCR: { keyPrefix: 'views', encode: (key) => requestOf('INCR', key) },
  script: { keyPrefix: 'rate', encode: (key) => requestOf('EVAL', RATE_LIMITER, '1', key) },
};

/** Returns one encoded request for each key that such a client may send to the node at `port`. */
export function requestsOf(load: LoadName, client: Client, port: number, ranges: readonly SlotRange[]): string[] {
  const { keyPrefix, encode } = LOADS[load];
  const keys = Array.from({ length: KEY_COUNT }, (_, id) => `${keyPrefix}:${id}`);
  if (client === 'plain') return keys.map(encode);
  const own = ranges.filter(([, , [, masterPort]]) => masterPort === port);
  const isOwn = (key: string): boolean => {
    const slot = slotOf(Buffer.from(key));
    return own.some(([first, last]) => slot >= first && slot <= last);
  };
  return keys.filter(isOwn).map(encode);
}
