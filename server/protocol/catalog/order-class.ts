/**
 * HOT PATH. Release consistency for the commands of one connection (Gharachorloo et al., 1990): a command waits for
 * the earlier ones of lower classes. No class waits for itself, so a pipeline of one kind stays parallel.
 */

import type { DescribedCommand } from './described-command.js';

export const ACQUIRE = 0;
export const ORDINARY = 1;
export const RELEASE = 2;
export type OrderClass = typeof ACQUIRE | typeof ORDINARY | typeof RELEASE;

const ACQUIRING: readonly string[] = ['setnx', 'msetnx', 'hsetnx', 'watch'];
const DELETING: readonly string[] = ['del', 'unlink', 'delex', 'delifeq', 'getdel'];
const RELEASING: readonly string[] = [...DELETING, 'lpush', 'rpush', 'lpushx', 'rpushx', 'xadd'];
const FIRST_SET_OPTION = 3;
const TO_LOWER = 0x2020;
const NX = Buffer.from('nx').readUInt16BE();

/** Undefined for a command without keys. `SET` depends on its options: see `hasNxOption`. */
export function orderClassOf({ name, group, keys }: DescribedCommand): OrderClass | undefined {
  if (keys === undefined || keys.flags[0] === 'not_key') return undefined;
  return group === 'scripting' ? RELEASE : classOfKeyCommand(name);
}

/** For a command that has keys and is not a script. */
export function classOfKeyCommand(name: string): OrderClass {
  if (ACQUIRING.includes(name)) return ACQUIRE;
  return RELEASING.includes(name) ? RELEASE : ORDINARY;
}

/** `args` are those of `SET`. */
export function hasNxOption(args: readonly Buffer[]): boolean {
  for (let at = FIRST_SET_OPTION; at < args.length; at++)
    if (args[at].length === 2 && (args[at].readUInt16BE() | TO_LOWER) === NX) return true;
  return false;
}
