/** Adds the state that no case touches. */
import type { StateKind } from './cases.js';
import type { Meter } from './meter.js';
import type { Words } from './raw-client.js';

/** Adds the items with these numbers. */
type Growth = (meter: Meter, numbers: readonly number[]) => unknown;

function byCommands(commands: (at: number) => readonly Words[]): Growth {
  return (meter, numbers) => meter.run(numbers.flatMap(commands));
}

/** Opens a connection for each item at the two nodes that do most of a case's work. */
function byClients(commands: (at: number) => readonly Words[]): Growth {
  return (meter, numbers) => {
    for (const machine of [meter.origin, meter.leader])
      for (const at of numbers) meter.connect(machine).send(commands(at));
  };
}

/** In the order in which they are added. Half of the keys share the slot of a case's first key. */
export const UNTOUCHED_STATE: Readonly<Record<Exclude<StateKind, 'elements'>, Growth>> = {
  users: byCommands((at) => [['ACL', 'SETUSER', `user${at}`, 'on', 'nopass', `~user${at}:*`, '+get']]),
  connections: byClients((at) => [
    ['HELLO', '3'],
    ['CLIENT', 'TRACKING', 'ON', ...(at % 2 === 0 ? ['BCAST', 'PREFIX', 'tracked:'] : [])],
    ['GET', `{0}tracked${at}`],
    ['WATCH', `{0}watched${at}`],
  ]),
  channels: byClients((at) => [
    ['SUBSCRIBE', `channel${at}`],
    ['SSUBSCRIBE', `channel${at}`],
  ]),
  patterns: byClients((at) => [['PSUBSCRIBE', `pattern${at}:*`]]),
  'blocked clients': byClients((at) => [
    at % 2 === 0 ? ['BLPOP', `{0}awaited${at}`, '0'] : ['XREAD', 'BLOCK', '0', 'STREAMS', `{0}awaited${at}`, '$'],
  ]),
  libraries: byCommands((at) => [
    ['FUNCTION', 'LOAD', `#!lua name=library${at}\nredis.register_function('function${at}', function() end)`],
  ]),
  scripts: byCommands((at) => [['SCRIPT', 'LOAD', `return ${at}`]]),
  keys: byCommands((at) =>
    [`{0}key${at}`, `key${at}`].flatMap((key) => [
      ['SET', `${key}:a`, 'v'],
      ['SET', `${key}:b`, 'v', 'EX', '9000'],
      ['HSET', `${key}:c`, 'f', 'v'],
    ]),
  ),
};
