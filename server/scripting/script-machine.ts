import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { HostFunctions, type RegisteredFunction } from './host-functions.js';
import longFormat from './lua/format.lua.js';
import longToNumber from './lua/tonumber.lua.js';
import { LUA_GLOBALS, LUA_REGISTRY, type LuaMachine, STATUS, type State, TYPE } from './lua-machine.js';
import { writeValue } from './lua-values.js';
import prelude from './prelude.lua.js';
import {
  type LibraryFunction,
  loadingRun,
  nameOf,
  noRun,
  type Run,
  type Script,
  type ScriptHost,
} from './script-host.js';

/** Maximum cached compiled scripts and functions. The cache is cleared when it is full. */
const COMPILED_MAX = 10_000;

/**
 * How a script run ended. `again` means that it needs more keys, and `long` that it is too slow for the main thread
 * (see `Stop`).
 */
export type RunEnd = 'done' | 'again' | 'long' | 'paused';

/** One interpreter, and the scripts that it has compiled. */
export class ScriptMachine {
  readonly #host: HostFunctions;
  /** References to functions of the prelude, and to compiled scripts. */
  readonly #setArguments: number;
  readonly #loadLibrary: number;
  readonly #onError: number;
  readonly #compiled = new Map<string, number>();
  /**
   * The coroutine that scripts run in so that they can pause, and the registry reference that keeps it alive. 0 if the
   * next script needs a new one.
   */
  #thread: State = 0;
  #threadRef = 0;

