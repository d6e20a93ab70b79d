/**
 * The reference Lua 5.1 interpreter compiled to WebAssembly, with its C API (`lua_…`). It is sandboxed: all system
 * calls fail, and it can reach only its own memory and the host functions it is given.
 *
 * Errors propagate as in C: `lua_error` throws, and the nearest `pcall` catches. Host functions must let these
 * exceptions pass through.
 */

import { copyBytes, copyOf, writeText } from '../../cluster/bytes/short-bytes.js';
import { readU16 } from '../../cluster/bytes/words.js';
import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { sharedString } from './lua-strings.js';

/** A pointer to a `lua_State`. */
export type State = number;

export const LUA_REGISTRY = -10_000;
export const LUA_GLOBALS = -10_002;

export const TYPE = {
  nil: 0,
  boolean: 1,
  number: 3,
  string: 4,
  table: 5,
  function: 6,
} as const;

/** Status codes of a call or coroutine. Lua has more error codes than are listed here. */
export const STATUS = { regular: 0, paused: 1, failed: 2 } as const;

/** The WebAssembly exports used here. Pointers and sizes are numbers. */
interface LuaExports {
  readonly memory: WebAssembly.Memory;
  readonly __indirect_function_table: WebAssembly.Table;
  __wasm_call_ctors(): void;
  emscripten_stack_get_current(): number;
  _emscripten_stack_restore(pointer: number): void;
  setThrew(threw: number, value: number): void;
  malloc(bytes: number): number;
  free(pointer: number): void;
  luaL_newstate(): State;
  luaL_loadbuffer(L: State, text: number, bytes: number, name: number): number;
  luaL_ref(L: State, table: number): number;
  luaL_unref(L: State, table: number, ref: number): void;
  luaopen_base(L: State): number;
  luaopen_table(L: State): number;
  luaopen_string(L: State): number;
  luaopen_math(L: State): number;
  luaopen_debug(L: State): number;
  lua_pcall(L: State, args: number, results: number, handler: number): number;
  lua_call(L: State, args: number, results: number): void;
  lua_newthread(L: State): State;
  lua_tothread(L: State, index: number): State;
  lua_resume(L: State, args: number): number;
  lua_yield(L: State, results: number): number;
  lua_status(L: State): number;
  lua_xmove(from: State, to: State, count: number): void;
  lua_iscfunction(L: State, index: number): number;
  lua_error(L: State): number;
  lua_sethook(L: State, hook: number, mask: number, count: number): void;
  lua_gettop(L: State): number;
  lua_settop(L: State, index: number): void;
  lua_checkstack(L: State, slots: number): number;
  lua_pushvalue(L: State, index: number): void;
  lua_insert(L: State, index: number): void;
  lua_replace(L: State, index: number): void;
  lua_type(L: State, index: number): number;
  lua_toboolean(L: State, index: number): number;
  lua_tonumber(L: State, index: number): number;
  lua_tolstring(L: State, index: number, length: number): number;
  lua_objlen(L: State, index: number): number;
  lua_pushnil(L: State): void;
  lua_pushboolean(L: State, value: number): void;
  lua_pushnumber(L: State, value: number): void;
  lua_pushlstring(L: State, text: number, bytes: number): void;
  lua_pushlightuserdata(L: State, pointer: number): void;
  lua_pushcclosure(L: State, pointer: number, upvalues: number): void;
  lua_createtable(L: State, array: number, fields: number): void;
  lua_rawget(L: State, index: number): void;
  lua_rawset(L: State, index: number): void;
  lua_rawgeti(L: State, index: number, at: number): void;
  lua_rawseti(L: State, index: number, at: number): void;
  lua_next(L: State, index: number): number;
}

