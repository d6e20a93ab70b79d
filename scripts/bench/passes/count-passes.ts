/** Sends requests to three nodes, one after the other, while V8 counts the calls in each node. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ask, request } from '../../harness/processes/ask.js';
import { localNodes, startAll } from '../../harness/processes/local-nodes.js';
import { NodeProcess } from '../../harness/processes/node-process.js';
import { freePorts } from '../../harness/processes/ports.js';
import { pause, waitUntil } from '../../harness/processes/wait.js';
import { recorderFlags, startRecording, stopRecording } from '../profile/recording.js';
import { Talk } from '../throughput/talk.js';
import { type Coverage, inAllRounds, passedFiles } from './passed-files.js';

const NODES = 3;
const READY_MS = 120_000;
const ROUNDS = 3;
const REQUESTS = 600;

/** Each gives the words of its request with this number. `tag` decides which node leads the key. */
export const REQUEST_KINDS = {
  SET: (tag: string, number: number) => `SET {${tag}}string value${number}`,
  'HSET at another lead': (tag: string, number: number) => `HSET {${tag}}hash field value${number}`,
} as const;

/** For each of `REQUEST_KINDS`, in their order, the result of `passedFiles`. The nodes run `program`, with their data below `folder`. */
export async function countPasses(program: string, folder: string): Promise<ReadonlyMap<string, number>[]> {
  const ports = await freePorts(2 * NODES);
  const pairs = ports.slice(0, NODES).map((port, index) => ({ port, peerPort: ports[NODES + index] }));
  const sockets = pairs.map((_, index) => join(folder, `recorder${index}`));
  const nodes = localNodes(folder, pairs, []).map(
    ({ start }, index) => new NodeProcess({ ...start, program, runtimeFlags: recorderFlags(sockets[index]) }),
  );
  try {
    await startAll(nodes, READY_MS);
    const { port } = nodes[0];
    await waitUntil('keys are served', READY_MS, async () => (await ask(port, 'INCR', 'ready')) !== undefined || '');
    const tag = await tagLedElsewhere(port);
    const passes: ReadonlyMap<string, number>[] = [];
    for (const words of Object.values(REQUEST_KINDS)) {
      const rounds: ReadonlyMap<string, number>[] = [];
      while (rounds.length < ROUNDS) {
        const busy = await callsDuring(sockets, () => send(port, (number) => words(tag, number)));
        const idle = await callsDuring(sockets, () => pause(busy.tookMs));
        rounds.push(passedFiles(busy.calls, idle.calls, REQUESTS));
      }
      passes.push(inAllRounds(rounds));
    }
    return passes;
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
  }
}

/** A hash tag whose keys the node at `port` does not lead: it is not the first of their owners. */
async function tagLedElsewhere(port: number): Promise<string> {
  for (let number = 0; ; number++) {
    const owners = JSON.stringify(await ask(port, 'DYNAMO', 'OWNERS', `{${number}}`));
    const first = /"127\.0\.0\.1:(\d+)"/.exec(owners)?.[1];
    if (first === undefined) throw new Error(`DYNAMO OWNERS names no node: ${owners}`);
    if (Number(first) !== port) return String(number);
  }
}

async function send(port: number, words: (number: number) => string): Promise<void> {
  const talk = await Talk.open(port);
  try {
    for (let number = 0; number < REQUESTS; number++) await talk.ask(request(words(number).split(' ')), /^[+:].*\r\n$/);
  } finally {
    talk.close();
  }
}

async function callsDuring(
  sockets: readonly string[],
  work: () => Promise<void>,
): Promise<{ readonly calls: Coverage[]; readonly tookMs: number }> {
  await Promise.all(sockets.map((socket) => startRecording(socket, 'calls')));
  const beganMs = performance.now();
  await work();
  const tookMs = performance.now() - beganMs;
  await Promise.all(sockets.map((socket) => stopRecording(socket, 'calls', `${socket}.json`)));
  return { calls: sockets.map((socket) => JSON.parse(readFileSync(`${socket}.json`, 'utf8')) as Coverage), tookMs };
}
