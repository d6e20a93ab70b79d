/**
 * Messages, which redis-benchmark can't wait for. Each client has a channel of its own, to which one subscriber at another node listens. It
 * publishes the next message once the last one has arrived.
 */
import { requestOf } from '../background/request-pipe.js';
import { type Measurement, measured } from './measurement.js';
import type { Load } from './plan.js';
import { Talk } from './talk.js';

/** Sends so many messages by 127.0.0.1:`port`. Rejects with what the server said if one fails. */
export async function runMessages(port: number, load: Load, count: number): Promise<Measurement> {
  const { connections, valueBytes, aSecond } = load;
  const message = 'x'.repeat(valueBytes);
  const talks: Talk[] = [];
  const open = async (to: number): Promise<Talk> => {
    const talk = await Talk.open(to);
    talks.push(talk);
    return talk;
  };
  try {
    const others = await portsOfOthers(port, open);
    const pairs = await Promise.all(
      Array.from({ length: connections }, async (_, at) => {
        const channel = `channel:${at}`;
        const listener = await open(others[at % others.length] ?? port);
        await listener.ask(requestOf('SUBSCRIBE', channel), `*3\r\n$9\r\nsubscribe\r\n${bulk(channel)}:1\r\n`);
        const arrival = `*3\r\n$7\r\nmessage\r\n${bulk(channel)}${bulk(message)}`;
        return { listener, arrival, sender: await open(port), request: requestOf('PUBLISH', channel, message) };
      }),
    );
    const takenMs: number[] = [];
    let left = count;
    const beganMs = performance.now();
    const stepMs = aSecond === undefined ? 0 : (connections * 1000) / aSecond;
    await Promise.all(
      pairs.map(async ({ listener, arrival, sender, request }, at) => {
        for (let dueMs = beganMs + (at * stepMs) / connections; left-- > 0; dueMs += stepMs) {
          // A timer that is late is not the server's fault, but a message that had to wait for the one before is.
          const waitMs = dueMs - performance.now();
          if (waitMs > 0) await new Promise((resolve) => void setTimeout(resolve, waitMs));
          const sentMs = stepMs > 0 && waitMs <= 0 ? dueMs : performance.now();
          const answered = sender.ask(request, /^:\d+\r\n$/);
          await listener.hear(arrival);
          takenMs.push(performance.now() - sentMs);
          await answered;
        }
      }),
    );
    return measured(takenMs, performance.now() - beganMs);
  } finally {
    for (const talk of talks) talk.close();
  }
}

/** The ports of the other nodes; that of the server itself, if it stands alone. */
async function portsOfOthers(port: number, open: (to: number) => Promise<Talk>): Promise<readonly number[]> {
  const answer = await (await open(port)).ask(requestOf('CLUSTER', 'NODES'), /^(\$\d+\r\n[\s\S]*\n\r\n|-.*\r\n)$/);
  const ports = Array.from(answer.matchAll(/ 127\.0\.0\.1:(\d+)@/g), ([, digits]) => Number(digits));
  const others = ports.filter((other) => other !== port);
  return others.length === 0 ? [port] : others;
}

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}
