/** Reads the final state of all keys after a chaos run. */
import type { Redis } from 'ioredis';
import { siblings as siblingsOf } from '../../../server/client/ioredis.js';
import { pause } from '../../harness/processes/wait.js';
import { Clients } from './clients.js';
import type { Ledger } from './ledger.js';
import type { FinalState } from './verdict.js';
import { COUNTER_FIELD } from './workload.js';

const READERS = 32;
const READ_ATTEMPTS_MAX = 100;
const RETRY_DELAY_MS = 100;
const KEYS_PER_READ = 100;

/**
 * Returns each key's siblings, read through one node chosen round-robin, and its plain value as read through every
 * node.
 */
export async function finalValues(
  ports: readonly number[],
  keys: readonly string[],
): Promise<ReadonlyMap<string, FinalState>> {
  const siblings = new Map<string, readonly string[]>();
  const shown = new Map<string, Map<number, string | null>>(keys.map((key) => [key, new Map()]));
  const clients = new Clients(ports);
  const readSome = async (first: number): Promise<void> => {
    for (let at = first; at < keys.length; at += READERS) {
      const key = keys[at] ?? '';
      const { values } = await withRetries((attempt) => siblingsOf(clientAt(clients, at + attempt)).read(key));
      siblings.set(key, values);
    }
  };
  const readAllThrough = async (port: number): Promise<void> => {
    for (let at = 0; at < keys.length; at += KEYS_PER_READ) {
      const batch = keys.slice(at, at + KEYS_PER_READ);
      const values = await withRetries(() => clientOf(clients, port).mget(batch));
      for (const [index, key] of batch.entries()) shown.get(key)?.set(port, values[index] ?? null);
    }
  };
  try {
    await Promise.all(Array.from({ length: READERS }, (_, first) => readSome(first)));
    await Promise.all(ports.map(readAllThrough));
  } finally {
    clients.close();
  }
  return new Map(
    keys.map((key) => [key, { siblings: siblings.get(key) ?? [], shown: shown.get(key) ?? new Map() }] as const),
  );
}

/** Reads the members of every set and the counter field of every hash, through every node. */
export async function finalCollections(ports: readonly number[], ledger: Ledger) {
  return {
    sets: await throughEachNode(ports, ledger.setKeys(), (client, key) => client.smembers(key)),
    sums: await throughEachNode(ports, ledger.hashKeys(), (client, key) => client.hget(key, COUNTER_FIELD)),
  };
}

/** Calls `read` for each key through every node. Returns the results by key and port. */
async function throughEachNode<T>(
  ports: readonly number[],
  keys: readonly string[],
  read: (client: Redis, key: string) => Promise<T>,
): Promise<ReadonlyMap<string, ReadonlyMap<number, T>>> {
  const clients = new Clients(ports);
  const shown = new Map<string, Map<number, T>>();
  try {
    for (const key of keys) {
      const values = new Map<number, T>();
      for (const port of ports) values.set(port, await withRetries(() => read(clientOf(clients, port), key)));
      shown.set(key, values);
    }
  } finally {
    clients.close();
  }
  return shown;
}

function clientAt(clients: Clients, index: number) {
  const connected = clients.connected();
  const client = connected[index % Math.max(1, connected.length)];
  if (client === undefined) throw new Error('no node is connected');
  return client;
}

function clientOf(clients: Clients, port: number) {
  const client = clients.connected().find(({ options }) => options.port === port);
  if (client === undefined) throw new Error(`port ${port} is not connected`);
  return client;
}

/** Tries `read` up to `READ_ATTEMPTS_MAX` times, with pauses. Rejects with the last error. */
async function withRetries<T>(read: (attempt: number) => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await read(attempt);
    } catch (error) {
      if (attempt >= READ_ATTEMPTS_MAX) throw error;
      await pause(RETRY_DELAY_MS);
    }
  }
}
