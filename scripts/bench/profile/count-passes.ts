/** Sends requests to three nodes, one after the other, while V8 counts the calls in each node. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '../../harness/processes/launcher.js';
import type { NodeProcess } from '../../harness/processes/node-process.js';
import { openClient, sendCommand, throwIfError } from '../../harness/processes/send-command.js';
import { pause, waitUntil } from '../../harness/processes/wait.js';
import { type Coverage, inAllRounds, passedFiles } from './passed-files.js';
import { startRecording, stopRecording, withRecorder } from './recording.js';

const NODES = 3;
const READY_MS = 120_000;
const ROUNDS = 3;
const REQUESTS = 600;

/** Builders for the nth request of each kind. The hash tag determines the key's leader. */
export const REQUEST_KINDS = {
  SET: (tag: string, number: number) => `SET {${tag}}string value${number}`,
  'HSET with a remote leader': (tag: string, number: number) => `HSET {${tag}}hash field value${number}`,
} as const;

/** Returns `passedFiles` for each of `REQUEST_KINDS`, in order. The nodes run `program`. */
export async function countPasses(program: string): Promise<ReadonlyMap<string, number>[]> {
  const cluster = await Cluster.start(NODES, [], { runtimeOf: (node) => ({ program, ...withRecorder(node) }) });
  const [port] = cluster.ports;
  await waitUntil('keys are served', READY_MS, () => sendCommand(port, 'INCR', 'ready').then(() => true as const));
  const tag = await tagLedElsewhere(port);
  const passes: ReadonlyMap<string, number>[] = [];
  for (const words of Object.values(REQUEST_KINDS)) {
    const rounds: ReadonlyMap<string, number>[] = [];
    while (rounds.length < ROUNDS) {
      const busy = await callsDuring(cluster, () => send(port, (number) => words(tag, number)));
      const idle = await callsDuring(cluster, () => pause(busy.tookMs));
      rounds.push(passedFiles(busy.calls, idle.calls, REQUESTS));
    }
    passes.push(inAllRounds(rounds));
  }
  await cluster.stop();
  return passes;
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
  { nodes, dir }: Cluster,
  work: () => Promise<void>,
): Promise<{ readonly calls: Coverage[]; readonly tookMs: number }> {
  const fileOf = ({ port }: NodeProcess): string => join(dir, `${port}.json`);
  await Promise.all(nodes.map((node) => startRecording(node, 'calls')));
  const beganMs = performance.now();
  await work();
  const tookMs = performance.now() - beganMs;
  await Promise.all(nodes.map((node) => stopRecording(node, 'calls', fileOf(node))));
  return { calls: nodes.map((node) => JSON.parse(readFileSync(fileOf(node), 'utf8')) as Coverage), tookMs };
}
