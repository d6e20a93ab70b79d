/** Reads the own replica of a large collection at a moment at which others have the same (`agreement.ts`). */
import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import type { KeyHeld } from '../../ports/commands.js';
import { StoreError } from '../../ports/store.js';
import type { Address } from '../../ring/address.js';
import { LARGE } from '../../version/kinds.js';
import { decodeHead } from '../../version/large-collection.js';
import type { Coordination } from '../coordination.js';
import type { Agreement } from './agreement.js';
import { AGREE_TRIES_MAX } from './limits.js';

export const NOT_SOON: Failure = { code: 'Overloaded', reason: 'a collection keeps changing while it is read' };

/** What deleted collections have left under the key does not count, so it does not matter how far which replica has been swept. */
export function hide({ replica }: Coordination, address: Address, { newest }: KeyHeld): void {
  if (newest?.kind === LARGE) replica.elements.hide(address, decodeHead(newest.value).hidden);
}

/**
 * Resolves to what `use` makes of the own replica once R replicas have the same, or the same of these `rows`. `use` gives undefined: it has changed
 * meanwhile.
 */
export function agreed<T>(
  node: Coordination,
  agreement: Agreement,
  address: Address,
  held: KeyHeld,
  use: (own: Summary) => Promise<T | undefined>,
  rows?: readonly Address[],
): Promise<T | Failure> {
  const { elements } = node.replica;
  hide(node, address, held);
  return soon(async () => {
    if (rows !== undefined && (await agreement.ofRows(address, rows))) return use(await elements.summary(address));
    const own = elements.knownSummary(address) ?? (await agreement.counted(address));
    const failure = await agreement.ofAll(address, own);
    return failure === 'changed' ? undefined : (failure ?? use(own));
  });
}

/** What `look` finds, which is called again as long as that is nothing. */
export async function soon<T>(look: () => Promise<T | undefined>): Promise<T | Failure> {
  try {
    for (let tries = 0; tries < AGREE_TRIES_MAX; tries++) {
      const found = await look();
      if (found !== undefined) return found;
    }
    return NOT_SOON;
  } catch (error) {
    return storeFailure(error);
  }
}

/** Throws what is no `StoreError`. */
export function storeFailure(error: unknown): Failure {
  if (!(error instanceof StoreError)) throw error;
  return { code: 'StoreFailed', reason: error.message };
}
