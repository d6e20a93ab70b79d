/** The host functions exposed to Lua, which implement `redis.call` and related APIs. */
import { createHash } from 'node:crypto';
import { REDIS_VERSION } from '../protocol/redis-version.js';
import functions from './functions.lua.js';
import { LUA_LIBRARIES } from './lua-libraries.js';
import { LUA_REGISTRY, type LuaMachine, STATUS, type State, TYPE } from './lua-machine.js';
import { sharedNumber } from './lua-strings.js';
import { pushReply } from './lua-values.js';
import { MsgpackReader } from './msgpack-reader.js';
import { type LibraryFunction, noRun, type Run, type Stop } from './script-host.js';

/** One byte each for the major, minor and patch version. */
const REDIS_VERSION_NUMBER = REDIS_VERSION.split('.').reduce((all, part) => all * 256 + Number(part), 0);
const MINUS = 45;
const NO_ARGUMENT = 'ERR Please specify at least one argument for this redis lib call';
const WRONG_ARGUMENT = 'ERR Lua redis lib command arguments must be strings or integers';
/** A call whose argument count plus reply bytes exceeds this is slow enough to warrant an immediate time check. */
const LARGE_CALL_SIZE = 1_000;
/** Lua counts a command call as one instruction, so the time is also checked after this many calls. */
const CALLS_PER_CHECK = 4;

/** A library function with its reference in the Lua registry. */
export interface RegisteredFunction extends LibraryFunction {
  readonly ref: number;
}

export class HostFunctions {
  /** The current run. */
  run: Run = noRun();
  /** The functions registered by the library being loaded. */
  registered: RegisteredFunction[] = [];
  /**
   * The host's coroutines: one for the script and one per enclosing `pcall`. They make pausing possible, and are
   * invisible to scripts.
   */
  #threads: State[] = [];
  #calls = 0;
  /** The command in which the script has paused until its keys are available. */
  #awaited: { readonly thread: State; readonly args: Buffer[]; readonly raises: boolean; reply?: Buffer } | undefined;

  constructor(private readonly lua: LuaMachine) {}

  /** Sets the current run. Without a coroutine (`thread`) it cannot pause. */
  begin(run: Run, thread?: State): void {
    this.run = run;
    this.#awaited = undefined;
    this.#threads = thread === undefined ? [] : [thread];
  }

