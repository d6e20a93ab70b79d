import { hasSameBytes, partOf } from '../../cluster/bytes/short-bytes.js';
import { SET_KEYS_MIN } from '../../cluster/services/blocking/limits.js';
import type { ClientConnection } from '../net/connection/connection.js';
import type { Call } from './command.js';

/**
 * Each connection's last copied arguments. Queue workers repeat the same command, and copying hundreds of keys each
 * time would burden the garbage collector.
 */
const lastArguments = new WeakMap<ClientConnection, Buffer[]>();

/**
 * Returns a version of the call that is safe to keep while the command waits. The arguments are copied, because they
 * share memory with other clients' requests.
 */
export function retainCall({ server, connection, caller, job, slot, args }: Call): Call {
  const last = lastArguments.get(connection);
  const isRepeated = last?.length === args.length && last.every((arg, at) => hasSameBytes(arg, args[at]));
  const copies = isRepeated ? last : copiesOf(args);
  if (args.length > SET_KEYS_MIN) lastArguments.set(connection, copies);
  slot.args = copies;
  return { server, connection, caller, job, args: copies, slot };
}

function copiesOf(args: readonly Buffer[]): Buffer[] {
  const memory = Buffer.allocUnsafeSlow(args.reduce((sum, { length }) => sum + length, 0));
  let end = 0;
  return args.map((arg) => {
    memory.set(arg, end);
    end += arg.length;
    return partOf(memory, end - arg.length, end);
  });
}
