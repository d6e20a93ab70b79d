/**
 * Runs inside a profiled node, loaded by `node --import recorder.js?socket=PATH`. Accepts one-line commands on the Unix
 * socket at PATH: `start cpu`, `stop cpu FILE`, `start allocations`, `stop allocations FILE`, `start calls`, `stop
 * calls FILE` and `collect garbage`. Replies with `ok` or an error message. FILE is written in Chrome DevTools format.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { createServer, type Socket } from 'node:net';
import { CPU_SAMPLE_US } from './recording.js';

/** Mean bytes between allocation samples. V8's default of 32 KiB misses most small objects in a short run. */
const ALLOCATION_SAMPLE_BYTES = 4096;

const session = new Session();
session.connect();

function post(method: string, parameters: object = {}): Promise<object> {
  return new Promise((resolve, reject) => {
    session.post(method, parameters, (error, result: object = {}) => {
      if (error === null) resolve(result);
      else reject(error);
    });
  });
}

async function save(method: string, path: string): Promise<void> {
  const result = await post(method);
  writeFileSync(path, JSON.stringify('profile' in result ? result.profile : result));
}

const COMMANDS: Readonly<Record<string, (path: string) => Promise<unknown>>> = {
  'start cpu': async () => {
    await post('Profiler.enable');
    await post('Profiler.setSamplingInterval', { interval: CPU_SAMPLE_US });
    await post('Profiler.start');
  },
  'stop cpu': (path) => save('Profiler.stop', path),
  'start allocations': () =>
    post('HeapProfiler.startSampling', {
      samplingInterval: ALLOCATION_SAMPLE_BYTES,
      // Include collected objects, to measure total allocation rather than retained memory.
      includeObjectsCollectedByMajorGC: true,
      includeObjectsCollectedByMinorGC: true,
    }),
  'stop allocations': (path) => save('HeapProfiler.stopSampling', path),
  'start calls': async () => {
    await post('Profiler.enable');
    await post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
    // This sets the counts to 0.
    await post('Profiler.takePreciseCoverage');
  },
  'stop calls': (path) => save('Profiler.takePreciseCoverage', path),
  'collect garbage': () => post('HeapProfiler.collectGarbage'),
};

async function execute(line: string): Promise<string> {
  const [verb, what, ...path] = line.split(' ');
  const command = COMMANDS[`${verb} ${what}`];
  if (command === undefined) return `unknown: ${line}`;
  try {
    await command(path.join(' '));
    return 'ok';
  } catch (error) {
    return error instanceof Error ? error.message : JSON.stringify(error);
  }
}

function serve(socket: Socket): void {
  socket.setEncoding('utf8');
  socket.on('error', () => undefined);
  socket.once('data', (line: string) => {
    void execute(line.trim()).then((text) => socket.end(`${text}\n`));
  });
}

const path = new URL(import.meta.url).searchParams.get('socket');
if (path === null) throw new Error('recorder.js needs ?socket=PATH');
// A restarted node may find its former socket.
rmSync(path, { force: true });
// Unref the server, so that it does not keep the node from exiting.
createServer(serve).listen(path).unref();
