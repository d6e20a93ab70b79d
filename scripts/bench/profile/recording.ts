/** The client for `recorder.ts`, which runs inside a profiled node. */

import { connect } from 'node:net';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { NodeProcess } from '../../harness/processes/node-process.js';

export const CPU_SAMPLE_US = 200;
export type Recorded = 'cpu' | 'allocations' | 'calls';

const RECORDER = fileURLToPath(new URL('./recorder.js', import.meta.url));
/** A profile of a long run takes seconds to be written. */
const REPLY_TIMEOUT_MS = 60_000;

function socketOf({ start }: NodeProcess): string {
  return `${start.logPath}.sock`;
}

/** Returns the settings with which a node loads the recorder. */
export function withRecorder(node: NodeProcess): { runtimeFlags: string[] } {
  const url = pathToFileURL(RECORDER);
  url.searchParams.set('socket', socketOf(node));
  return { runtimeFlags: ['--import', url.href] };
}

export function startRecording(node: NodeProcess, what: Recorded): Promise<void> {
  return sendCommand(node, `start ${what}`);
}

/** Stops recording and writes the profile to `file`. */
export function stopRecording(node: NodeProcess, what: Recorded, file: string): Promise<void> {
  return sendCommand(node, `stop ${what} ${file}`);
}

/** Forces a garbage collection in the node. */
export function collectGarbage(node: NodeProcess): Promise<void> {
  return sendCommand(node, 'collect garbage');
}

/** Rejects if the recorder reports an error or times out. */
function sendCommand(node: NodeProcess, line: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(socketOf(node), () => socket.write(`${line}\n`));
    let text = '';
    socket.setEncoding('utf8');
    socket.setTimeout(REPLY_TIMEOUT_MS, () => socket.destroy(new Error(`the recorder does not answer '${line}'`)));
    socket.on('data', (part: string) => {
      text += part;
    });
    socket.on('error', reject);
    socket.on('close', () => {
      if (text.trim() === 'ok') resolve();
      else reject(new Error(`the recorder's response to '${line}': ${text.trim() || 'nothing'}`));
    });
  });
}
