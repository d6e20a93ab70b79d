import { setTimeout } from 'node:timers/promises';
import type { NodeReply } from './node-client.js';

/** Errors caused by temporary conditions, such as a node that has just crashed. */
const TRANSIENT = /^(?:INDOUBT|TRYAGAIN|NOREPLICAS|CLUSTERDOWN|LOADING|BUSY) /;
const IN_DOUBT = 'INDOUBT ';
const TRIES_MAX = 20;
const PAUSE_MS = 500;

export function isTransient({ message }: Error): boolean {
  return TRANSIENT.test(message);
}

/** Retries `send` on transient errors. Its argument `mayBeDone` is true if an earlier attempt may have taken effect. */
export async function withRetries(send: (mayBeDone: boolean) => Promise<NodeReply>): Promise<NodeReply> {
  let mayBeDone = false;
  for (let tries = 1; ; tries++) {
    const reply = await send(mayBeDone);
    if (!(reply instanceof Error) || !isTransient(reply) || tries === TRIES_MAX) return reply;
    mayBeDone ||= isInDoubt(reply);
    await setTimeout(PAUSE_MS);
  }
}

export function isInDoubt({ message }: Error): boolean {
  return message.startsWith(IN_DOUBT);
}
