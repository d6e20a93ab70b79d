/** Short runs of `npm run chaos`. */
import { rmSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { ELASTIC } from '../../scripts/verify/chaos/elastic.js';
import type { Mode } from '../../scripts/verify/chaos/mode.js';
import { PAUSES } from '../../scripts/verify/chaos/pauses.js';
import { reportOf } from '../../scripts/verify/chaos/report.js';
import { ROLLING } from '../../scripts/verify/chaos/rolling.js';
import { runChaos } from '../../scripts/verify/chaos/run-chaos.js';
import { faultsMode } from '../../scripts/verify/chaos/schedule.js';
import { STRICT } from '../../scripts/verify/chaos/strict.js';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { portPairs, temporaryDir } from './processes.js';

const NODES = 5;
const FAULTS_MS = byMode(6_000, 30_000);
const ELASTIC_MS = 60_000;
const ROLLING_MS = 30_000;
const PAUSES_MS = 20_000;
const STRICT_MS = 30_000;
const DEADLINE_MS = 1_200_000;

test.serial('no acknowledged write is lost and all replicas are equal after faults on five real nodes', (t) =>
  assertNoViolations(t, faultsMode(true), FAULTS_MS),
);

longTest('no read goes back in time while several nodes stall briefly at once', (t) =>
  assertNoViolations(t, PAUSES, PAUSES_MS),
);

// These modes need tens of seconds for their first long absence, disk loss or total outage. Their short forms are
// `strict.test.ts`, `test/simulation/repair/long-downtime.test.ts` and `elastic.test.ts`.
longTest('strict keys behave as on one server amid all faults, and when all nodes are killed at once', (t) =>
  assertNoViolations(t, STRICT, STRICT_MS),
);

longTest('deleted keys stay deleted while nodes are down for less and for more than the tombstone grace period', (t) =>
  assertNoViolations(t, ROLLING, ROLLING_MS),
);

longTest('no acknowledged write is lost while nodes join, leave and are replaced amid the faults', (t) =>
  assertNoViolations(t, ELASTIC, ELASTIC_MS),
);

async function assertNoViolations(t: ExecutionContext, mode: Mode, durationMs: number): Promise<void> {
  t.timeout(DEADLINE_MS);
  const dir = temporaryDir();
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const lines: string[] = [];
  const result = await runChaos({
    mode,
    dir,
    ports: await portPairs(NODES),
    seed: 1,
    durationMs,
    print: (line) => lines.push(line),
  });
  t.true(result.tally.acknowledged > 0);
  t.true(result.done.size > 0);
  t.deepEqual(result.violations, [], [...lines, ...reportOf(result)].join('\n'));
}
