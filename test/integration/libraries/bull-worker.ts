/** A worker process that starts jobs but never finishes them. Arguments: the node's port and the queue name. */
import Queue from 'bull';

const [, , port, name] = process.argv;
const settings = { lockDuration: 1000, stalledInterval: 200 };
const queue = new Queue(name ?? '', { redis: { port: Number(port) }, settings });
// Turn off Bull's periodic checks for stalled jobs, which could take a job away before this worker locks it.
Object.assign(queue, { startMoveUnlockedJobsToWait: () => undefined });
void queue.process(() => {
  process.stdout.write('has one\n');
  return new Promise(() => undefined);
});
