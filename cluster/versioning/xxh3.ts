import { createXXHash3 } from 'hash-wasm';

/** Input passes through a fixed buffer, so the WebAssembly memory never grows. Growth would slow all buffers in V8. */
const hasher = await createXXHash3();

/** Returns the unseeded 64-bit XXH3 hash as 16 hex digits, as `DIGEST` does. */
export function xxh3(value: Buffer): string {
  return hasher.init().update(value).digest('hex');
}
