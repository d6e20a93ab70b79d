import { compareByScan } from '../comparison/compare-pages.js';
import { type Difference, excerpt } from '../comparison/difference.js';
import type { KeyPair } from '../comparison/key-reader.js';

export function compareSets(pair: KeyPair): Promise<Difference | undefined> {
  return compareByScan(pair, 'SCARD', 'SSCAN', async (members) => {
    const found = (await pair[1].request('SMISMEMBER', ...members)) as number[];
    const at = found.indexOf(0);
    return at < 0 ? undefined : { reason: `member ${excerpt(members[at])} is missing in the cluster` };
  });
}
