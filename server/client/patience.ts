import { setTimeout } from 'node:timers/promises';
import type { NodeReply } from './node-client.js';

/** What is over soon, such as a node that has just died. */
const PASSING = /^(?:INDOUBT|TRYAGAIN|NOREPLICAS|CLUSTERDOWN|LOADING|BUSY) /;
const UNCLEAR = 'INDOUBT ';
const TRIES_MAX = 20;
const PAUSE_MS = 500;

export function isPassing({ message }: Error): boolean {
  return PASSING.test(message);
}

/** Asks again while nodes can't be reached. `mayBeDone`: it is not known whether what was asked before has been done. */
export async function patiently(ask: (mayBeDone: boolean) => Promise<NodeReply>): Promise<NodeReply> {
  let mayBeDone = false;
  for (let tries = 1; ; tries++) {
    const reply = await ask(mayBeDone);
    if (!(reply instanceof Error) || !isPassing(reply) || tries === TRIES_MAX) return reply;
    mayBeDone ||= isUnclear(reply);
    await setTimeout(PAUSE_MS);
  }
}

export function isUnclear({ message }: Error): boolean {
  return message.startsWith(UNCLEAR);
}
