/** The keys and requests that the experiments' clients send. */
import { requestOf } from '../harness/load/request-pipe.js';

export const KEYS = 5_000;
const VALUE = 'x'.repeat(100);

/** @param keyspace key prefix that selects the keyspace */
export function keyAt(index: number, keyspace = 'experiment:'): string {
  return `${keyspace}${index}`;
}

export function readOf(key: string): string {
  return requestOf('GET', key);
}

export function writeOf(key: string): string {
  return requestOf('SET', key, VALUE);
}