const MASK_COUNT = 8;
/** Instructions between hook calls. Kept low, because one instruction may process a megabyte string. */
const HOOK_INSTRUCTIONS = 1_000;
/** Offsets of the 16-bit fields `nCcalls` and `baseCcalls` in `lua_State`. The C API does not expose them. */
const C_CALLS_AT = 52;
const BASE_C_CALLS_AT = 54;
/**
 * Memory layout: the offsets of `base` and `top` in `lua_State`, the size of a stack value and the offset of its type
 * tag, and the offsets of a string's hash, length and data.
 */
const BASE_AT = 12;
const TOP_AT = 8;

const VALUE_BYTES = 16;
const TYPE_AT = 8;
const HASH_AT = 8;
const LENGTH_AT = 12;
const TEXT_AT = 16;
/** Offsets of the current call frame in `lua_State`, and of the expected result count in that frame. */
const CALL_AT = 20;
const RESULTS_AT = 16;
/** Offsets in a table of the log2 size of its hash part, and of the pointer to that part. */
const NODES_LOG_AT = 7;
const NODES_AT = 16;

const BYTECODE_SIGNATURE = 27;
const PAGE_BYTES = 65_536;
const SCRATCH_BYTES = 4096;
/** Returned by every system call: function not implemented. */
const ENOSYS_RESULT = -52;

/**
 * Converts a JavaScript function into a WebAssembly function that can be put in Lua's function table, using a minimal
 * module that imports and re-exports it.
 */
function toWasmFunction(types: readonly number[], run: (...args: number[]) => number | undefined): unknown {
  const bytes = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0, 1, types.length + 1, 1, ...types];
  bytes.push(2, 7, 1, 1, 0x65, 1, 0x66, 0, 0, 7, 5, 1, 1, 0x66, 0, 0);
  const module = new WebAssembly.Module(Uint8Array.from(bytes));
  return new WebAssembly.Instance(module, { e: { f: run } }).exports.f;
}

/** WebAssembly type encodings of `(i32) -> i32` and `(i32, i32) -> ()`. */
const FUNCTION = [0x60, 1, 0x7f, 1, 0x7f];
const HOOK = [0x60, 2, 0x7f, 0x7f, 0];

export class LuaMachine {
  readonly lua: LuaExports;
  /** The current state. During a host function, this is the calling coroutine's state. */
  L: State;
  /** Lua's linear memory. The buffer is replaced whenever the memory grows. */
  bytes: Buffer;
  #view: DataView;
  #hook = 0;
  /** Cache of the functions called by `#invoke`, by table index. */
  readonly #invoked = new Map<number, (...args: number[]) => unknown>();
  /** Scratch memory for passing short strings to and from Lua. */
  readonly #scratch: number;
  /** Scratch memory for the latest long string, freed when the next one is passed. */
  #largeScratch = 0;

