/** A worker process that starts jobs but never finishes them. Arguments: the node's port and the queue name. */
import Queue from 'bee-queue';

const [, , port, name] = process.argv;
new Queue(name ?? '', { redis: { port: Number(port) }, stallInterval: 1000 }).process(() => {
  process.stdout.write('has one\n');
  return new Promise(() => undefined);
});
