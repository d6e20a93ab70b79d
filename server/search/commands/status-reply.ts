import { binary, type Reply } from '../../commands/reply.js';

/** RediSearch sends names as simple strings. A binary string with a line break needs a bulk string. */
export function status(text: string): Reply {
  return /[\r\n]/.test(text) ? binary(text) : (out) => out.simple(text, 'latin1');
}
