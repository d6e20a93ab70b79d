/** Measures memory per idle subscriber and message fan-out time, compared with `redis-server`. */

import type { Socket } from 'node:net';
import { requestOf } from '../../harness/load/request-pipe.js';
import { progress } from '../../harness/script.js';
import { textTable } from '../../harness/text-table.js';
import { collectGarbage, withRecorder } from '../profile/recording.js';
import { median } from '../throughput/median.js';
import { processMemory } from '../throughput/memory.js';
import { openFilesMax, openIdle } from './idle.js';
import { SPARE_FILES, startTwo } from './two-servers.js';

const MESSAGES = 9;

export interface SubscribersCost {
  readonly name: string;
  readonly subscribers: number;
  readonly bytesEach: number;
  /** Median time until the last subscriber receives a message. */
  readonly allHaveItMs: number;
}

/** Measures a single node and then `redis-server`. */
export async function measureSubscribers(wanted: number): Promise<SubscribersCost[]> {
  const count = Math.min(wanted, openFilesMax() - SPARE_FILES);
  const { node, redis, stop } = await startTwo(count, { runtimeOf: withRecorder });
  const costs: SubscribersCost[] = [];
  for (const [name, server] of [
    ['single node', node],
    ['redis-server', redis],
  ] as const) {
    progress(`${count.toLocaleString('en-US')} subscribers of ${name}`);
    const bytes = async (): Promise<number> => {
      if (server === node) await collectGarbage(node);
      return (server.pid === undefined ? undefined : processMemory(server.pid)?.now) ?? Number.NaN;
    };
    const sockets = await openIdle(server.port, count);
    const before = await bytes();
    const subscribed = sockets.map((socket) => nextData(socket));
    for (const socket of sockets) socket.write(requestOf('SUBSCRIBE', 'news'));
    await Promise.all(subscribed);
    const bytesEach = ((await bytes()) - before) / count;
    const [publisher] = await openIdle(server.port, 1);
    const times: number[] = [];
    for (let at = 0; at < MESSAGES; at++) {
      const all = sockets.map((socket) => nextData(socket));
      const sentMs = performance.now();
      publisher?.write(requestOf('PUBLISH', 'news', `message ${at}`));
      await Promise.all(all);
      times.push(performance.now() - sentMs);
    }
    for (const socket of [...sockets, publisher]) socket?.destroy();
    costs.push({ name, subscribers: count, bytesEach, allHaveItMs: median(times) });
  }
  await stop();
  return costs;
}

export function subscribersTable(costs: readonly SubscribersCost[]): string {
  const rows = costs.map(({ name, subscribers, bytesEach, allHaveItMs }) => [
    name,
    subscribers.toLocaleString('en-US'),
    Math.round(bytesEach).toLocaleString('en-US'),
    allHaveItMs.toFixed(0),
  ]);
  return textTable(['subscribers of one channel', 'count', 'bytes each', 'ms until all have a message'], rows);
}

function nextData(socket: Socket): Promise<unknown> {
  return new Promise((resolve) => socket.once('data', resolve));
}
