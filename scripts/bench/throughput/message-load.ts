/**
 * A pub/sub load that waits for delivery, which redis-benchmark cannot do. Each publisher has its own channel with one
 * subscriber on another node, and publishes again once the previous message has arrived.
 */
import { requestOf } from '../../harness/load/request-pipe.js';
import { ExpectClient } from './expect-client.js';
import { type Measurement, measured } from './measurement.js';
import type { Load } from './plan.js';

/** Publishes `count` messages through 127.0.0.1:`port`. Rejects with the server's error on failure. */
export async function runMessages(port: number, load: Load, count: number): Promise<Measurement> {
  const { connections, valueBytes, perSecond } = load;
  const message = 'x'.repeat(valueBytes);
  const opened: ExpectClient[] = [];
  const open = async (to: number): Promise<ExpectClient> => {
    const connection = await ExpectClient.open(to);
    opened.push(connection);
    return connection;
  };
  try {
    const others = await portsOfOthers(port, open);
    const pairs = await Promise.all(
      Array.from({ length: connections }, async (_, at) => {
        const channel = `channel:${at}`;
        const listener = await open(others[at % others.length] ?? port);
        await listener.send(requestOf('SUBSCRIBE', channel), `*3\r\n$9\r\nsubscribe\r\n${bulk(channel)}:1\r\n`);
        const arrival = `*3\r\n$7\r\nmessage\r\n${bulk(channel)}${bulk(message)}`;
        return { listener, arrival, sender: await open(port), request: requestOf('PUBLISH', channel, message) };
      }),
    );
    const latenciesMs: number[] = [];
    let left = count;
    const beganMs = performance.now();
    const stepMs = perSecond === undefined ? 0 : (connections * 1000) / perSecond;
    await Promise.all(
      pairs.map(async ({ listener, arrival, sender, request }, at) => {
        for (let dueMs = beganMs + (at * stepMs) / connections; left-- > 0; dueMs += stepMs) {
          // Latency excludes timer lateness, but includes time spent waiting for the previous message.
          const waitMs = dueMs - performance.now();
          if (waitMs > 0) await new Promise((resolve) => void setTimeout(resolve, waitMs));
          const sentMs = stepMs > 0 && waitMs <= 0 ? dueMs : performance.now();
          const answered = sender.send(request, /^:\d+\r\n$/);
          await listener.receive(arrival);
          latenciesMs.push(performance.now() - sentMs);
          await answered;
        }
      }),
    );
    return measured(latenciesMs, performance.now() - beganMs);
  } finally {
    for (const connection of opened) connection.close();
  }
}

/** Returns the other nodes' ports, or `port` itself for a standalone server. */
async function portsOfOthers(port: number, open: (to: number) => Promise<ExpectClient>): Promise<readonly number[]> {
  const reply = await (await open(port)).send(requestOf('CLUSTER', 'NODES'), /^(\$\d+\r\n[\s\S]*\n\r\n|-.*\r\n)$/);
  const ports = Array.from(reply.matchAll(/ 127\.0\.0\.1:(\d+)@/g), ([, digits]) => Number(digits));
  const others = ports.filter((other) => other !== port);
  return others.length === 0 ? [port] : others;
}

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}
