/** Sends requests to three nodes, one after the other, while V8 counts the calls in each node. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { localNodes, startAll } from '../../harness/processes/local-nodes.js';
import { NodeProcess } from '../../harness/processes/node-process.js';
import { freePorts } from '../../harness/processes/ports.js';
import { openClient, sendCommand, throwIfError } from '../../harness/processes/send-command.js';
import { pause, waitUntil } from '../../harness/processes/wait.js';
import { recorderFlags, startRecording, stopRecording } from '../profile/recording.js';
import { type Coverage, inAllRounds, passedFiles } from './passed-files.js';

const NODES = 3;
const READY_MS = 120_000;
const ROUNDS = 3;
const REQUESTS = 600;

/** Builders for the nth request of each kind. The hash tag determines the key's leader. */
export const REQUEST_KINDS = {
  SET: (tag: string, number: number) => `SET {${tag}}string value${number}`,
  'HSET with a remote leader': (tag: string, number: number) => `HSET {${tag}}hash field value${number}`,
} as const;

/** Returns `passedFiles` for each of `REQUEST_KINDS`, in order. The nodes run `program`, with data under `dir`. */
export async function countPasses(program: string, dir: string): Promise<ReadonlyMap<string, number>[]> {
  const ports = await freePorts(2 * NODES);
  const pairs = ports.slice(0, NODES).map((port, index) => ({ port, peerPort: ports[NODES + index] }));
  const sockets = pairs.map((_, index) => join(dir, `recorder${index}`));
  const nodes = localNodes(dir, pairs, []).map(
    ({ start }, index) => new NodeProcess({ ...start, program, runtimeFlags: recorderFlags(sockets[index]) }),
  );
  try {
    await startAll(nodes, READY_MS);
    const { port } = nodes[0];
    await waitUntil(
      'keys are served',
      READY_MS,
      async () => (await sendCommand(port, 'INCR', 'ready')) !== undefined || '',
    );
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

/** Finds a hash tag whose leader (first owner) is not the node at `port`. */
async function tagLedElsewhere(port: number): Promise<string> {
  for (let number = 0; ; number++) {
    const owners = JSON.stringify(await sendCommand(port, 'DYNAMO', 'OWNERS', `{${number}}`));
    const first = /"127\.0\.0\.1:(\d+)"/.exec(owners)?.[1];
    if (first === undefined) throw new Error(`DYNAMO OWNERS names no node: ${owners}`);
    if (Number(first) !== port) return String(number);
  }
}

async function send(port: number, words: (number: number) => string): Promise<void> {
  const connection = await openClient(port);
  try {
    for (let number = 0; number < REQUESTS; number++) throwIfError(await connection.call(...words(number).split(' ')));
  } finally {
    connection.close();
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
