import test from 'ava';
import { STALLED_S, StopSignals } from '../../../../server/cli/stop-signals.js';

function start() {
  const copying = { progress: 0, waitsFor: 'the cluster', finish: () => undefined, stop: () => undefined };
  const messages: string[] = [];
  const codes: number[] = [];
  const signals = new StopSignals(
    copying,
    (text) => messages.push(text),
    (code) => codes.push(code),
  );
  const advance = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) signals.tick();
  };
  return { copying, messages, codes, signals, advance };
}

test('the first signal prints what follow is waiting for, and a second signal exits', (t) => {
  for (const first of ['SIGINT', 'SIGTERM'] as const) {
    for (const second of ['SIGINT', 'SIGTERM'] as const) {
      const { messages, codes, signals } = start();
      signals.onSignal(first);
      t.regex(messages[0], /waiting for the cluster/);
      t.deepEqual(codes, []);
      signals.onSignal(second);
      t.deepEqual(codes, [130]);
    }
  }
});

test('after a signal, follow exits with 1 once it has made no progress for a while', (t) => {
  const { copying, messages, codes, signals, advance } = start();
  advance(2 * STALLED_S);
  signals.onSignal('SIGTERM');
  advance(STALLED_S - 1);
  copying.progress++;
  advance(STALLED_S);
  t.deepEqual(codes, []);
  advance(1);
  t.deepEqual(codes, [1]);
  t.regex(messages[1], /no progress for 45 s while waiting for the cluster/);
});
