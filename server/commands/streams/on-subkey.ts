import type { NamedFunction } from '../../datatypes/key-function.js';
import { keyAt } from '../arguments/key-argument.js';
import type { Handler } from '../command.js';
import { fail } from '../command-error.js';
import { callFunction, type FunctionCall, readingFor } from '../function-call.js';
import { runDirectly } from '../program.js';
import { encoded } from '../reply.js';

/**
 * For subcommands whose first argument is the key. The container's function gets it first, and then the name of the subcommand. `check`
 * gives the error for arguments that are wrong whatever the key holds.
 */
export function onSubkey(called: NamedFunction, check?: (args: readonly Buffer[]) => string | undefined): Handler {
  return (call) => {
    const { slot, args } = call;
    const address = keyAt(call, 2);
    const error = check?.(args);
    if (error !== undefined) fail(error, 'latin1');
    const request: FunctionCall = [called, args[1], ...args.slice(3)];
    runDirectly(call, function* (keys) {
      return encoded(yield* callFunction(keys, address, request, slot.out.resp, readingFor(slot)));
    });
  };
}
