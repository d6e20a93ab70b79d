/** The sets that a command combines. Of a long one that is only asked for the members of a short one, no others are read. */

import type { DataType } from '../../../cluster/collections/data-type.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { MemberSet } from '../../datatypes/member-set.js';
import type { SortedSet } from '../../datatypes/sorted-set.js';
import { readCollection } from '../key-access.js';
import type { Steps } from '../program.js';
import type { Server } from '../server.js';

/** For more members, the other sets are read whole. */
const ASKED_MAX = 5_000;

/** Through which sources a command goes. The others are asked. Of several smallest ones it is the first. */
export type Walks = 'smallest' | 'first' | 'all';

type Members = MemberSet | SortedSet;

/** The collections under these keys. */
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
  const walked = walks === 'first' ? 0 : placeOfSmallest(sources);
  keys.openKey(addresses[walked]);
  const names = sources[walked].size > ASKED_MAX ? undefined : [...namesOf(sources[walked])];
  for (const address of addresses) keys.openKey(address, names);
  return sources;
}

function placeOfSmallest(sources: readonly Members[]): number {
  return sources.reduce((smallest, { size }, at) => (size < sources[smallest].size ? at : smallest), 0);
}

/** For a sorted set this avoids building the order of scores, which takes longer than all else. */
export function namesOf(members: Members): Iterable<string> {
  return ('score' in members ? members.byName : members).names();
}
