/** The client for `recorder.ts`, which runs inside a profiled node. */
import { connect } from 'node:net';
import { fileURLToPath, pathToFileURL } from 'node:url';

export const CPU_SAMPLE_US = 200;
export type Recorded = 'cpu' | 'allocations' | 'calls';

const RECORDER = fileURLToPath(new URL('./recorder.js', import.meta.url));
/** A profile of a long run takes seconds to be written. */
const REPLY_TIMEOUT_MS = 60_000;

/** Returns the Node flags that load the recorder, listening on `socketPath`. */
export function recorderFlags(socketPath: string): string[] {
  const url = pathToFileURL(RECORDER);
  url.searchParams.set('socket', socketPath);
  return ['--import', url.href];
}

export function startRecording(socketPath: string, what: Recorded): Promise<void> {
  return sendCommand(socketPath, `start ${what}`);
}

/** Stops recording and writes the profile to `file`. */
export function stopRecording(socketPath: string, what: Recorded, file: string): Promise<void> {
  return sendCommand(socketPath, `stop ${what} ${file}`);
}

/** Forces a garbage collection in the node. */
export function collectGarbage(socketPath: string): Promise<void> {
  return sendCommand(socketPath, 'collect garbage');
}

/** Rejects if the recorder reports an error or times out. */
function sendCommand(socketPath: string, line: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(socketPath, () => socket.write(`${line}\n`));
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
