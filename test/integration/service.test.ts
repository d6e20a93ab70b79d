import test from 'ava';
import { valuesOf } from './service-unit.js';

test('the systemd unit uses absolute paths and does not need procps', (t) => {
  const commands = ['ExecStartPre', 'ExecStart', 'ExecReload'].flatMap((setting) => valuesOf(setting));
  t.is(commands.length, 4);
  for (const command of commands) t.regex(command, /^\+?\/(?:usr\/)?bin\/(?:chown|env|sh) /);
});

test('systemd stops restarting a service that keeps failing to start', (t) => {
  const [intervalS = 0, burst = 0, pauseS = 0] = ['StartLimitIntervalSec', 'StartLimitBurst', 'RestartSec'].map(
    (name) => Number(valuesOf(name)[0]),
  );
  const slowestStartS = 20;
  t.true(burst * (pauseS + slowestStartS) < intervalS, 'a burst of slow starts fits in StartLimitIntervalSec');
});
