/** A node that closes a link on purpose says, after its last reply, that it has run no further command. */
import { randomUUID } from 'node:crypto';
import type { Writable } from 'node:stream';
import type { Redis } from 'ioredis';

/** Returns the token for `DYNAMO ROUTES LINK`. `onNotice` is called before any unanswered command is rejected. */
export function expectClosingNotice(link: Redis, onNotice: () => void): string {
  const token = randomUUID();
  const isNotice = ({ message }: Error): boolean => message.includes(`CLOSING ${token}`);
  // ioredis takes the notice for the reply to the next command, or emits it if there is none.
  link.handleReconnection = (error, item) => {
    if (!isNotice(error)) return item.command.reject(error);
    link.commandQueue.unshift(item);
    onNotice();
  };
  link.on('error', (error) => isNotice(error) && onNotice());
  link.once('connect', () => ignoreWriteErrors(link.stream));
  return token;
}

/**
 * A failed write would destroy the socket before the notice is read, as when the application was busy while the node
 * stopped. Reading reports the end of the connection too.
 */
function ignoreWriteErrors(stream: Writable): void {
  const { _write: write, _writev: writev } = stream;
  stream._write = (chunk, encoding, done) => write.call(stream, chunk, encoding, (error) => done(unlessReset(error)));
  if (writev === undefined) return;
  stream._writev = (chunks, done) => writev.call(stream, chunks, (error) => done(unlessReset(error)));
}

function unlessReset(error: NodeJS.ErrnoException | null | undefined): Error | null | undefined {
  return error?.code === 'EPIPE' || error?.code === 'ECONNRESET' ? undefined : error;
}
