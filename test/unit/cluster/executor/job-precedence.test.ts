import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { Job, type JobClient } from '../../../../cluster/executor/job.js';
import { runRemaining } from '../../../../cluster/executor/job-precedence.js';
import { Address } from '../../../../cluster/ring/address.js';
import type { Partition } from '../../../../cluster/ring/slots.js';

class IdleJob extends Job {
  readonly address = undefined;

  constructor(override readonly client: JobClient) {
    super();
    this.addKeys([new Address(0 as Partition, 0, 'key')]);
  }

  run(): void {}

  protected ended(): void {}
}

test("other clients' programs start once an earlier one becomes passable, and its own client's when it ends", async (t) => {
  const [own, other] = [{ uncommittedJobs: 0 }, { uncommittedJobs: 0 }];
  const jobs: Job[] = [own, own, other].map((client) => new IdleJob(client));
  const started: number[] = [];
  const all = runRemaining(jobs, [jobs[0]], async (ready) => {
    for (const job of ready) started.push(jobs.indexOf(job));
  });
  await setImmediate();
  t.deepEqual(started, []);
  jobs[0].letOthersPass();
  await setImmediate();
  t.deepEqual(started, [2]);
  jobs[0].end(undefined);
  await all;
  t.deepEqual(started, [2, 1]);
});
