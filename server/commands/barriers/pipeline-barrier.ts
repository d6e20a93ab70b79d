import { ACQUIRE, RELEASE } from '../../protocol/catalog/order-class.js';
import { type Call, catching, type Handler } from '../command.js';
import { retainCall } from '../retain-call.js';
import { hasFullOrder } from './full-order.js';

/** Makes a handler wait for the client's earlier commands, unless it may overtake them. Later requests wait for it. */
export function withBarrier(run: Handler, mayOvertake?: (call: Call) => boolean): Handler {
  return (call) => {
    const kept = retainCall(call);
    const { connection, job, slot } = kept;
    const { replies, requests } = connection;
    const overtakes = !job.isNested && !replies.isFirst(slot) && mayOvertake?.(call) === true;
    if (overtakes) replies.holdPushes(slot);
    requests.runExclusive(slot, () => catching(run)(kept), overtakes);
  };
}

/**
 * Whether the commands in flight no longer read the connection's settings. Transactions and scripts do so for each of
 * their commands.
 */
export function areSettingsUnused({ connection }: Call): boolean {
  const { order } = connection.requests;
  return !order.mayWait(ACQUIRE) && order.hasReplied(RELEASE);
}

/** For a command that changes the connection's user, protocol or mode. Those also affect the messages that it gets. */
export function changingSettings(run: Handler): Handler {
  return withBarrier(run, (call) => {
    const { subscriptions, tracker } = call.connection;
    return areSettingsUnused(call) && subscriptions === undefined && tracker === undefined && !hasFullOrder(call);
  });
}
