/**
 * HOT PATH. Starts admitted commands in their connection's order (`command-order.ts`). A command that uses only its
 * keys is delayed on its own. Any other holds back the connection's later requests while it waits.
 */

import { binaryText } from '../../../cluster/bytes/short-bytes.js';
import type { Address } from '../../../cluster/ring/address.js';
import { AFTER_ALL, type FenceKind } from '../../net/connection/command-order.js';
import type { Joinable } from '../../net/connection/delayed-commands.js';
import { DELAYED_KEYS_MAX } from '../../net/connection/limits.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { keyPositions } from '../../protocol/catalog/described-command.js';
import { ACQUIRE, type OrderClass, RELEASE } from '../../protocol/catalog/order-class.js';
import { usesOnlyDeclaredKeys } from '../../scripting/declared-keys.js';
import { passesSearches } from '../../search/commands/connection-searches.js';
import { hasFullOrder } from '../barriers/full-order.js';
import type { Call } from '../command.js';
import { isPortable, isScript } from '../forwarding/job-forwarding.js';
import { knownScriptOf } from '../scripting/eval-script.js';

/**
 * Commands without keys that wait for no others. Most use neither data nor state that a delayed command needs. `EXEC`,
 * messages and fences find their own place.
 */
const UNORDERED: ReadonlySet<string> = new Set([
  ...['multi', 'exec', 'discard', 'unwatch', 'publish', 'spublish'],
  ...['subscribe', 'psubscribe', 'ssubscribe', 'unsubscribe', 'punsubscribe', 'sunsubscribe', 'client|tracking'],
  ...['keys', 'scan', 'clusterscan', 'randomkey', 'dbsize', 'ft.create', 'ft.search', 'ft.info', 'ft._list'],
  ...['ping', 'echo', 'time', 'select', 'client|id', 'client|getname', 'client|setname', 'client|setinfo'],
]);

export type Start = (call: Call, command: Command) => void;

export function startInOrder(call: Call, command: Command, start: Start): void {
  const { order } = call.connection.requests;
  if (command.fullName === 'watch' && isShortWatch(call)) {
    start(call, command);
    return;
  }
  const orderClass = command.orderClassFor(call.args);
  const rank = orderClass === undefined ? ACQUIRE : hasFullOrder(call) ? AFTER_ALL : orderClass;
  const waits =
    order.mayWait(rank) &&
    (orderClass !== undefined || !UNORDERED.has(command.fullName)) &&
    order.mayWait(rank, fenceKindOf(call, command));
  if (waits) delayCommand(call, command, rank, start);
  if (orderClass !== undefined) order.enter(call.slot, orderClass);
  if (waits) order.startReady();
  else start(call, command);
}

function fenceKindOf(call: Call, command: Command): FenceKind | undefined {
  const { args } = call;
  if (isScript(command)) return 'script';
  if (passesSearches(call, command)) return 'search';
  return command.fullName.startsWith('sort') &&
    !isPortable(command, args) &&
    keyPositions(command.row, args)?.length === 1
    ? 'listing'
    : undefined;
}

/** Such a `WATCH` changes the connection's state at once, and orders its reads with `beginInOrder`. */
export function isShortWatch({ args }: Call): boolean {
  return args.length <= DELAYED_KEYS_MAX;
}

/** For a handler that has finished with the connection's state, and uses only `addresses` from `begin` on. */
export function beginInOrder(
  call: Call,
  orderClass: OrderClass,
  addresses: () => readonly Address[],
  begin: () => void,
): void {
  const { order } = call.connection.requests;
  const rank = hasFullOrder(call) ? AFTER_ALL : orderClass;
  const waits = order.mayWait(rank);
  if (waits) {
    const all = addresses();
    const isSingle = all.length > 0 && all.every(({ db, key }) => db === call.job.db && key === all[0].key);
    if (isSingle && rank === RELEASE) delay(call, rank, [all[0].key], begin, onSingleKey(call));
    else
      delay(
        call,
        rank,
        all.map(({ key }) => key),
        begin,
      );
  }
  order.enter(call.slot, orderClass);
  if (waits) order.startReady();
  else begin();
}

function onSingleKey({ job, slot }: Call): Joinable {
  return { context: job, replies: () => [slot] };
}

function delayCommand(call: Call, command: Command, rank: number, start: Start): void {
  const keys = delayableKeys(call, command);
  if (keys !== undefined)
    delay(
      call,
      rank,
      keys.map((key) => binaryText(key)),
      () => start(call, command),
      keys.length === 1 && rank < AFTER_ALL && !usesOtherDatabase(command) ? onSingleKey(call) : undefined,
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
): void {
  const { events } = server;
  connection.requests.order.delay(
    rank,
    keys,
    events.isOn ? events.orderOf(connection.clusterSession).postpone(start) : start,
    group,
  );
}

/**
 * The keys of a command that can start after later requests were read, because it does not use the connection's state.
 */
export function delayableKeys({ server, connection, args }: Call, command: Command): Buffer[] | undefined {
  const { row } = command;
  if (command.orderClass === undefined || !isPortable(command, args)) return undefined;
  if (row.flags.includes('blocking') && row.isSimple?.(args) !== true) return undefined;
  if (connection.tracker !== undefined || (server.events.isOn && server.node.pubSub.isFull)) return undefined;
  if (isScript(command)) {
    const script = connection.subscriptions === undefined ? knownScriptOf(server, command, args) : undefined;
    if (script === undefined || connection.requests.hasScripts || !usesOnlyDeclaredKeys(script, server.commands))
      return undefined;
  }
  const positions = keyPositions(row, args);
  return positions !== undefined && positions.length <= DELAYED_KEYS_MAX ? positions.map((at) => args[at]) : undefined;
}

/** Whether the command also writes its key in a database other than the selected one. */
export function usesOtherDatabase({ fullName }: Command): boolean {
  return fullName === 'move';
}
