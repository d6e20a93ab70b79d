import test from 'ava';
import { STALLED_S, StopSignals } from '../../../../server/cli/stop-signals.js';

function start() {
  const copying = { progress: 0, waitsFor: 'the cluster', finish: () => undefined, stop: () => undefined };
  const said: string[] = [];
  const codes: number[] = [];
  const signals = new StopSignals(
    copying,
    (text) => said.push(text),
    (code) => codes.push(code),
  );
  const pass = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) signals.tick();
  };
  return { copying, said, codes, signals, pass };
}

test('the first signal says what follow waits for, and a second of either kind exits', (t) => {
  for (const first of ['SIGINT', 'SIGTERM'] as const) {
    for (const second of ['SIGINT', 'SIGTERM'] as const) {
      const { said, codes, signals } = start();
      signals.onSignal(first);
      t.regex(said[0], /waiting for the cluster/);
      t.deepEqual(codes, []);
      signals.onSignal(second);
      t.deepEqual(codes, [130]);
    }
  }
});

test('after a signal, follow exits with 1 once it has made no progress for a while', (t) => {
  const { copying, said, codes, signals, pass } = start();
  pass(2 * STALLED_S);
  signals.onSignal('SIGTERM');
  pass(STALLED_S - 1);
  copying.progress++;
  pass(STALLED_S);
  t.deepEqual(codes, []);
  pass(1);
  t.deepEqual(codes, [1]);
  t.regex(said[1], /no progress for 45 s while waiting for the cluster/);
});
