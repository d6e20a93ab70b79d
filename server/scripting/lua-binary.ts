/** The Lua interpreter's WebAssembly code, with a fix that Lua 5.1 never received. */
import original from './liblua.wasm.js';

/**
 * `luaD_precall` reserves `maxstacksize` slots for a call. A variadic function also copies its named parameters, and so
 * writes beyond the stack if it is called with few arguments (CVE-2014-5461). As in Lua 5.2.3, the fix also reserves
 * `numparams` slots. It has the same length as the code that it replaces, so no offsets change.
 */
const UNSAFE = [
  '220b 2d004b', // needed = proto.maxstacksize
  '2206 4104 74 4c 047f 2000 2000 28022c', // if (free <= needed) reallocate the stack to …
  '2201 2006 6a 2001 4101 74 2001 2006 48 1b', // … size < needed ? size + needed : 2 * size
];
const SAFE = [
  '220b 2d004b 200b 2d0049 6a', // needed = proto.maxstacksize + proto.numparams
  UNSAFE[1],
  '4101 74 2006 6a 01010101', // … 2 * size + needed
];

export function luaBinary(): Buffer {
  const [unsafe, safe] = [UNSAFE, SAFE].map((lines) => Buffer.from(lines.join('').replaceAll(' ', ''), 'hex'));
  const binary = Buffer.from(original);
  const at = binary.indexOf(unsafe);
  if (at < 0 || at !== binary.lastIndexOf(unsafe)) throw new Error('the Lua interpreter is not the expected build');
  safe.copy(binary, at);
  return binary;
}
