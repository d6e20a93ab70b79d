import type { Command, Redis } from 'ioredis';
import type { Connection } from './links.js';

/**
 * `WAIT` and `WAITAOF` cover the writes of one connection. This sends the command on the `links` too, and makes it
 * resolve with the lowest counts. The caller sends it on the home connection.
 */
export function spreadWait(Plain: typeof Redis, command: Command, links: readonly Connection[]): void {
  const { resolve, reject, name, args } = command;
  const copies = links.map(async (link) => {
    link.waits++;
    try {
      return await link.client.sendCommand(new Plain.Command(name, args));
    } catch (error) {
      if ((error as Error).name === 'ReplyError') throw error;
      // The link has closed, so no replica is known to have its writes.
      return name.toLowerCase() === 'wait' ? 0 : [0, 0];
    } finally {
      link.waits--;
      link.silentTicks = 0;
    }
  });
  const others = Promise.all(copies);
  others.catch(() => undefined);
  command.resolve = (own) =>
    others.then(
      (replies) => resolve.call(command, replies.reduce(lowest, own)),
      (error) => reject.call(command, error),
    );
}

function lowest(a: unknown, b: unknown): unknown {
  if (Array.isArray(a) && Array.isArray(b)) return a.map((count, at) => lowest(count, b[at]));
  return Number(b) < Number(a) ? b : a;
}
