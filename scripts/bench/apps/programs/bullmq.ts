/** BullMQ with its default prefix. It keeps all completed jobs until `removeOnComplete` is turned on at the end. */
import { type Job, Queue, Worker } from 'bullmq';
import { runJobQueue } from './job-queue.js';
import { CONCURRENCY, INSTANCES, type Life, range, until } from './life.js';

const OPTIONS = { high: { priority: 1 }, low: { priority: 2 }, unattended: {} };

export async function runBullMq(life: Life): Promise<void> {
  const open = (name: string): Queue[] =>
    range(INSTANCES).map((index) => new Queue(name, { connection: life.connect(index) }).on('error', life.fail));
  const [mail, unattended] = [open('mail'), open('unattended')];
  let gate = Promise.resolve();
  let completed = 0;

  await runJobQueue(life, {
    async start(onJob) {
      const work = ({ data }: Job<{ id: number }>) => gate.then(() => onJob(data.id));
      const workers = range(INSTANCES).map((index) =>
        new Worker('mail', work, { connection: life.connect(index), concurrency: CONCURRENCY / INSTANCES })
          .on('error', life.fail)
          .on('failed', (_, error) => life.fail(error))
          .on('completed', () => completed++),
      );
      await Promise.all([...workers, ...mail, ...unattended].map((client) => client.waitUntilReady()));
    },
    enqueue(instance, priority, ids) {
      const queue = (priority === 'unattended' ? unattended : mail)[instance];
      const opts = OPTIONS[priority];
      if (ids.length === 1) return queue.add('send', { id: ids[0] }, opts);
      return queue.addBulk(ids.map((id) => ({ name: 'send', data: { id }, opts })));
    },
    hold() {
      let resume = (): void => undefined;
      gate = new Promise((resolve) => {
        resume = resolve;
      });
      return resume;
    },
    async discard() {
      const before = await unattended[0].count();
      await unattended[1].drain();
      return [before, await unattended[2].count()];
    },
  });

  const total = life.sizes.burst + life.sizes.backlog;
  await until(() => completed >= total);
  await life.phase('trim', total, { before: total, after: 1, hasFirstJob: false }, async () => {
    const before = await mail[0].getCompletedCount();
    await mail[1].add('send', { id: -1 }, { removeOnComplete: 1 });
    await until(() => completed > total);
    return { before, after: await mail[2].getCompletedCount(), hasFirstJob: (await mail[3].getJob('1')) !== undefined };
  });
}
