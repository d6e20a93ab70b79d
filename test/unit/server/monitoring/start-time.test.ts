import test from 'ava';
import { metricsText } from '../../../../server/monitoring/metrics/metrics.js';

test('the start time depends neither on the time of the scrape nor on a clock that is set back', async (t) => {
  for (const [nowUs, uptimeS] of [
    [101_200_000, 0],
    [101_700_000, 1],
    [50_000_000, 0],
  ]) {
    const info = `server_time_usec:${nowUs}\r\nuptime_in_seconds:${uptimeS}`;
    const text = await metricsText(async (command) => (command === 'INFO' ? info : undefined), 100_500);
    t.regex(text, /^redis_start_time_seconds 100$/m);
  }
});
