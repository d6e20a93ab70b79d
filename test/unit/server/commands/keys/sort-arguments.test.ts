import test from 'ava';
import { parseSort, storePosition } from '../../../../../server/commands/keys/sort-arguments.js';

test("the ACL check finds SORT's destination key, even if keys are named like options", (t) => {
  const requests = [
    'SORT k STORE a',
    'SORT k STORE limit ALPHA STORE secret',
    'SORT k STORE by STORE get STORE secret',
    'SORT k BY STORE GET STORE STORE store',
    'SORT k LIMIT 0 1 store b DESC',
    'SORT k BY store',
  ];
  for (const request of requests) {
    const args = request.split(' ').map((word) => Buffer.from(word));
    const parsed = parseSort(args, true, () => true);
    if (typeof parsed === 'string') t.fail(`${request}: ${parsed}`);
    else
      t.deepEqual(
        storePosition(args).map((at) => args[at]),
        parsed.target === undefined ? [] : [parsed.target],
      );
  }
});
