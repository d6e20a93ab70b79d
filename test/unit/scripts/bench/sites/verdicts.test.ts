import test from 'ava';
import { highestRate } from '../../../../../scripts/bench/sites/calibration.js';
import { FLAGS, optionsOf } from '../../../../../scripts/bench/sites/plan.js';
import {
  catchUpVerdict,
  cpuVerdict,
  lagVerdict,
  seedingVerdict,
  visibilityVerdict,
} from '../../../../../scripts/bench/sites/verdicts.js';
import { readFlags } from '../../../../../scripts/harness/flags.js';

const LOAD = { sets: 1000, servedShare: 1, idleCores: 0.6 };

test('the CPU target for links counts every round, and needs the whole load to be served', (t) => {
  const rounds = (...times: number[]) => times.map((cpuUs) => ({ ...LOAD, cpuUs }));
  t.is(cpuVerdict(rounds(114), rounds(100)).outcome, 'met');
  t.is(cpuVerdict(rounds(100, 100, 150), rounds(100, 100, 100)).outcome, 'MISSED');
  t.is(cpuVerdict([{ ...LOAD, cpuUs: 100, servedShare: 0.5 }], rounds(100)).outcome, 'INVALID');
  t.is(cpuVerdict([{ ...LOAD, cpuUs: 100, idleCores: 0 }], rounds(100)).outcome, 'INVALID');
  t.is(cpuVerdict(rounds(Number.NaN), rounds(100)).outcome, 'INVALID');
});

test('the visibility target allows one late write in a hundred', (t) => {
  const delays = (late: number) => Array.from({ length: 100 }, (_, at) => (at < late ? 1000 : 150));
  t.is(visibilityVerdict(delays(1), LOAD).outcome, 'met');
  t.is(visibilityVerdict(delays(2), LOAD).outcome, 'MISSED');
  t.is(visibilityVerdict(delays(2), { ...LOAD, idleCores: 0.4 }).outcome, 'INVALID');
});

test('slow seeding, a starved load and an understated or unknown lag miss their targets', (t) => {
  t.deepEqual(
    [9, 11].map((seconds) => seedingVerdict(1, seconds, 10).outcome),
    ['met', 'MISSED'],
  );
  t.deepEqual(
    [1, 0.5].map((servedShare) => catchUpVerdict(60, 1, 1, { ...LOAD, servedShare }).outcome),
    ['met', 'MISSED'],
  );
  t.deepEqual(
    [3100, 200, null].map((lagMs) => lagVerdict([{ silentMs: 3000, lagMs }]).outcome),
    ['met', 'MISSED', 'MISSED'],
  );
});

test('calibration ends just below the highest rate that fits, or fails on a busy machine', async (t) => {
  for (const limit of [130, 3999, 4000, 70_000]) {
    const rate = await highestRate(async (tried) => tried <= limit);
    t.true(rate <= limit && rate * 1.2 >= limit, `${rate} for ${limit}`);
  }
  await t.throwsAsync(
    highestRate(async () => false),
    { message: /idle machine/ },
  );
});

test('the benchmark of sites takes node flags, and names an invalid option', (t) => {
  t.like(optionsOf(readFlags(FLAGS, ['--only=lag', '--nodes=3', '--node-flag=--cpu-prof'])), {
    only: ['lag'],
    launch: { nodeCount: 3, runtimeFlags: ['--cpu-prof'] },
  });
  for (const arg of ['--only=lag,x', '--nodes=2', '--keys=0', '--rate=x', '--other=1'])
    t.throws(() => readFlags(FLAGS, [arg]), { message: new RegExp(arg.split('=')[0]) });
});