  constructor(private readonly lua: LuaMachine) {
    this.#host = new HostFunctions(lua);
    const { L, lua: api } = lua;
    for (const open of [api.luaopen_base, api.luaopen_table, api.luaopen_string, api.luaopen_math, api.luaopen_debug]) {
      open(L);
      api.lua_settop(L, 0);
    }
    if (!lua.load(Buffer.from(longFormat + longToNumber + prelude), '@prelude')) throw new Error(lua.textAt(-1));
    this.#host.push();
    if (api.lua_pcall(L, 1, 4, 0) !== 0) throw new Error(lua.textAt(-1));
    this.#onError = api.luaL_ref(L, LUA_REGISTRY);
    this.#loadLibrary = api.luaL_ref(L, LUA_REGISTRY);
    this.#setArguments = api.luaL_ref(L, LUA_REGISTRY);
    // Code compiled from here on gets the scripts' sandboxed globals.
    api.lua_replace(L, LUA_GLOBALS);
    lua.setHook(() => this.#host.checkInterrupt());
  }

  get memoryBytes(): number {
    return this.lua.bytes.length;
  }

  /** Drops the cached library functions, so that each library is reloaded on its next call. */
  unloadFunctions(): void {
    for (const name of this.#compiled.keys()) if (name.includes(' ')) this.#evict(name);
  }

  /** Compiles and caches a script. Returns an error message on failure. */
  compile(script: Script): string | undefined {
    if (this.#compiled.has(nameOf(script))) return undefined;
    if (script.functionName !== undefined) {
      const loaded = this.load(script, () => undefined);
      return typeof loaded === 'string' ? loaded : undefined;
    }
    const { L, lua: api } = this.lua;
    const isCompiled = this.lua.load(script.text, '@user_script');
    if (isCompiled) this.#cache([[script.sha, api.luaL_ref(L, LUA_REGISTRY)]]);
    return isCompiled ? undefined : `Error compiling script (new function): ${this.#popText()}`;
  }

  /** Runs a library's code. Returns the functions it registered, or an error message. */
  load({ sha, text }: Script, log: ScriptHost['log']): readonly LibraryFunction[] | string {
    const { L, lua: api } = this.lua;
    const host = this.#host;
    this.#pushRef(this.#loadLibrary);
    if (!this.lua.load(text, '@user_function')) {
      const error = this.#popText();
      api.lua_settop(L, 0);
      return `Error compiling function: ${error}`;
    }
    host.begin(loadingRun(log));
    host.registered = [];
    api.lua_pcall(L, 1, 1, 0);
    const { registered } = host;
    const { stop } = host.run;
    host.begin(noRun());
    const error = typeof stop === 'object' ? stop.error : this.#popText();
    api.lua_settop(L, 0);
    if (error === undefined && registered.length > 0) {
      this.#cache(registered.map(({ name, ref }: RegisteredFunction) => [`${sha} ${name}`, ref]));
      return registered;
    }
    for (const { ref } of registered) api.luaL_unref(L, LUA_REGISTRY, ref);
    return error === undefined ? 'No functions registered' : `Error registering functions: ${error}`;
  }

  /**
   * A library function receives keys and arguments as parameters. A plain script gets the globals `KEYS` and `ARGV`.
   */
  run(script: Script, keys: readonly Buffer[], args: readonly Buffer[], run: Run, out: ReplyBuffer): RunEnd {
    const { L, lua: api } = this.lua;
    const name = nameOf(script);
    api.lua_settop(L, 0);
    const error = this.compile(script);
    const compiled = this.#compiled.get(name);
    if (compiled === undefined) {
      out.error(`ERR ${error ?? 'Function not found'}`, 'latin1');
      return 'done';
    }
    const isFunction = script.functionName !== undefined;
    const thread = this.#thread === 0 ? this.#newThread() : this.#thread;
    this.#pushRef(this.#setArguments);
    if (!isFunction) this.#pushArguments(keys, args);
    api.lua_call(L, isFunction ? 0 : 2, 0);
    this.#pushRef(compiled);
    if (isFunction) this.#pushArguments(keys, args);
    api.lua_xmove(L, thread, isFunction ? 3 : 1);
    this.#host.begin(run, thread);
    return this.#resume(isFunction ? 2 : 0, script, out);
  }

  /** Resumes the paused script. */
  resume(script: Script, out: ReplyBuffer): RunEnd {
    const end = this.#host.repeatAwaited();
    if (end === 'again') this.drop();
    if (end !== undefined) return end;
    const count = this.#host.pushAwaitedReply(this.#thread);
    this.lua.lua.lua_xmove(this.lua.L, this.#thread, count);
    return this.#resume(count, script, out);
  }

  /** Abandons the paused script. */
  drop(): void {
    this.#host.begin(noRun());
    this.#thread = 0;
  }

  #resume(argumentCount: number, script: Script, out: ReplyBuffer): RunEnd {
    const { L, lua: api } = this.lua;
    const thread = this.#thread;
    const { run } = this.#host;
    const status = api.lua_resume(thread, argumentCount);
    if (status === STATUS.paused) return 'paused';
    // Move the script's first result, or its error, to the main stack.
    if (status === STATUS.regular) api.lua_settop(thread, 1);
    else this.#thread = 0;
    api.lua_xmove(thread, L, 1);
    if (status === STATUS.failed && run.stop === undefined) this.#addErrorLocation();
    const { stop, resp } = run;
    this.#host.begin(noRun());
    if (stop === 'again' || stop === 'long') return stop;
    if (stop !== undefined) out.error(stop.error, 'latin1');
    else if (status === STATUS.regular) writeValue(this.lua, out, resp);
    else
      out.error(`${this.#errorText()} script: ${script.functionName ?? script.sha}${this.#errorLocation()}`, 'latin1');
    return 'done';
  }

  #newThread(): State {
    const { L, lua: api } = this.lua;
    if (this.#threadRef !== 0) api.luaL_unref(L, LUA_REGISTRY, this.#threadRef);
    this.#thread = api.lua_newthread(L);
    this.#threadRef = api.luaL_ref(L, LUA_REGISTRY);
    return this.#thread;
  }

  /**
   * Adds the source location to the error on top of the stack. If the error value rejects new fields, that failure
   * becomes the error instead.
   */
  #addErrorLocation(): void {
    const { L, lua: api } = this.lua;
    const tryAddLocation = (): boolean => {
      this.#pushRef(this.#onError);
      api.lua_insert(L, -2);
      this.#pushRef(this.#threadRef);
      return api.lua_pcall(L, 2, 1, 0) === STATUS.regular;
    };
    if (!tryAddLocation()) tryAddLocation();
  }

  #cache(compiled: readonly (readonly [name: string, ref: number])[]): void {
    if (this.#compiled.size + compiled.length > COMPILED_MAX)
      for (const name of this.#compiled.keys()) this.#evict(name);
    for (const [name, ref] of compiled) {
      this.#evict(name);
      this.#compiled.set(name, ref);
    }
  }

  #evict(name: string): void {
    const ref = this.#compiled.get(name);
    if (ref !== undefined) this.lua.lua.luaL_unref(this.lua.L, LUA_REGISTRY, ref);
    this.#compiled.delete(name);
  }

  #errorText(): string {
    if (this.lua.lua.lua_type(this.lua.L, -1) !== TYPE.table) return `ERR ${this.lua.textAt(-1) ?? 'unknown error'}`;
    return this.#field('err') ?? 'ERR unknown error';
  }

  #errorLocation(): string {
    if (this.lua.lua.lua_type(this.lua.L, -1) !== TYPE.table) return '';
    const [source, line] = [this.#field('source'), this.#field('line')];
    return source === undefined || line === undefined ? '' : `, on ${source}:${line}.`;
  }

  /** Reads a string field of the table on top of the stack. */
  #field(name: string): string | undefined {
    this.lua.pushText(name);
    this.lua.lua.lua_rawget(this.lua.L, -2);
    return this.#popText();
  }

  #popText(): string | undefined {
    const text = this.lua.textAt(-1);
    this.lua.lua.lua_settop(this.lua.L, -2);
    return text;
  }

  #pushRef(ref: number): void {
    this.lua.lua.lua_rawgeti(this.lua.L, LUA_REGISTRY, ref);
  }

  #pushArguments(...lists: readonly (readonly Buffer[])[]): void {
    const { L, lua: api } = this.lua;
    for (const values of lists) {
      api.lua_createtable(L, values.length, 0);
      for (let at = 0; at < values.length; at++) {
        this.lua.pushBytes(values[at]);
        api.lua_rawseti(L, -2, at + 1);
      }
    }
  }
}
