/**
 * A pub/sub load that waits for delivery, which redis-benchmark cannot do. Each publisher has its own channel with one
 * subscriber on another node, and publishes again once the previous message has arrived.
 */
import type { TextClient } from '../../../server/client/node-client.js';
import { encodeCommand } from '../../../server/protocol/resp/encode-command.js';
import { expectReply, openClient, throwIfError } from '../../harness/processes/send-command.js';
import { type Measurement, measured } from './measurement.js';
import type { Load } from './plan.js';

/** Publishes `count` messages through 127.0.0.1:`port`. Rejects with the server's error on failure. */
export async function runMessages(port: number, load: Load, count: number): Promise<Measurement> {
  const { connections, valueBytes, perSecond } = load;
  const message = 'x'.repeat(valueBytes);
  const opened: TextClient[] = [];
  const open = async (to: number): Promise<TextClient> => {
    const connection = await openClient(to);
    opened.push(connection);
    return connection;
  };
  try {
    const others = await portsOfOthers(port, open);
    const pairs = await Promise.all(
      Array.from({ length: connections }, async (_, at) => {
        const channel = `channel:${at}`;
        const listener = await open(others[at % others.length] ?? port);
        expectReply(await listener.call('SUBSCRIBE', channel), `subscribe,${channel},1`);
        const arrival = `message,${channel},${message}`;
        return { listener, arrival, sender: await open(port), request: encodeCommand(['PUBLISH', channel, message]) };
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
          const delivered = nextPush(listener).then((push) => {
            latenciesMs.push(performance.now() - sentMs);
            expectReply(push, arrival);
          });
          await Promise.all([delivered, sender.callRaw(request).then(throwIfError)]);
        }
      }),
    );
    return measured(latenciesMs, performance.now() - beganMs);
  } finally {
    for (const connection of opened) connection.close();
  }
}

/** Returns the other nodes' ports, or `port` itself for a standalone server. */
async function portsOfOthers(port: number, open: (to: number) => Promise<TextClient>): Promise<readonly number[]> {
  const reply = String(await (await open(port)).call('CLUSTER', 'NODES'));
  const ports = Array.from(reply.matchAll(/ 127\.0\.0\.1:(\d+)@/g), ([, digits]) => Number(digits));
  const others = ports.filter((other) => other !== port);
  return others.length === 0 ? [port] : others;
}

function nextPush(client: TextClient): Promise<unknown> {
  return new Promise((resolve, reject) => client.listen(resolve, reject));
}
