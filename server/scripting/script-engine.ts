/**
 * Runs Lua scripts, and the functions of libraries, as Redis 7.0 does. They ask for commands by `redis.call`, which is
 * answered at once, and can reach nothing else. A script changes nothing that the next one finds. Only the local variables of
 * a library keep what its functions leave in them, as in Redis.
 */
import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import luaBinary from './liblua.wasm.js';
import { LuaMachine } from './lua-machine.js';
import type { LibraryFunction, Run, Script, ScriptHost } from './script-host.js';
import { type RunEnd, ScriptMachine } from './script-machine.js';

const MEMORY_BYTES_MAX = 128 * 1024 * 1024;

/** A machine that has needed more than this is replaced: its memory never shrinks. */
const MEMORY_BYTES_KEPT = 64 * 1024 * 1024;
/** Machines that wait until scripts pause again have no more than this together. */
const SPARE_BYTES_MAX = 80 * 1024 * 1024;

/** A script in the middle of its run. It has its interpreter to itself until it has ended or is dropped. */
export interface PausedScript {
  goOn(): RunEnd;
  drop(): void;
}

let compiledLua: WebAssembly.Module | undefined;

export class ScriptEngine {
  #machine: ScriptMachine | undefined;
  readonly #spare: ScriptMachine[] = [];
  /** The one that has begun a script or loaded a library last. */
  #usedLast: ScriptMachine | undefined;

  /** Why the script does not compile. */
  fault(script: Script): string | undefined {
    return this.#open().compile(script);
  }

  /** The functions that a library registers, or what is wrong with it. */
  load(library: Script, log: ScriptHost['log']): readonly LibraryFunction[] | string {
    const machine = this.#open();
    try {
      return machine.load(library, log);
    } catch (error) {
      this.#machine = undefined;
      return `Error registering functions: ${reasonOf(error)}`;
    }
  }

  /** Runs the script, and writes its reply. Returns why it has to begin anew; then nothing is written. */
  run(
    script: Script,
    keys: readonly Buffer[],
    args: readonly Buffer[],
    host: ScriptHost,
    out: ReplyBuffer,
  ): Exclude<RunEnd, 'paused'> | PausedScript {
    const machine = this.#open();
    const run: Run = { host, resp: 2, stop: undefined };
    const end = this.#step(machine, out, () => machine.run(script, keys, args, run, out));
    if (end !== 'paused') return end;
    return {
      goOn: () => this.#step(machine, out, () => machine.goOn(script, out)),
      drop: () => {
        machine.drop();
        this.#giveBack(machine);
      },
    };
  }

  /** Whatever ends the interpreter itself, it was left in the middle of something: the next run has another. */
  #step(machine: ScriptMachine, out: ReplyBuffer, step: () => RunEnd): RunEnd {
    if (this.#machine === machine) this.#machine = undefined;
    try {
      const end = step();
      if (end !== 'paused') this.#giveBack(machine);
      return end;
    } catch (error) {
      out.error(`ERR the script was ended: ${reasonOf(error)}`);
      return 'done';
    }
  }

  #giveBack(machine: ScriptMachine): void {
    if (machine.memoryBytes > MEMORY_BYTES_KEPT) return;
    if (this.#machine === undefined) this.#machine = machine;
    else if (this.#spare.reduce((sum, one) => sum + one.memoryBytes, machine.memoryBytes) <= SPARE_BYTES_MAX) {
      this.#spare.push(machine);
    }
  }

  #open(): ScriptMachine {
    if ((this.#machine?.memoryBytes ?? 0) > MEMORY_BYTES_KEPT) this.#machine = undefined;
    compiledLua ??= new WebAssembly.Module(luaBinary);
    this.#machine ??= this.#spare.pop() ?? new ScriptMachine(new LuaMachine(compiledLua, MEMORY_BYTES_MAX));
    // The variables of a library may be forgotten, but must not go back to what they were.
    if (this.#machine !== this.#usedLast) this.#machine.forgetFunctions();
    this.#usedLast = this.#machine;
    return this.#machine;
  }
}

/** Why the interpreter itself has ended. Throws what is no fault of a script. */
function reasonOf(error: unknown): string {
  if (error instanceof RangeError || error instanceof WebAssembly.RuntimeError) return error.message;
  throw error;
}
