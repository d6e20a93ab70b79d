/** Sends commands to random nodes, and records them in the timeline. */

import { sendTo } from '../fixtures/connection.js';
import { isFailure } from '../fixtures/reply-text.js';
import type { Prng } from '../world/prng.js';
import { type Request, Timeline } from './timeline.js';
import type { World } from './worlds.js';

export class Clients {
  readonly timeline: Timeline;
  readonly violations: string[] = [];
  inFlight = 0;

  constructor(
    private readonly world: World,
    readonly random: Prng,
  ) {
    this.timeline = new Timeline(world.linkMs);
  }

  /** Calls `done` if the command is acknowledged, even with an error reply. */
  send(side: number, words: readonly (string | number)[], done?: (reply: string, request: Request) => void): Request {
    const { scenario, machines } = this.world.sides[side];
    const running = machines.filter(({ node }) => node !== undefined);
    const machine = this.random.pick(running.length > 0 ? running : machines);
    const request = this.timeline.begin(side, scenario.nowMs);
    const log = (text: string): void =>
      scenario.small.trace.line(machine.host, `${words.slice(0, 8).join(' ')} ${text}`);
    const ended = (reply: string | undefined): void => {
      this.inFlight--;
      log(`-> ${reply?.slice(0, 80) ?? 'in doubt'}`);
      if (reply === undefined) return;
      request.endMs = scenario.nowMs;
      request.reply = reply;
      done?.(reply, request);
    };
    log('is sent');
    this.inFlight++;
    const isSent = scenario.small.atNode<string | undefined>(
      machine,
      (node, answer) =>
        void sendTo(node, words.map(String)).then((reply) => answer(isFailure(reply) ? undefined : reply)),
      ended,
    );
    if (!isSent) ended(undefined);
    return request;
  }
}

export function isError(reply: string | undefined): boolean {
  return reply?.startsWith('-') === true;
}

export function integersIn(reply: string): number[] {
  return reply.split(' ').map((word) => Number(word.slice(1)));
}