  /** Pushes the table of host functions that is passed to the Lua prelude. */
  push(): void {
    const { L, lua: api } = this.lua;
    const msgpack = new MsgpackReader(this.lua, () => calls.takesLong());
    const calls: Record<string, () => number> = {
      readMsgpack: () => msgpack.read(),
      call: () => this.#call(true),
      pcall: () => this.#call(false),
      checkcommand: () => this.#checkCommand(),
      isStopping: () => {
        api.lua_pushboolean(this.lua.L, this.run.stop === undefined ? 0 : 1);
        return 1;
      },
      clock: () => {
        const { user, system } = process.cpuUsage();
        this.lua.pushNumber((user + system) / 1e6);
        return 1;
      },
      log: () => this.#log(),
      look: () => {
        this.lua.triggerHook();
        return 0;
      },
      takesLong: () => {
        const stop = this.run.stop ?? this.run.host.mustStop('before long work');
        return stop === undefined || stop === 'pause' ? 0 : this.#abort(stop);
      },
      isHidden: () => {
        api.lua_pushboolean(this.lua.L, this.#isInHostCoroutine ? 1 : 0);
        return 1;
      },
      threadFor: () => this.#threadFor(),
      hasPaused: () => this.#hasPaused(),
      awaitedReply: () => this.pushAwaitedReply(api.lua_tothread(this.lua.L, 1)),
      setresp: () => this.#setResp(),
      register: () => this.#register(),
      sha1hex: () => {
        if (api.lua_gettop(this.lua.L) !== 1) return this.#raise('ERR wrong number of arguments');
        this.lua.pushText(sha1(this.lua.bytesAt(1) ?? Buffer.alloc(0)));
        return 1;
      },
    };
    api.lua_createtable(L, 0, 16);
    const set = (name: string, push: () => void): void => {
      this.lua.pushText(name);
      push();
      api.lua_rawset(L, -3);
    };
    for (const [name, run] of Object.entries(calls)) {
      set(name, () => api.lua_pushcclosure(L, this.lua.functionPointer(run), 0));
    }
    set('version', () => this.lua.pushText(REDIS_VERSION));
    set('versionNumber', () => api.lua_pushnumber(L, REDIS_VERSION_NUMBER));
    set('null', () => api.lua_pushlightuserdata(L, 0));
    set('functions', () => this.lua.pushText(functions));
    set('libraries', () => {
      api.lua_createtable(L, 0, 4);
      for (const [name, text] of Object.entries(LUA_LIBRARIES)) set(name, () => this.lua.pushBytes(Buffer.from(text)));
    });
  }

  /** `redis.call` and `redis.pcall`. */
  #call(raises: boolean): number {
    const { L, lua: api } = this.lua;
    const count = this.lua.top;
    if (count === 0) return this.#fail(NO_ARGUMENT, raises);
    const args = this.#arguments(count);
    if (args === undefined) return this.#fail(WRONG_ARGUMENT, raises);
    const reply = this.run.host.call(args, this.run.resp, this.#canPause);
    if (!(reply instanceof Uint8Array)) {
      if (this.run.host.isWaiting !== true) return this.#abort(reply);
      this.#awaited = { thread: L, args, raises };
      return api.lua_yield(L, 0);
    }
    const mayBeDue = ++this.#calls % CALLS_PER_CHECK === 0 || count + reply.length > LARGE_CALL_SIZE;
    if (mayBeDue && this.run.host.hasTimeLeft?.() !== true) this.lua.triggerHook();
    if (reply[0] !== MINUS && this.lua.discardsResult) return 0;
    pushReply(this.lua, reply);
    return raises && reply[0] === MINUS ? api.lua_error(L) : 1;
  }

  /**
   * Repeats the command in which the script has paused, if any. Returns undefined if the script can resume. Lua cannot
   * raise an error in a paused call, so a failed command needs a rerun.
   */
  repeatAwaited(): 'paused' | 'again' | undefined {
    const awaited = this.#awaited;
    if (awaited === undefined || awaited.reply !== undefined) return undefined;
    const { host, resp } = this.run;
    const reply = host.call(awaited.args, resp, true);
    if (!(reply instanceof Uint8Array)) return host.isWaiting === true ? 'paused' : 'again';
    awaited.reply = Buffer.from(reply);
    return awaited.raises && reply[0] === MINUS ? 'again' : undefined;
  }

  /** Pushes the values with which `thread` must be resumed, and returns their number. */
  pushAwaitedReply(thread: State): number {
    if (this.#awaited?.thread !== thread || this.#awaited.reply === undefined) return 0;
    pushReply(this.lua, this.#awaited.reply);
    this.#awaited = undefined;
    return 1;
  }

  get #canPause(): boolean {
    return this.lua.canYield && this.#isInHostCoroutine;
  }

  /** Reads a command's arguments from the stack. Returns undefined if any is neither a string nor a number. */
  #arguments(count: number): Buffer[] | undefined {
    const args = new Array<Buffer>(count);
    for (let at = 1; at <= count; at++) {
      const value = this.lua.stringArgument(at) ?? this.lua.numberArgument(at);
      if (value === undefined) return undefined;
      args[at - 1] = typeof value === 'number' ? sharedNumber(value) : value;
    }
    return args;
  }

  /** False while running in a coroutine that the script created itself. */
  get #isInHostCoroutine(): boolean {
    return this.#threads.includes(this.lua.L);
  }

  /**
   * Creates a coroutine for the function passed to `pcall`, so that it can pause. Returns no Lua value if pausing is
   * impossible here.
   */
  #threadFor(): number {
    const { L, lua: api } = this.lua;
    if (!this.#isInHostCoroutine || api.lua_type(L, 1) !== TYPE.function || api.lua_iscfunction(L, 1) !== 0) return 0;
    const thread = api.lua_newthread(L);
    api.lua_pushvalue(L, 1);
    api.lua_xmove(L, thread, 1);
    this.#threads.push(thread);
    return 1;
  }

