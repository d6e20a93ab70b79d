/** Runs a script up to its first command on data, without any effect, to find out where its keys are. */

import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import type { ScriptEngine } from './script-engine.js';
import type { InterruptPoint, ScriptHost, ScriptRequest, Stop } from './script-host.js';

/** The interpreter polls its host every 1,000 instructions. Commands count too. */
const STEPS_MAX = 20;
const TIME = /^time$/i;

class ProbeHost implements ScriptHost {
  command: Buffer[] | undefined;
  #steps = 0;

  constructor(private readonly nowMs: number) {}

  call(args: Buffer[]): Buffer | Stop {
    if (args.length > 1 || !TIME.test(args[0].toString('latin1'))) {
      // The arguments may point into the interpreter's memory.
      this.command ??= args.map((word) => Buffer.from(word));
      return 'again';
    }
    const seconds = String(Math.trunc(this.nowMs / 1000));
    return this.mustStop('can pause') ?? Buffer.from(`*2\r\n$${seconds.length}\r\n${seconds}\r\n$1\r\n0\r\n`);
  }

  mayRun(): boolean {
    return true;
  }

  log(): void {}

  mustStop(point: InterruptPoint): Stop | undefined {
    return point === 'before long work' || ++this.#steps > STEPS_MAX ? 'again' : undefined;
  }
}

/** Returns the script's first command other than `TIME`, unless it ends or computes for long before that. */
export function firstCommandOf(
  engine: ScriptEngine,
  { script, keys, args }: ScriptRequest,
  nowMs: number,
  scratch: ReplyBuffer,
): Buffer[] | undefined {
  const host = new ProbeHost(nowMs);
  engine.run(script, keys, args, host, scratch);
  scratch.clear();
  return host.command;
}
