/**
 * HOT PATH. Starts admitted commands in their connection's order (`command-order.ts`). A command that uses only its
 * keys is delayed on its own. Any other holds back the connection's later requests while it waits.
 */

import { binaryText } from '../../cluster/bytes/short-bytes.js';
import { AFTER_ALL } from '../net/connection/command-order.js';
import { DELAYED_KEYS_MAX } from '../net/connection/limits.js';
import type { Command } from '../protocol/catalog/command-table.js';
import { keyPositions } from '../protocol/catalog/described-command.js';
import { ACQUIRE } from '../protocol/catalog/order-class.js';
import { usesOnlyDeclaredKeys } from '../scripting/declared-keys.js';
import type { Call } from './command.js';
import { isPortable, isScript } from './forwarding/job-forwarding.js';
import { knownScriptOf } from './scripting/eval-script.js';

/** Commands without keys that need not wait for delayed ones. `EXEC` finds its own place. */
const UNORDERED: readonly string[] = ['multi', 'exec', 'ping'];

export type Start = (call: Call, command: Command) => void;

export function hasFullOrder({ server, connection }: Call): boolean {
  return (connection.requests.order.mode ?? server.config.commandOrder) === 'full';
}

/** `DUMP` reads one key, and can serialize a large collection only without a lock. */
export function locksInFullOrder({ fullName }: Command): boolean {
  return fullName !== 'dump';
}

export function startInOrder(call: Call, command: Command, start: Start): void {
  const { order } = call.connection.requests;
  const orderClass = command.orderClassFor(call.args);
  const rank = orderClass === undefined ? ACQUIRE : hasFullOrder(call) ? AFTER_ALL : orderClass;
  const waits = order.mayWait(rank) && (orderClass !== undefined || !UNORDERED.includes(command.fullName));
  if (waits) delayCommand(call, command, rank, start);
  if (orderClass !== undefined) order.enter(call.slot, orderClass);
  if (waits) order.startReady();
  else start(call, command);
}

function delayCommand(call: Call, command: Command, rank: number, start: Start): void {
  const keys = delayableKeys(call, command);
  if (keys !== undefined)
    delay(
      call,
      rank,
      keys.map((key) => binaryText(key)),
      () => start(call, command),
    );
  else
    call.connection.requests.suspendInOrder(rank, () =>
      call.connection.isClosed ? call.slot.complete() : start(call, command),
    );
}

/** See `CommandOrder.delay`. The keyspace events of `start` keep their place among those of the connection. */
export function delay(
  { server, connection }: Call,
  rank: number,
  keys: readonly string[] | undefined,
  start: () => void,
): void {
  const { events } = server;
  connection.requests.order.delay(
    rank,
    keys,
    events.isOn ? events.orderOf(connection.clusterSession).postpone(start) : start,
  );
}

/**
 * The keys of a command that can start after later requests were read, because it does not use the connection's state.
 */
export function delayableKeys({ server, connection, args }: Call, command: Command): Buffer[] | undefined {
  const { row } = command;
  if (command.orderClass === undefined || !isPortable(command) || row.flags.includes('blocking')) return undefined;
  if (connection.tracker !== undefined || (server.events.isOn && server.node.pubSub.isFull)) return undefined;
  if (isScript(command)) {
    const script = connection.subscriptions === undefined ? knownScriptOf(server, command, args) : undefined;
    if (script === undefined || connection.requests.hasScripts || !usesOnlyDeclaredKeys(script, server.commands))
      return undefined;
  }
  const positions = keyPositions(row, args);
  return positions !== undefined && positions.length <= DELAYED_KEYS_MAX ? positions.map((at) => args[at]) : undefined;
}
