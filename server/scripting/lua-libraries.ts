import argumentsOfC from './lua/arguments.lua.js';
import bit from './lua/bit.lua.js';
import cjson from './lua/cjson.lua.js';
import cmsgpack from './lua/cmsgpack.lua.js';
import math from './lua/math.lua.js';
import numbers from './lua/numbers.lua.js';
import struct from './lua/struct.lua.js';

/**
 * The libraries that Redis adds to those of Lua 5.1, and the one that it changes. Each is a chunk that returns the library's table, and a text
 * of its own: what several need stands in front. Each chunk gets the value of `cjson.null`, a light userdata of 0 as in Redis, and
 * `MsgpackReader.read`.
 */
export const LUA_LIBRARIES = {
  bit: argumentsOfC + bit,
  cjson: argumentsOfC + cjson,
  cmsgpack: argumentsOfC + numbers + cmsgpack,
  math: argumentsOfC + math,
  struct: argumentsOfC + numbers + struct,
};
