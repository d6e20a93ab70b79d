import test from 'ava';
import { openProcessLog } from '../../../../server/process/process-log.js';

test('log write failures do not throw', (t) => {
  // Every write to /dev/full fails with ENOSPC.
  const log = openProcessLog({ dir: '', logfile: '/dev/full', loglevel: 'notice', clientPort: 1 });
  t.notThrows(() => {
    for (let i = 0; i < 2_000; i++) log.info({ i }, 'a line '.repeat(100));
  });
});
