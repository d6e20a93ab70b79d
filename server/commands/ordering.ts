/**
 * HOT PATH. Starts admitted commands in their connection's order (`command-order.ts`). A command that uses only its
 * keys is delayed on its own. Any other holds back the connection's later requests while it waits.
 */

import { binaryText } from '../../cluster/bytes/short-bytes.js';
import { AFTER_ALL } from '../net/connection/command-order.js';
import type { Joinable, Obstacle } from '../net/connection/delayed-commands.js';
import { DELAYED_KEYS_MAX } from '../net/connection/limits.js';
import type { Command } from '../protocol/catalog/command-table.js';
import { keyPositions } from '../protocol/catalog/described-command.js';
import { ACQUIRE } from '../protocol/catalog/order-class.js';
import { usesOnlyDeclaredKeys } from '../scripting/declared-keys.js';
import type { Call } from './command.js';
import { isPortable, isScript } from './forwarding/job-forwarding.js';
import { hasFullOrder } from './full-order.js';
import { knownScriptOf } from './scripting/eval-script.js';

/**
 * Commands without keys that wait for no others. Most use neither data nor state that a delayed command needs. `EXEC`,
 * messages and fences find their own place.
 */
const UNORDERED: ReadonlySet<string> = new Set([
  ...['multi', 'exec', 'discard', 'publish', 'spublish'],
  ...['subscribe', 'psubscribe', 'ssubscribe', 'unsubscribe', 'punsubscribe', 'sunsubscribe', 'client|tracking'],
  ...['keys', 'scan', 'clusterscan', 'randomkey', 'dbsize'],
  ...['ping', 'echo', 'time', 'select', 'client|id', 'client|getname', 'client|setname', 'client|setinfo'],
]);

export type Start = (call: Call, command: Command) => void;

export function startInOrder(call: Call, command: Command, start: Start): void {
  const { order } = call.connection.requests;
  const orderClass = command.orderClassFor(call.args);
  const rank = orderClass === undefined ? ACQUIRE : hasFullOrder(call) ? AFTER_ALL : orderClass;
  const waits =
    order.mayWait(rank, isScript(command)) && (orderClass !== undefined || !UNORDERED.has(command.fullName));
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
    call.connection.requests.order.hold(rank, () =>
      call.connection.isClosed ? call.slot.complete() : start(call, command),
    );
}

/** See `CommandOrder.delay`. The keyspace events of `start` keep their place among those of the connection. */
export function delay(
  { server, connection }: Call,
  rank: number,
  keys: readonly string[] | undefined,
  start: () => void,
  group?: Joinable,
  obstacle?: Obstacle,
): void {
  const { events } = server;
  connection.requests.order.delay(
    rank,
    keys,
    events.isOn ? events.orderOf(connection.clusterSession).postpone(start) : start,
    group,
    obstacle,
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
