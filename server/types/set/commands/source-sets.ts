/**
 * Loads the inputs of a set operation. If a large set is only probed for the members of a small one, just those members
 * are read.
 */

import type { DataType } from '../../../../cluster/collections/data-type.js';
import type { Keys } from '../../../../cluster/executor/keys.js';
import type { Address } from '../../../../cluster/ring/address.js';
import { readCollection } from '../../../commands/key-access.js';
import type { Steps } from '../../../commands/program.js';
import type { Server } from '../../../commands/server.js';
import type { SortedSet } from '../../sorted-set/sorted-set.js';
import type { MemberSet } from '../member-set.js';

/** If the iterated set has more members than this, the other sets are loaded in full. */
const PROBES_MAX = 5_000;

/** Which inputs an operation iterates over. The others are only probed. Ties for `smallest` go to the first. */
export type Walks = 'smallest' | 'first' | 'all';

type Members = MemberSet | SortedSet;

/** Loads the collections stored at the source keys. */
export function* openSources<T extends Members>(
  server: Server,
  keys: Keys,
  addresses: readonly Address[],
  types: readonly DataType<T>[],
  walks: Walks,
): Steps<T[]> {
  const sources: T[] = [];
  for (const address of addresses) {
    sources.push(yield* readCollection(server, keys, address, types, walks === 'all' ? undefined : []));
    yield;
  }
  if (walks === 'all' || keys.isStuck) return sources;
  const walked = walks === 'first' ? 0 : indexOfSmallest(sources);
  keys.openKey(addresses[walked]);
  const names = sources[walked].size > PROBES_MAX ? undefined : [...namesOf(sources[walked])];
  for (const address of addresses) keys.openKey(address, names);
  return sources;
}

function indexOfSmallest(sources: readonly Members[]): number {
  return sources.reduce((smallest, { size }, at) => (size < sources[smallest].size ? at : smallest), 0);
}

/** Iterates member names. For a sorted set this avoids building the score index, which would dominate the cost. */
export function namesOf(members: Members): Iterable<string> {
  return ('score' in members ? members.byName : members).names();
}
