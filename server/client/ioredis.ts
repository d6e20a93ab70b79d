/** `cartwheel/ioredis`. `scripts/setup/helper-modules.mjs` repeats these exports for ES modules and declarations. */
import { createRequire } from 'node:module';
import type { Redis as PlainRedis } from 'ioredis';
import { routingClient } from './ioredis/routing-client.js';

export { bufferSiblings, type Siblings, siblings } from './ioredis/siblings.js';

/** ioredis's plain client, which sends each command to its key's leader. See `server/docs/clients.md`. */
export const Redis = loadClient();

/** The siblings helper needs no ioredis, so its absence is an error only when a client is created. */
function loadClient(): typeof PlainRedis {
  try {
    // An application's bundler recognizes only the literal `require`.
    return routingClient(
      typeof require === 'function' ? require('ioredis') : createRequire(import.meta.url)('ioredis'),
    );
  } catch (cause) {
    return class {
      constructor() {
        throw new Error('the client of cartwheel/ioredis needs the package ioredis, version 5 or 6', { cause });
      }
    } as unknown as typeof PlainRedis;
  }
}
