/** The build turns each Lua file into a module that exports its source. */
declare module '*.lua.js' {
  const source: string;
  export default source;
}

/** The interpreter of the package `wasmoon-lua5.1`. */
declare module '*/liblua.wasm.js' {
  const bytes: Uint8Array;
  export default bytes;
}
