import argumentsOfC from './lua/arguments.lua.js';
import bit from './lua/bit.lua.js';
import cjson from './lua/cjson.lua.js';
import cmsgpack from './lua/cmsgpack.lua.js';
import math from './lua/math.lua.js';
import numbers from './lua/numbers.lua.js';
import struct from './lua/struct.lua.js';

/**
 * The libraries that Redis adds to Lua 5.1, and its modified `math`. Each is a self-contained chunk, with shared
 * helpers prepended, that returns the library's table. Each chunk receives `cjson.null` (a NULL light userdata, as in
 * Redis), `MsgpackReader.read` and the metatable of decoded JSON arrays.
 */
export const LUA_LIBRARIES = {
  bit: argumentsOfC + bit,
  cjson: argumentsOfC + cjson,
  cmsgpack: argumentsOfC + numbers + cmsgpack,
  math: argumentsOfC + math,
  struct: argumentsOfC + numbers + struct,
};
