import test from 'ava';
import { nodeClock } from '../../../../../cluster/ports/node-clock.js';
import type { Timers } from '../../../../../cluster/ports/timers.js';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { SURVEY_MS } from '../../../../../server/monitoring/cluster/limits.js';
import { SizeSurvey } from '../../../../../server/monitoring/cluster/size-survey.js';
import { LiveServer } from '../../commands/live-server.js';

const DEADLINE_MS = 120_000;

test('the size survey starts on the first query and stops when queries cease', async (t) => {
  const live = await LiveServer.start({ partitions: 4 });
  t.teardown(() => live.stop());
  const { node, timers } = live.server;
  let aheadUs = 0;
  node.clock.monotonicUs = () => nodeClock.monotonicUs() + aheadUs;
  let minuteOver = (): void => undefined;
  const running = new Set<object>();
  const watched: Timers = {
    every: (periodMs, callback) => timers.every(periodMs, callback),
    endOfTick: (callback) => timers.endOfTick(callback),
    after: (delayMs, callback) => {
      const ended = (): void => void running.delete(timer);
      const timer = timers.after(delayMs, () => {
        ended();
        callback();
      });
      running.add(timer);
      const stop = (): void => {
        ended();
        timer.stop();
      };
      if (delayMs === SURVEY_MS) {
        minuteOver = () => {
          stop();
          callback();
        };
      }
      return { stop };
    },
  };
  const survey = new SizeSurvey(node, watched);
  t.teardown(() => survey.close());
  t.is(running.size, 0);
  t.deepEqual(await survey.query(), { partitions: 0, isComplete: false });
  await waitUntil(
    'all partitions are scanned',
    DEADLINE_MS,
    async () => (await survey.query()).isComplete || 'not yet',
  );
  aheadUs = SURVEY_MS * 1000;
  minuteOver();
  await waitUntil('all timers have stopped', DEADLINE_MS, () => running.size === 0 || `${running.size} timers`);
  t.deepEqual(await survey.query(), { partitions: 0, isComplete: false });
});
