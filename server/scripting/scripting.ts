import type { Timers } from '../../cluster/ports/timers.js';
import { FunctionRegistry } from './function-index.js';
import { KeyPredictor } from './key-predictor.js';
import { ScriptEngine } from './script-engine.js';
import { ScriptRunner } from './script-runner.js';

/** A server's Lua interpreters, and what it has learned about the scripts that it has run. */
export class Scripting {
  readonly engine = new ScriptEngine();
  readonly functions = new FunctionRegistry(this.engine);
  readonly keyPredictor = new KeyPredictor();
  readonly runner: ScriptRunner;

  constructor(timers: Timers, cpuUs: () => number) {
    this.runner = new ScriptRunner(this.engine, timers, cpuUs);
  }
}
