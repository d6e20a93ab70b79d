import test from 'ava';
import { runProgram } from '../processes.js';

test('the benchmark of sites reaches a verdict for each speed target, and fails unless all are met', async (t) => {
  const names = ['cpu-pipelined', 'visibility', 'catch-up', 'seeding'];
  const sizes = '--keys 2000 --rounds 1 --seconds 1 --cut-seconds 2 --rate 200 --pipelined-rate 800'.split(' ');
  const args = ['dist/scripts/bench/main.js', 'sites', '--only', names.join(), ...sizes];
  const { code, output, errorOutput } = await runProgram(process.execPath, args);
  const verdicts = [...output.matchAll(/^(met|MISSED|INVALID) +(\S+)/gm)];
  t.deepEqual(
    verdicts.map(([, , name]) => name),
    names,
    output + errorOutput,
  );
  t.is(code, verdicts.every(([, outcome]) => outcome === 'met') ? 0 : 1);
});
