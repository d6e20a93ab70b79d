/** What happens to the requests in flight on a connection that has failed. */
import type { RedisOptions } from 'ioredis';
import type { Connection } from './links.js';
import type { Request } from './request.js';

export type Loss = 'closed' | 'silent';

const ERRORS: Readonly<Record<Loss, string>> = {
  closed: 'INDOUBT the connection to the node of this command was closed, so the command may or may not have run',
  silent: 'INDOUBT the node of this command does not respond, so the command may have run, or may still run',
};

/**
 * Rejects the requests that must not be sent again. A write is repeated only if ioredis would repeat it after losing
 * the same connection. ioredis never gives up a silent node, which may still run the write.
 */
export function rejectUnrepeatable(
  requests: readonly Request[],
  { answeredPipeline }: Connection,
  loss: Loss,
  options: RedisOptions,
): void {
  const repeatsWrites = loss === 'closed' && requests.some(({ isRead }) => !isRead) && resendsCommands(options);
  const isRepeatable = ({ commands, unanswered, isRead, pipeline }: Request): boolean =>
    unanswered === commands.length &&
    (isRead || (repeatsWrites && (pipeline === undefined || pipeline !== answeredPipeline)));
  for (const request of requests.filter((each) => !isRepeatable(each)))
    for (const command of request.commands.slice(-request.unanswered)) command.reject(new Error(ERRORS[loss]));
}

function resendsCommands({
  autoResendUnfulfilledCommands,
  maxRetriesPerRequest,
  retryStrategy,
}: RedisOptions): boolean {
  if (!autoResendUnfulfilledCommands || maxRetriesPerRequest === 0) return false;
  return typeof retryStrategy === 'function' && typeof retryStrategy(1) === 'number';
}
