import type { NodeReply } from '../../client/node-client.js';

/** A server answered with an error. */
export class Refused extends Error {}

/** Retrying can't help: the user has to act. */
export class FatalCopyError extends Error {}

/** The user has pressed Ctrl-C a second time. */
export class Aborted extends Error {}

/** Returns the reply, or throws `Refused` if it is an error. */
export function accepted(reply: NodeReply): Exclude<NodeReply, Error> {
  if (reply instanceof Error) throw new Refused(reply.message);
  return reply;
}

export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Returns the first result of `open`, or throws the error of the first candidate if all fail. */
export async function firstToOpen<T, R>(candidates: readonly T[], open: (candidate: T) => Promise<R>): Promise<R> {
  const errors: unknown[] = [];
  for (const candidate of candidates) {
    try {
      return await open(candidate);
    } catch (error) {
      errors.push(error);
    }
  }
  throw errors[0];
}