  /** Beyond `memoryBytesMax`, Lua raises an out-of-memory error. */
  constructor(module: WebAssembly.Module, memoryBytesMax: number) {
    const refuse = (): number => ENOSYS_RESULT;
    const imports: Record<string, WebAssembly.ModuleImports> = {};
    for (const { module: group, name } of WebAssembly.Module.imports(module)) {
      imports[group] ??= {};
      imports[group][name] = refuse;
    }
    const { env = {} } = imports;
    env.invoke_vii = (index: number, a: number, b: number) => this.#invoke(index, a, b);
    env._emscripten_throw_longjmp = () => {
      throw Number.POSITIVE_INFINITY;
    };
    env.emscripten_resize_heap = (wanted: number) => (this.#grow(wanted >>> 0, memoryBytesMax) ? 1 : 0);
    env.emscripten_date_now = () => 0;
    env.exit = () => {
      throw new Error('the Lua interpreter called exit()');
    };
    const instance = new WebAssembly.Instance(module, imports);
    // V8 stores exports in a slow dictionary. As prototype properties, the compiler can treat them as constants.
    this.lua = Object.create({ ...instance.exports }) as LuaExports;
    this.bytes = Buffer.from(this.lua.memory.buffer);
    this.#view = new DataView(this.bytes.buffer);
    this.lua.__wasm_call_ctors();
    this.#scratch = this.lua.malloc(SCRATCH_BYTES);
    this.L = this.lua.luaL_newstate();
  }

  /** Whether the current coroutine has no C function or metamethod on its call stack. */
  get canYield(): boolean {
    return readU16(this.bytes, this.L + C_CALLS_AT) <= readU16(this.bytes, this.L + BASE_C_CALLS_AT);
  }

  /** Whether the running host function was called as a statement. */
  get discardsResult(): boolean {
    return this.#word(this.#word(this.L + CALL_AT) + RESULTS_AT) === 0;
  }

  /**
   * Equivalent to `lua_gettop`. This and the next two members read Lua's memory directly to avoid a WebAssembly call.
   */
  get top(): number {
    return (this.#word(this.L + TOP_AT) - this.#word(this.L + BASE_AT)) / VALUE_BYTES;
  }

  /** False if the table at the top of the stack has only an array part. */
  get mayHaveFields(): boolean {
    const table = this.#word(this.#word(this.L + TOP_AT) - VALUE_BYTES);
    return this.bytes[table + NODES_LOG_AT] > 0 || this.#word(this.#word(table + NODES_AT) + TYPE_AT) !== TYPE.nil;
  }

  pushNumber(value: number): void {
    const top = this.#word(this.L + TOP_AT);
    this.#view.setFloat64(top, value, true);
    this.#view.setInt32(top + TYPE_AT, TYPE.number, true);
    this.#view.setInt32(this.L + TOP_AT, top + VALUE_BYTES, true);
  }

  #word(at: number): number {
    return this.#view.getInt32(at, true);
  }

  /** Registers a host function, and returns its pointer for `lua_pushcclosure`. */
  functionPointer(run: () => number): number {
    return this.#addToTable(toWasmFunction(FUNCTION, (L = this.L) => this.#withState(L, run)));
  }

  /**
   * Calls `hook` periodically between instructions. If it returns true, which requires `canYield`, the coroutine yields
   * with no values.
   */
  setHook(hook: () => boolean): void {
    const { lua } = this;
    this.#hook = this.#addToTable(
      toWasmFunction(HOOK, (L = this.L) => {
        lua.lua_sethook(L, this.#hook, MASK_COUNT, HOOK_INSTRUCTIONS);
        if (this.#withState(L, hook)) lua.lua_yield(L, 0);
        return undefined;
      }),
    );
    lua.lua_sethook(this.L, this.#hook, MASK_COUNT, HOOK_INSTRUCTIONS);
  }

  /** Makes the hook fire before the next instruction. */
  triggerHook(): void {
    if (this.#hook !== 0) this.lua.lua_sethook(this.L, this.#hook, MASK_COUNT, 1);
  }

  /** Compiles source code and pushes the function. On failure, pushes the error and returns false. */
  load(text: Buffer, name: string): boolean {
    const { lua, L } = this;
    // Bytecode can address any memory. Like Redis, treat its signature as a syntax error.
    const isBytecode = text[0] === BYTECODE_SIGNATURE;
    const source = isBytecode ? 0 : lua.malloc(text.length + name.length + 1);
    if (source === 0) {
      this.pushText(isBytecode ? `${name.slice(1)}:1: unexpected symbol near 'char(27)'` : 'not enough memory');
      return false;
    }
    this.bytes.set(text, source);
    this.bytes.write(`${name}\0`, source + text.length, 'latin1');
    const status = lua.luaL_loadbuffer(L, source, text.length, source + text.length);
    lua.free(source);
    return status === 0;
  }

  pushBytes(value: Uint8Array, start = 0, end = value.length): void {
    const at = this.#scratchFor(end - start);
    copyBytes(value, start, end, this.bytes, at);
    this.lua.lua_pushlstring(this.L, at, end - start);
  }

  pushText(text: string): void {
    const at = this.#scratchFor(text.length);
    writeText(text, this.bytes, at);
    this.lua.lua_pushlstring(this.L, at, text.length);
  }

  /** A copy of the string or number at `index`. Undefined if it is neither. */
  bytesAt(index: number): Buffer | undefined {
    const start = this.lua.lua_tolstring(this.L, index, this.#scratch);
    return start === 0 ? undefined : copyOf(this.bytes, start, start + this.#word(this.#scratch));
  }

  /** Writes the string at the top of the stack as a reply. */
  writeString(out: ReplyBuffer): void {
    const text = this.#word(this.#word(this.L + TOP_AT) - VALUE_BYTES);
    out.bulkSlice(this.bytes, text + TEXT_AT, text + TEXT_AT + this.#word(text + LENGTH_AT));
  }

  /**
   * Returns the argument at the 1-based `index` if it is a string, without calling into Lua. The result must not be
   * modified.
   */
  stringArgument(index: number): Buffer | undefined {
    const { bytes } = this;
    const value = this.#word(this.L + BASE_AT) + (index - 1) * VALUE_BYTES;
    if (bytes[value + TYPE_AT] !== TYPE.string) return undefined;
    const text = this.#word(value);
    return sharedString(bytes, this.#view, text + TEXT_AT, this.#word(text + LENGTH_AT), this.#word(text + HASH_AT));
  }

  /** Like `stringArgument`, for a number. */
  numberArgument(index: number): number | undefined {
    const value = this.#word(this.L + BASE_AT) + (index - 1) * VALUE_BYTES;
    return this.bytes[value + TYPE_AT] === TYPE.number ? this.#view.getFloat64(value, true) : undefined;
  }

  textAt(index: number): string | undefined {
    return this.bytesAt(index)?.toString('latin1');
  }

  /** Raises a Lua error with this message. */
  fail(text: string): never {
    this.pushText(text);
    this.lua.lua_error(this.L);
    throw new Error('lua_error returned unexpectedly');
  }

  /** Calls `run` with `L` as the current state, and restores the previous one even if a Lua error is thrown. */
  #withState<T>(L: State, run: () => T): T {
    const before = this.L;
    this.L = L;
    try {
      return run();
    } finally {
      this.L = before;
    }
  }

  #scratchFor(count: number): number {
    if (count <= SCRATCH_BYTES) return this.#scratch;
    if (this.#largeScratch !== 0) this.lua.free(this.#largeScratch);
    this.#largeScratch = this.lua.malloc(count);
    if (this.#largeScratch === 0) throw new RangeError('not enough Lua memory for a value');
    return this.#largeScratch;
  }

  #addToTable(run: unknown): number {
    const table = this.lua.__indirect_function_table;
    const index = table.grow(1);
    table.set(index, run);
    return index;
  }

  /** Emscripten's setjmp trampoline, used for protected calls. A thrown number is a longjmp back to here. */
  #invoke(index: number, a: number, b: number): undefined {
    const { lua } = this;
    const stack = lua.emscripten_stack_get_current();
    const run = this.#invoked.get(index) ?? lua.__indirect_function_table.get(index);
    this.#invoked.set(index, run);
    try {
      run(a, b);
    } catch (error) {
      lua._emscripten_stack_restore(stack);
      if (typeof error !== 'number') throw error;
      lua.setThrew(1, 0);
    }
  }

  #grow(wanted: number, bytesMax: number): boolean {
    const { memory } = this.lua;
    const missing = wanted - memory.buffer.byteLength;
    if (wanted > bytesMax) return false;
    try {
      memory.grow(Math.ceil(missing / PAGE_BYTES));
      this.bytes = Buffer.from(memory.buffer);
      this.#view = new DataView(memory.buffer);
      return true;
    } catch {
      return false;
    }
  }
}