  /** Called when a `pcall` coroutine yields or ends. If it paused, the enclosing coroutine pauses next. */
  #hasPaused(): number {
    const { L, lua: api } = this.lua;
    const hasPaused = api.lua_status(api.lua_tothread(L, 1)) === STATUS.paused;
    if (hasPaused) this.lua.triggerHook();
    else this.#threads.length = this.#threads.indexOf(L) + 1;
    api.lua_pushboolean(L, hasPaused ? 1 : 0);
    return 1;
  }

  #checkCommand(): number {
    const { L, lua: api } = this.lua;
    const count = api.lua_gettop(L);
    if (count === 0) return this.#raise(NO_ARGUMENT);
    const args = this.#arguments(count);
    if (args === undefined) return this.#raise(WRONG_ARGUMENT);
    const may = this.run.host.mayRun(args);
    if (may === undefined) return this.#raise('ERR Invalid command passed to redis.acl_check_cmd()');
    if (may === 'arity') return this.#raise('ERR Wrong number of args for redis.acl_check_cmd()');
    api.lua_pushboolean(L, may ? 1 : 0);
    return 1;
  }

  #log(): number {
    const { L, lua: api } = this.lua;
    const count = api.lua_gettop(L);
    if (count < 2) return this.#raise('ERR redis.log() requires two arguments or more.');
    if (api.lua_type(L, 1) !== TYPE.number) return this.#raise('ERR First argument must be a number (log level).');
    const level = api.lua_tonumber(L, 1);
    if (level < 0 || level > 3) return this.#raise('ERR Invalid log level.');
    const words: string[] = [];
    for (let at = 2; at <= count; at++) words.push(this.lua.bytesAt(at)?.toString() ?? '');
    this.run.host.log(level, words.join(' '));
    return 0;
  }

  #setResp(): number {
    const { L, lua: api } = this.lua;
    if (api.lua_gettop(L) !== 1) return this.#raise('ERR redis.setresp() requires one argument.');
    const resp = api.lua_tonumber(L, 1);
    if (resp !== 2 && resp !== 3) return this.#raise('ERR RESP version must be 2 or 3.');
    this.run.resp = resp;
    return 0;
  }

  /** Registers a library function. The Lua arguments are its name, callback, description and flags. */
  #register(): number {
    const { L, lua: api } = this.lua;
    const flags: string[] = [];
    for (let at = 4; at <= api.lua_gettop(L); at++) flags.push(this.lua.textAt(at) ?? '');
    const name = this.lua.textAt(1) ?? '';
    const description = this.lua.bytesAt(3);
    api.lua_pushvalue(L, 2);
    this.registered.push({ name, description, flags, ref: api.luaL_ref(L, LUA_REGISTRY) });
    return 0;
  }

  /** Returns an error table to Lua, or raises it if `raises` is set. */
  #fail(text: string, raises: boolean): number {
    const { L, lua: api } = this.lua;
    api.lua_createtable(L, 0, 1);
    this.lua.pushText('err');
    this.lua.pushText(text);
    api.lua_rawset(L, -3);
    return raises ? api.lua_error(L) : 1;
  }

  #raise(text: string): number {
    return this.#fail(text, true);
  }

  /** Aborts the script, even if it tries to catch the error. */
  #abort(stop: Stop): number {
    this.run.stop = stop;
    this.lua.lua.lua_pushnil(this.lua.L);
    return this.lua.lua.lua_error(this.lua.L);
  }

  /** The instruction hook. Aborts the script if it must stop, and returns whether it should pause. */
  checkInterrupt(): boolean {
    const { run } = this;
    const point = this.#canPause ? 'can pause' : 'cannot pause';
    // The coroutines around a paused command must pause too.
    const isWaiting = this.#awaited !== undefined && this.#awaited.reply === undefined;
    const stop = run.stop ?? (isWaiting ? (point === 'can pause' ? 'pause' : 'again') : run.host.mustStop(point));
    if (stop !== undefined && stop !== 'pause') this.#abort(stop);
    return stop === 'pause';
  }
}

export function sha1(text: Buffer): string {
  return createHash('sha1').update(text).digest('hex');
}
