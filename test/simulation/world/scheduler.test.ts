import test from 'ava';
import { Scheduler } from './scheduler.js';

/** Creates a process that is frozen until `untilUs`, and records which of its events have run. */
function frozenProcess(untilUs: number) {
  const scheduler = new Scheduler();
  const process = { alive: true, frozenUntilUs: untilUs };
  const ran: string[] = [];
  const plan = (name: string, delayUs: number) =>
    scheduler.after(delayUs, process, () => ran.push(`${name} at ${scheduler.nowUs}`));
  return { scheduler, process, ran, plan };
}

test('events of a frozen process run in order when it resumes', async (t) => {
  const { scheduler, ran, plan } = frozenProcess(100);
  plan('second', 20);
  plan('first', 10);
  plan('later', 150);
  await scheduler.run(200);
  t.deepEqual(ran, ['first at 100', 'second at 100', 'later at 150']);
});

test('a process thawed early runs each deferred event immediately and exactly once', async (t) => {
  const { scheduler, process, ran, plan } = frozenProcess(100);
  plan('first', 10);
  plan('next', 15);
  const late = plan('stopped', 20);
  process.frozenUntilUs = 300;
  plan('second', 30);
  scheduler.after(50, undefined, () => {
    late.stop();
    process.frozenUntilUs = 0;
    scheduler.thaw(process);
  });
  await scheduler.run(40);
  t.deepEqual(ran, []);
  await scheduler.run(400);
  t.deepEqual(ran, ['first at 50', 'next at 50', 'second at 50']);
});

test('end-of-instant events of a frozen process run last when it is thawed', async (t) => {
  const { scheduler, process, ran, plan } = frozenProcess(100);
  scheduler.atEndOfInstant(process, () => ran.push(`end at ${scheduler.nowUs}`));
  plan('first', 10);
  scheduler.after(50, undefined, () => {
    process.frozenUntilUs = 0;
    scheduler.thaw(process);
  });
  await scheduler.run(400);
  t.deepEqual(ran, ['first at 50', 'end at 50']);
});
