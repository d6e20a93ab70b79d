/** The worker thread for one long-running script. Blocks while the main thread executes each of its commands. */
import { type MessagePort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { BufferPool } from '../protocol/resp/reply-memory.js';
import type { LongScript, WorkerRequest, WorkerResponse } from './long-script.js';
import { ScriptEngine } from './script-engine.js';
import type { ScriptHost, Stop } from './script-host.js';

const { script, keys, args, resp, port, signal } = workerData as LongScript & { port: MessagePort; signal: Int32Array };

function callHost(request: WorkerRequest): WorkerResponse {
  Atomics.store(signal, 0, 0);
  port.postMessage(request);
  // Loop, because a late notification for the previous response can cause a spurious wake-up.
  while (Atomics.load(signal, 0) === 0) Atomics.wait(signal, 0, 0);
  return receiveMessageOnPort(port)?.message;
}

const host: ScriptHost = {
  call: (command, resp) => {
    const response = callHost({ kind: 'call', args: command, resp });
    return response instanceof Uint8Array ? Buffer.from(response) : (response as Stop);
  },
  mayRun: (command) => callHost({ kind: 'may run', args: [...command] }) as boolean | 'arity' | undefined,
  log: (level, text) => void callHost({ kind: 'log', level, text }),
  mustStop: () => undefined,
};

const out = new ReplyBuffer(new BufferPool());
out.resp = resp;
const end = new ScriptEngine().run(
  { ...script, text: Buffer.from(script.text) },
  keys.map((key) => Buffer.from(key)),
  args.map((argument) => Buffer.from(argument)),
  host,
  out,
);
port.postMessage({ kind: 'end', end: end === 'again' ? end : 'done', reply: out.takeAll() } satisfies WorkerRequest);
port.close();
