import test from 'ava';
import { completeConfig } from '../../../../server/config/config.js';
import { ConfigError } from '../../../../server/config/config-lines.js';
import { fileBudget } from '../../../../server/process/file-budget.js';

const ALONE = completeConfig({});
const IN_CLUSTER = completeConfig({ clusterSecret: 'x'.repeat(16) });

test('clients get the file descriptors left after the process, the store and the peers', (t) => {
  t.like(fileBudget(ALONE, 256), { storeFiles: 64, clientsMax: 123 });
  t.like(fileBudget(IN_CLUSTER, 256), { storeFiles: 64, clientsMax: 92 });
  t.like(fileBudget(IN_CLUSTER, 20_000), { storeFiles: 5000, clientsMax: 14_436 });
  t.is(fileBudget(IN_CLUSTER, Number.POSITIVE_INFINITY).clientsMax, Number.POSITIVE_INFINITY);
  t.true(fileBudget(ALONE).clientsMax > 0);
});

test('startup fails if the open file limit leaves none for clients', (t) => {
  t.throws(() => fileBudget(ALONE, 64), { instanceOf: ConfigError, message: /only 64 files open/ });
});
