/**
 * Counts the traffic between 3, 12 and 48 nodes, and fails where it grows with the cluster although the work does not.
 * From 12 nodes to 48, linear growth is a factor of four.
 */
import test, { type ExecutionContext } from 'ava';
import { TEST_TIMEOUT_MS } from '../../fixtures/test-timeout.js';
import { LOADS, type Measurement, measure, OUTAGES, UPDATE_SUBJECTS } from './measure.js';
import { REQUESTS } from './requests.js';
import { BACKGROUND, type Tally } from './traffic.js';

const SIZES = [3, 12, 48] as const;
/** Allows for chance, such as whether two keys have the same leader. */
const NOISE = 1.5;
/** On three nodes every node is a replica, which saves a lone request some hops. */
const HOPS = 4;
const UNITS = ['frames', 'records', 'writes', 'bytes'] as const;

/** The counts that still grow too fast. */
const KNOWN_GROWTH = new Set([
  // Each node passes the flush on to all others, in case its origin cannot reach them.
  'FLUSHALL',
]);

type Counts = (count: (tally: Tally) => number) => number[];

let measured: Promise<Map<string, Measurement>[]> | undefined;

async function measureAll(): Promise<Map<string, Measurement>[]> {
  const results = [];
  for (const nodes of SIZES) results.push(await measure(nodes));
  return results;
}

/** `check` gets a function that returns a count for each size, per unit of the named measurement. */
function testCounts(title: string, name: string, check: (t: ExecutionContext, counts: Counts) => void): void {
  (KNOWN_GROWTH.has(name) ? test.serial.failing : test.serial)(title, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    measured ??= measureAll();
    const measurements = (await measured).flatMap((results) => results.get(name) ?? []);
    check(t, (count) => measurements.map(({ tally, units }) => count(tally) / units));
  });
}

function shown(unit: string, counts: readonly number[]): string {
  return `${unit} on ${SIZES.join(', ')} nodes: ${counts.map((count) => count.toFixed(2)).join(', ')}`;
}

/** `fromThree` is the factor that is allowed between three nodes and more. */
function assertConstant(t: ExecutionContext, unit: string, counts: readonly number[], fromThree = NOISE): void {
  const [three, twelve, many] = counts;
  t.true(many <= NOISE * Math.max(three, twelve) && Math.max(twelve, many) <= fromThree * three, shown(unit, counts));
}

function assertLinear(t: ExecutionContext, unit: string, counts: readonly number[], perNode: number): void {
  t.true(
    SIZES.every((nodes, at) => counts[at] <= perNode * nodes),
    shown(unit, counts),
  );
}

for (const [name, { linear }] of Object.entries(REQUESTS)) {
  if (linear === undefined) {
    testCounts(`the traffic of ${name} does not grow with the cluster`, name, (t, counts) => {
      for (const unit of UNITS) {
        // A request may need none of a unit on three nodes.
        const atLeastOne = counts((tally) => tally[unit]).map((count) => Math.max(count, 1));
        assertConstant(t, unit, atLeastOne, unit === 'bytes' ? Number.POSITIVE_INFINITY : HOPS);
      }
    });
  } else {
    testCounts(`the frames of ${name} grow at most linearly, as ${linear.reason}`, name, (t, counts) =>
      assertLinear(
        t,
        'frames',
        counts(({ frames }) => frames - (linear.otherFrames ?? 0)),
        linear.framesPerNode,
      ),
    );
  }
}

for (const name of Object.keys(LOADS).map((command) => `load of ${command}`)) {
  testCounts(`under a ${name}, aware clients share records and socket writes as on three nodes`, name, (t, counts) => {
    for (const unit of UNITS)
      assertConstant(
        t,
        unit,
        counts((tally) => tally[unit]),
      );
  });
}

for (const work of ['gossip', 'anti-entropy', 'clock checks'] as const) {
  testCounts(`the frames of ${work} per node do not grow with the cluster`, 'background', (t, counts) => {
    const frames = counts((tally) => tally.framesOf(BACKGROUND[work]));
    t.true(frames[0] > 0);
    assertConstant(t, 'frames', frames, 2);
  });
}

for (const work of ['heartbeats', 'load reports'] as const) {
  testCounts(`the frames of ${work} per node level off, as each peer gets fewer`, 'background', (t, counts) => {
    const frames = counts((tally) => tally.framesOf(BACKGROUND[work]));
    t.true(frames[1] > 0 && frames[2] <= 2.5 * frames[1], shown('frames', frames));
  });
}

testCounts('expiry and other background work send no frames', 'background', (t, counts) =>
  t.deepEqual(
    counts(({ frames }) => frames),
    [0, 0, 0],
  ),
);

testCounts(
  'the frames that reap a batch grow linearly, as any node may have a client that watches',
  'reaping',
  (t, counts) => {
    const frames = counts((tally) => tally.framesOf(BACKGROUND.reaping));
    t.true(frames[0] > 0);
    assertLinear(t, 'frames', frames, 3);
  },
);

for (const name of Object.keys(OUTAGES)) {
  testCounts(`the traffic of ${name} grows linearly, as every node must learn of it`, name, (t, counts) => {
    assertLinear(
      t,
      'eligibility queries',
      counts((tally) => tally.framesOf(['leaders']) / 2),
      24,
    );
    const others = counts((tally) => tally.frames - tally.framesOf(['leaders', ...UPDATE_SUBJECTS]));
    assertLinear(t, 'other frames', others, 100);
  });
}
