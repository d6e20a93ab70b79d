/** Runs one long script in a thread of its own. Its commands run in the main thread, which this one waits for. */
import { type MessagePort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { BufferPool } from '../protocol/resp/reply-memory.js';
import type { LongScript, WorkerAnswer, WorkerQuestion } from './long-script.js';
import { ScriptEngine } from './script-engine.js';
import type { ScriptHost, Stop } from './script-host.js';

const { script, keys, args, resp, port, signal } = workerData as LongScript & { port: MessagePort; signal: Int32Array };

function ask(question: WorkerQuestion): WorkerAnswer {
  Atomics.store(signal, 0, 0);
  port.postMessage(question);
  // The call that woke it for the last answer may come late, and wake it again.
  while (Atomics.load(signal, 0) === 0) Atomics.wait(signal, 0, 0);
  return receiveMessageOnPort(port)?.message;
}

const host: ScriptHost = {
  call: (command, resp) => {
    const answer = ask({ kind: 'call', args: command, resp });
    return answer instanceof Uint8Array ? Buffer.from(answer) : (answer as Stop);
  },
  mayRun: (command) => ask({ kind: 'may run', args: [...command] }) as boolean | undefined,
  log: (level, text) => void ask({ kind: 'log', level, text }),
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
port.postMessage({ kind: 'end', end: end === 'again' ? end : 'done', reply: out.takeAll() } satisfies WorkerQuestion);
port.close();
