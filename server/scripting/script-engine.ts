/**
 * Runs Lua scripts and library functions as Redis does. Their only access to the outside is the synchronous
 * `redis.call`. As in Redis, only a library's local variables and the settings of `cjson` and `math` outlast a script.
 */
import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { luaBinary } from './lua-binary.js';
import { LuaMachine } from './lua-machine.js';
import type { LibraryFunction, Run, Script, ScriptHost } from './script-host.js';
import { type RunEnd, ScriptMachine } from './script-machine.js';

const MEMORY_BYTES_MAX = 256 * 1024 * 1024;

/** An interpreter that has grown beyond this is discarded, because its memory never shrinks. */
const REUSE_BYTES_MAX = 64 * 1024 * 1024;
/**
 * Maximum total memory of the spare interpreters, which are used while scripts are paused. Four scripts can be paused,
 * and a new interpreter has just over 20 MiB.
 */
const SPARE_BYTES_MAX = 96 * 1024 * 1024;

/** A paused script. It has exclusive use of its interpreter until it finishes or is dropped. */
export interface PausedScript {
  resume(): RunEnd;
  drop(): void;
}

let compiledLua: WebAssembly.Module | undefined;

export class ScriptEngine {
  #machine: ScriptMachine | undefined;
  readonly #spare: ScriptMachine[] = [];
  /** The interpreter that most recently started a script or loaded a library. */
  #usedLast: ScriptMachine | undefined;
  /** The interpreters that were created since the last reset. */
  #current = new WeakSet<ScriptMachine>();

  /** Discards all Lua state. Paused scripts finish in their interpreters, which are then dropped. */
  reset(): void {
    this.#machine = this.#usedLast = undefined;
    this.#spare.length = 0;
    this.#current = new WeakSet();
  }

  /** Returns the compile error, or undefined if the script compiles. */
  compileError(script: Script): string | undefined {
    return this.#acquire().compile(script);
  }

  /** Returns the functions that a library registers, or an error message. */
  load(library: Script, log: ScriptHost['log']): readonly LibraryFunction[] | string {
    const machine = this.#acquire();
    try {
      return machine.load(library, log);
    } catch (error) {
      this.#machine = undefined;
      return `Error registering functions: ${reasonOf(error)}`;
    }
  }

  /**
   * Runs the script and writes its reply. If it must be restarted, returns the reason and writes no reply. If it
   * pauses, returns a handle to resume it.
   */
  run(
    script: Script,
    keys: readonly Buffer[],
    args: readonly Buffer[],
    host: ScriptHost,
    out: ReplyBuffer,
  ): Exclude<RunEnd, 'paused'> | PausedScript {
    const machine = this.#acquire();
    const run: Run = { host, resp: 2, stop: undefined };
    const end = this.#step(machine, out, () => machine.run(script, keys, args, run, out));
    if (end !== 'paused') return end;
    return {
      resume: () => this.#step(machine, out, () => machine.resume(script, out)),
      drop: () => {
        machine.drop();
        this.#release(machine);
      },
    };
  }

  /** Runs one slice. An interpreter that crashes is left in an inconsistent state, so it is not reused. */
  #step(machine: ScriptMachine, out: ReplyBuffer, step: () => RunEnd): RunEnd {
    if (this.#machine === machine) this.#machine = undefined;
    try {
      const end = step();
      if (end !== 'paused') this.#release(machine);
      return end;
    } catch (error) {
      out.error(`ERR the script was ended: ${reasonOf(error)}`);
      return 'done';
    }
  }

  #release(machine: ScriptMachine): void {
    if (machine.memoryBytes > REUSE_BYTES_MAX || !this.#current.has(machine)) return;
    if (this.#machine === undefined) this.#machine = machine;
    else if (this.#spare.reduce((sum, one) => sum + one.memoryBytes, machine.memoryBytes) <= SPARE_BYTES_MAX) {
      this.#spare.push(machine);
    }
  }

  #acquire(): ScriptMachine {
    if ((this.#machine?.memoryBytes ?? 0) > REUSE_BYTES_MAX) this.#machine = undefined;
    this.#machine ??= this.#spare.pop() ?? this.#create();
    // Reload libraries when switching interpreters: their variables may be reset, but must not revert to stale values.
    if (this.#machine !== this.#usedLast) this.#machine.unloadFunctions();
    this.#usedLast = this.#machine;
    return this.#machine;
  }

  #create(): ScriptMachine {
    compiledLua ??= new WebAssembly.Module(luaBinary());
    const machine = new ScriptMachine(new LuaMachine(compiledLua, MEMORY_BYTES_MAX));
    this.#current.add(machine);
    return machine;
  }
}

/** Returns the message of an interpreter crash. Rethrows errors that a script cannot have caused. */
function reasonOf(error: unknown): string {
  if (error instanceof RangeError || error instanceof WebAssembly.RuntimeError) return error.message;
  throw error;
}
