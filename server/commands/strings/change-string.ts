import { WRONG_TYPE } from '../../../cluster/updates/held.js';
import type { Operate } from '../../../cluster/updates/operation.js';
import { type Call, refuse } from '../command.js';
import { failureText } from '../errors.js';

/**
 * Computes a new value for the key `call.args[1]`, at the node that coordinates it. `answer` writes the reply from the
 * operation's result. If the present value does not allow the operation, `behindRefusal` is appended to the error.
 */
export function changeString(
  call: Call,
  operation: Operate,
  answer: (answer: Buffer | undefined) => void,
  behindRefusal = '',
): void {
  const { server, slot, connection, args } = call;
  const address = connection.addressOf(args[1]);
  connection.session.modify(address, operation, undefined, (_state, failure, _applied, answered) => {
    if (failure !== undefined) {
      const isOfValue = failure.code === 'NotApplicable' && failure.reason !== WRONG_TYPE;
      refuse(server, slot, failureText(failure) + (isOfValue ? behindRefusal : ''));
      return;
    }
    answer(answered);
    slot.complete();
  });
}

/** As `changeString`, for an operation whose result is an integer. */
export function changeStringToInteger(call: Call, operation: Operate, behindRefusal = ''): void {
  const { slot } = call;
  changeString(call, operation, (answer) => slot.out.integer(Number(answer?.toString('latin1'))), behindRefusal);
}
