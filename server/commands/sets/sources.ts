/** The sets that a command combines. Of a long one that is only asked for the members of a short one, no others are read. */
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Server } from '../../server.js';
import { openStep, type Readable } from '../on-key.js';
import type { Steps } from '../steps.js';

/** For more members, the other sets are read whole. */
const ASKED_MAX = 5_000;

/** Through which sources a command goes. The others are asked. Of several smallest ones it is the first. */
export type Walks = 'smallest' | 'first' | 'all';

interface Members {
  readonly size: number;
  names(): Iterable<string>;
}

/** What these keys hold, or the text of an error. */
export function* openSources<T extends Members>(
  server: Server,
  keys: Keys,
  addresses: readonly Address[],
  type: Readable<T>,
  walks: Walks,
): Steps<T[] | string | Failure> {
  const sources: T[] = [];
  for (const address of addresses) {
    const source = yield* openStep(server, keys, address, type, walks === 'all' ? undefined : []);
    if ('error' in source) return source.error;
    if ('code' in source) return source;
    sources.push(source);
  }
  if (walks === 'all' || keys.isStuck) return sources;
  const walked = walks === 'first' ? 0 : placeOfSmallest(sources);
  keys.openKey(addresses[walked]);
  const names = sources[walked].size > ASKED_MAX ? undefined : [...sources[walked].names()];
  for (const address of addresses) keys.openKey(address, names);
  return sources;
}

function placeOfSmallest(sources: readonly Members[]): number {
  return sources.reduce((smallest, { size }, at) => (size < sources[smallest].size ? at : smallest), 0);
}
