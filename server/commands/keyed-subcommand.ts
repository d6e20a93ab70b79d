import type { NamedFunction } from '../datatypes/key-function.js';
import { keyAt } from './arguments/key-argument.js';
import type { Handler } from './command.js';
import { fail } from './command-error.js';
import { callFunction, type FunctionCall, readOptionsFor } from './function-call.js';
import { runDirectly } from './program.js';
import { encoded } from './reply.js';

/**
 * Builds the handler of `COMMAND subcommand key …`. `called` receives the key first and then the subcommand name.
 * `check` validates the arguments before the key is read.
 */
export function keyedSubcommand(
  called: NamedFunction,
  check?: (args: readonly Buffer[]) => string | undefined,
): Handler {
  return (call) => {
    const { slot, args } = call;
    const address = keyAt(call, 2);
    const error = check?.(args);
    if (error !== undefined) fail(error, 'latin1');
    const request: FunctionCall = [called, args[1], ...args.slice(3)];
    runDirectly(call, function* (keys) {
      return encoded(yield* callFunction(keys, address, request, slot.out.resp, readOptionsFor(slot)));
    });
  };
}
