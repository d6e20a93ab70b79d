import { REDIS_VERSION } from '../../protocol/redis-version.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import type { Call, CommandRow } from '../command.js';
import { fail, NOT_AN_INTEGER } from '../command-error.js';
import { respond, verbatim } from '../reply.js';

/** Number of size arguments (columns, rows, squares) that each version's picture takes. Extra arguments are ignored. */
const ARG_COUNT_BY_VERSION: ReadonlyMap<bigint, number> = new Map([
  [5n, 3],
  [6n, 2],
]);

/** Redis 7.0 draws art only for `VERSION 5` and `VERSION 6`. This validates their arguments but draws nothing. */
function lolwut({ args, slot }: Call) {
  if (keyword(args[1]) === 'VERSION' && args[2] !== undefined) {
    const version = parseInt64(args[2]);
    const numbers = args.slice(3, 3 + (ARG_COUNT_BY_VERSION.get(version ?? 0n) ?? 0));
    if (version === undefined || numbers.some((number) => parseInt64(number) === undefined)) fail(NOT_AN_INTEGER);
  }
  respond(slot, verbatim(`Redis ver. ${REDIS_VERSION}\n`));
}

export const lolwutCommands: readonly CommandRow[] = [
  { name: 'lolwut', summary: 'Returns the Redis version that this server is compatible with', run: lolwut },
];
