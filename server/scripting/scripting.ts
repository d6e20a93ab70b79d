import type { Timers } from '../../cluster/ports/timers.js';
import { FunctionRegistry } from './function-index.js';
import { KeyPredictor } from './key-predictor.js';
import { ScriptEngine } from './script-engine.js';
import type { Script } from './script-host.js';
import { ScriptRunner } from './script-runner.js';

/** A server's Lua interpreters, and what it has learned about the scripts that it has run. */
export class Scripting {
  /** As in Redis, scripts and functions have separate interpreters, and so separate settings. */
  readonly engine = new ScriptEngine();
  readonly #functionEngine = new ScriptEngine();
  /** A probe of a function must not change the variables of its library. */
  readonly #probeEngine = new ScriptEngine();
  readonly functions = new FunctionRegistry(this.#functionEngine);
  readonly keyPredictor = new KeyPredictor();
  readonly runner: ScriptRunner;

  constructor(timers: Timers, cpuUs: () => number) {
    const engineOf = ({ functionName }: Script): ScriptEngine =>
      functionName === undefined ? this.engine : this.#functionEngine;
    this.runner = new ScriptRunner(engineOf, timers, cpuUs);
  }

  probeEngineOf({ functionName }: Script): ScriptEngine {
    return functionName === undefined ? this.engine : this.#probeEngine;
  }
}
