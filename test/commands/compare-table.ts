/** Declares the tests that compare our server with Redis on the table of cases. */
import type { TestFn } from 'ava';
import { IS_LONG_RUN } from '../run-mode.js';
import { unansweredByRedis } from './allowed-differences.js';
import type { CaseFamily } from './case.js';
import { aclFamilies } from './cases/acl.js';
import { adminFamilies } from './cases/admin.js';
import { bitFieldFamilies } from './cases/bit-fields.js';
import { bitFamilies } from './cases/bits.js';
import { blockingFamilies } from './cases/blocking.js';
import { connectionFamilies } from './cases/connection.js';
import { counterFamilies } from './cases/counters.js';
import { databaseFamilies } from './cases/databases.js';
import { expiryFamilies, overtimeFamilies } from './cases/expiry.js';
import { functionFamilies } from './cases/functions.js';
import { geoFamilies } from './cases/geo.js';
import { hashFamilies } from './cases/hashes.js';
import { hyperloglogFamilies } from './cases/hyperloglogs.js';
import { keyFamilies } from './cases/keys.js';
import { listFamilies } from './cases/lists.js';
import { protocolFamilies } from './cases/protocol.js';
import { pubsubFamilies } from './cases/pubsub.js';
import { scriptFamilies } from './cases/scripts.js';
import { serverFamilies } from './cases/server.js';
import { setFamilies } from './cases/sets.js';
import { sortFamilies } from './cases/sort.js';
import { sortedSetFamilies } from './cases/sorted-sets.js';
import { streamGroupFamilies } from './cases/stream-groups.js';
import { streamFamilies } from './cases/streams.js';
import { pieceFamilies } from './cases/string-pieces.js';
import { writeFamilies } from './cases/string-writes.js';
import { stringFamilies } from './cases/strings.js';
import { transactionFamilies } from './cases/transactions.js';
import { typeFamilies } from './cases/types.js';
import { watchingFamilies } from './cases/watching.js';
import type { Comparison } from './comparison.js';
import { sampledCases, THOROUGH_STEPS } from './sampled-cases.js';

export const FAMILIES = [
  ...stringFamilies,
  ...writeFamilies,
  ...pieceFamilies,
  ...bitFamilies,
  ...counterFamilies,
  ...bitFieldFamilies,
  ...setFamilies,
  ...sortedSetFamilies,
  ...hashFamilies,
  ...hyperloglogFamilies,
  ...geoFamilies,
  ...sortFamilies,
  ...keyFamilies,
  ...listFamilies,
  ...streamFamilies,
  ...streamGroupFamilies,
  ...blockingFamilies,
  ...expiryFamilies,
  ...databaseFamilies,
  ...connectionFamilies,
  ...protocolFamilies,
  ...transactionFamilies,
  ...scriptFamilies,
  ...functionFamilies,
  ...serverFamilies,
  ...watchingFamilies,
  ...typeFamilies,
  ...pubsubFamilies,
  ...adminFamilies,
  ...aclFamilies,
];

interface TableOptions {
  /** Also compares in RESP3. */
  readonly resp3?: boolean;
  /** Sends nearly all cases in RESP2, instead of a small sample of each family. */
  readonly isThorough?: boolean;
  /** The names of families that are left out. */
  readonly except?: readonly string[];
}

export function compareTable(
  test: TestFn,
  comparison: Comparison,
  { resp3 = false, isThorough = false, except = [] }: TableOptions = {},
): void {
  const families = FAMILIES.filter(({ name }) => !except.includes(name));
  const thorough = families.map(({ name, cases }) => ({ name, cases: sampledCases(cases, THOROUGH_STEPS) }));
  const sampled = families.map(({ name, cases }) => ({ name, cases: sampledCases(cases) }));
  // Earlier random tests may have left keys in Redis that no case removes.
  test.serial('both servers are empty before the cases run', async (t) => {
    t.deepEqual(await comparison.differences(['DBSIZE'], 2, true), []);
  });
  for (const family of isThorough ? thorough : sampled) compare(test, comparison, family, 2, ' (RESP2)');
  if (resp3) for (const family of sampled) compare(test, comparison, family, 3, ' (RESP3)');
  for (const family of overtimeFamilies) compare(test, comparison, family, 2, '');

  for (const allowed of unansweredByRedis) {
    test.serial(
      `Redis still does not reply to ${JSON.stringify(allowed.input.slice(0, 40))}, while we close the connection`,
      async (t) => {
        t.deepEqual(await comparison.unanswered(allowed), []);
      },
    );
  }

  // The short run samples the cases, so it may not hit every allowed difference.
  if (!IS_LONG_RUN) return;
  test.serial('every allowed difference still occurs', (t) => {
    t.deepEqual(comparison.unusedDifferences(), []);
  });
}

function compare(test: TestFn, comparison: Comparison, { name, cases }: CaseFamily, resp: 2 | 3, suffix: string): void {
  test.serial(`${name}: replies match Redis${suffix}`, async (t) => {
    const found: string[] = [];
    for (const steps of cases) found.push(...(await comparison.differences(steps, resp)));
    t.is(found.length, 0, found.join('\n\n'));
  });
}
