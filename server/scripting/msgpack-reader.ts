/**
 * HOT PATH. Decodes MessagePack for `cmsgpack`, from a Lua string straight onto Lua's stack. Job queues pass their
 * options this way.
 */
import type { LuaMachine } from './lua-machine.js';

/** The stack limit and error texts of the C library `cmsgpack`. */
const STACK_MAX = 8000;
const MISSING = 'Missing bytes in input.';
const BAD_FORMAT = 'Bad data format in input.';
const TOO_MANY = 'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)';
const TOO_DEEP = 'stack overflow (in function mp_decode_to_lua_array)';
/** Decoding cannot pause, so at this many values the script is treated as long-running. */
const VALUES_MAX = 100_000;

/** How many bytes of a number or a length follow each code from 0xc0 on; 0 for constants and unsupported types. */
const OPERAND_BYTES = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 8, 1, 2, 4, 8, 1, 2, 4, 8, 0, 0, 0, 0, 0, 1, 2, 4, 2, 4, 2, 4];

/**
 * A table that is being filled. A map has two items per entry. `used` counts what the C library would have on its stack
 * below it.
 */
interface OpenTable {
  readonly isMap: boolean;
  readonly items: number;
  readonly used: number;
  readonly outer: OpenTable | undefined;
  filled: number;
}

export class MsgpackReader {
  #at = 0;
  #end = 0;
  #open: OpenTable | undefined;

  constructor(
    private readonly machine: LuaMachine,
    private readonly onLongWork: () => void,
  ) {}

  /** The Lua function `read(text, position, stackUsed)`. It returns a value and the next position, or only an error. */
  read(): number {
    const { machine } = this;
    const { lua, L } = machine;
    const start = lua.lua_tolstring(L, 1, 0);
    this.#at = start + lua.lua_tonumber(L, 2) - 1;
    this.#end = start + lua.lua_objlen(L, 1);
    const used = lua.lua_tonumber(L, 3);

    lua.lua_settop(L, 1);
    const error = this.#pushValue(used);
    if (error === undefined) machine.pushNumber(this.#at - start + 1);
    else machine.pushText(error);
    return error === undefined ? 2 : 1;
  }

  /**
   * Pushes the next value, or returns an error. It does not recurse, because tables may nest deeper than V8's stack
   * allows.
   */
  #pushValue(used: number): string | undefined {
    const { lua, L } = this.machine;
    this.#open = undefined as OpenTable | undefined;
    for (let count = 1; ; count++) {
      if (count === VALUES_MAX) this.onLongWork();
      let open: OpenTable | undefined = this.#open;
      const error = this.#push(open === undefined ? used : open.used + (open.isMap && open.filled % 2 === 0 ? 1 : 2));
      if (error !== undefined) return error;
      if (open !== this.#open) continue;
      for (; open !== undefined; open = open.outer) {
        open.filled++;
        if (!open.isMap) lua.lua_rawseti(L, -2, open.filled);
        else if (open.filled % 2 === 0) lua.lua_rawset(L, -3);
        if (open.filled < open.items) break;
      }
      if (open === undefined) return undefined;
      this.#open = open;
    }
  }

  /** Pushes a scalar or an empty table, or returns an error. */
  #push(used: number): string | undefined {
    const { machine } = this;
    if (this.#at >= this.#end) return MISSING;
    if (used >= STACK_MAX) return TOO_MANY;

    const code = machine.bytes[this.#at++];
    if (code < 0x80 || code >= 0xe0) return void machine.pushNumber((code << 24) >> 24);
    if (code < 0xa0) return this.#pushTable(code & 15, code < 0x90, used);
    if (code < 0xc0) return this.#pushString(code & 31);
    if (code === 0xc0) return void machine.lua.lua_pushnil(machine.L);
    if (code === 0xc2 || code === 0xc3) return void machine.lua.lua_pushboolean(machine.L, code & 1);
    const size = OPERAND_BYTES[code - 0xc0];
    if (size === 0) return BAD_FORMAT;
    this.#at += size;
    if (this.#at > this.#end) return MISSING;
    const number = numberAt(machine.bytes, this.#at - size, size, code);
    if (code < 0xd9) return void machine.pushNumber(number);
    return code < 0xdc ? this.#pushString(number) : this.#pushTable(number, code >= 0xde, used);
  }

  #pushString(length: number): string | undefined {
    if (this.#at + length > this.#end) return MISSING;
    this.machine.lua.lua_pushlstring(this.machine.L, this.#at, length);
    this.#at += length;
    return undefined;
  }

  #pushTable(length: number, isMap: boolean, used: number): string | undefined {
    const { lua, L } = this.machine;
    if (!isMap && used + 2 > STACK_MAX) return TOO_DEEP;
    if (lua.lua_checkstack(L, 2) === 0) return TOO_MANY;
    // Presizing would change the length of an array with nils, and the order of a map.
    lua.lua_createtable(L, 0, 0);
    if (length > 0) this.#open = { isMap, items: isMap ? 2 * length : length, used, outer: this.#open, filled: 0 };
    return undefined;
  }
}

function numberAt(bytes: Buffer, at: number, size: number, code: number): number {
  if (code <= 0xcb) return size === 4 ? bytes.readFloatBE(at) : bytes.readDoubleBE(at);
  // The C library reads unsigned 64-bit integers as signed too.
  if (size === 8) return Number(bytes.readBigInt64BE(at));
  return code >= 0xd0 && code <= 0xd2 ? bytes.readIntBE(at, size) : bytes.readUIntBE(at, size);
}
