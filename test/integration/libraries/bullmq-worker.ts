/** A worker process that starts jobs but never finishes them. Arguments: the node's port and the queue name. */
import { Worker } from 'bullmq';

const [, , port, name] = process.argv;
const begin = (): Promise<never> => {
  process.stdout.write('has one\n');
  return new Promise(() => undefined);
};
const connection = { port: Number(port), maxRetriesPerRequest: null };
new Worker(name ?? '', begin, { connection, lockDuration: 1000, stalledInterval: 200 });
