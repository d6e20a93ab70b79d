/**
 * Runs `Churn` at a share of the cluster's capacity for many tombstone grace periods, and checks that its cost levels
 * off.
 */
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { infoField } from '../../harness/processes/send-command.js';
import { pause } from '../../harness/processes/wait.js';
import { Churn } from './churn.js';
import { residentMb, SizedCluster } from './cluster.js';

/** The run lasts this many grace periods. The peaks of its last third are compared with those of its middle third. */
const PERIODS = 12;
/** A figure that grows steadily from zero has a ratio of 1.5. */
const GROWTH_MAX = { tombstones: 1.2, diskMb: 1.2, rssMb: 1.2, cpuUs: 1.5 };
/** The share of the started rounds that must have ended. Otherwise the cluster did not sustain the rate. */
const ENDED_SHARE_MIN = 0.98;
/** Rounds in flight while the capacity is measured, and the maximum duration of that and of the warm-up before it. */
const CAPACITY_ROUNDS = 32;
const CAPACITY_MS_MAX = 30_000;
const TICK_MS = 5;
const SAMPLE_MS = 1_000;

type Figure = keyof typeof GROWTH_MAX;
/** The peaks of any node during one grace period, and the CPU time of all nodes per operation. */
type Period = Record<Figure, number>;

/** Returns whether the cluster sustained the rate, no operation failed and every cost levelled off. */
export async function runSoak(minutes: number, rateFor: (capacity: number) => number): Promise<boolean> {
  const graceMs = (minutes * 60_000) / PERIODS;
  const cluster = await SizedCluster.start(
    ['--tombstone-grace-ms', graceMs, '--hint-window-ms', graceMs / 2, '--clock-drift-max-ms', graceMs / 10].map(
      String,
    ),
  );
  const churn = new Churn(cluster, graceMs / 2);
  const capacity = await measureCapacity(churn, Math.min(graceMs, CAPACITY_MS_MAX));
  const rate = rateFor(capacity);
  console.log(
    `capacity ${capacity.toFixed(0)} rounds/s; running ${rate.toFixed(0)} for ${PERIODS} grace periods of ${graceMs / 1000} s`,
  );
  const [startMs, first] = [performance.now(), churn.startedRounds];
  const timer = setInterval(() => {
    const due = first + ((performance.now() - startMs) * rate) / 1000;
    while (churn.startedRounds < due) churn.startRound();
  }, TICK_MS);
  const periods: Period[] = [];
  for (let number = 1; number <= PERIODS; number++) {
    const period = await observe(cluster, churn, startMs + number * graceMs);
    periods.push(period);
    console.log(
      `period ${number}: ${period.tombstones} tombstones, disk ${period.diskMb.toFixed(1)} MB, RSS ${period.rssMb} MB, ${period.cpuUs} µs of CPU per operation`,
    );
  }
  clearInterval(timer);
  const { failed } = churn;
  const endedShare = (churn.endedRounds - first) / (churn.startedRounds - first);
  await churn.close();
  await cluster.stop();
  console.log(`${(100 * endedShare).toFixed(1)} % of the operations ended, ${failed} failed`);
  return reportGrowth(periods) && failed === 0 && endedShare >= ENDED_SHARE_MIN;
}

/** Returns the rounds per second of a saturated cluster, after a warm-up of the same duration. */
async function measureCapacity(churn: Churn, durationMs: number): Promise<number> {
  const timer = setInterval(() => {
    while (churn.startedRounds - churn.endedRounds < CAPACITY_ROUNDS) churn.startRound();
  }, TICK_MS);
  await pause(durationMs);
  const [startMs, before] = [performance.now(), churn.endedRounds];
  await pause(durationMs);
  clearInterval(timer);
  return ((churn.endedRounds - before) * 1000) / (performance.now() - startMs);
}

async function observe(cluster: SizedCluster, churn: Churn, untilMs: number): Promise<Period> {
  const cpuUs = (): number => cpuTimeUs(cluster.nodes.flatMap(({ pid }) => pid ?? [])) ?? Number.NaN;
  const before = { cpuUs: cpuUs(), done: churn.done };
  let [tombstones, diskMb, rssMb] = [0, 0, 0];
  do {
    await pause(SAMPLE_MS);
    for (const node of cluster.nodes) {
      tombstones = Math.max(tombstones, Number(await infoField(node.port, 'healing', 'tombstones_pending')));
      diskMb = Math.max(diskMb, cluster.diskMb(node));
      rssMb = Math.max(rssMb, residentMb(node, 'VmRSS'));
    }
  } while (performance.now() < untilMs);
  return { tombstones, diskMb, rssMb, cpuUs: Math.round((cpuUs() - before.cpuUs) / (churn.done - before.done)) };
}

/** Prints each figure's growth, and returns whether all are within their limits. */
function reportGrowth(periods: readonly Period[]): boolean {
  const third = PERIODS / 3;
  const verdicts = (Object.keys(GROWTH_MAX) as Figure[]).map((figure) => {
    const values = periods.map((period) => period[figure]);
    const growth = Math.max(...values.slice(-third)) / Math.max(...values.slice(third, -third));
    console.log(`growth of ${figure}: ${growth.toFixed(2)}, allowed ${GROWTH_MAX[figure]}`);
    return growth <= GROWTH_MAX[figure];
  });
  return verdicts.every(Boolean);
}
