/** Finds the indexes of request arguments that must be redacted, such as passwords. */
import { optionRow } from '../../config/config.js';
import { canonicalName } from '../../config/option-aliases.js';
import { redisOption } from '../../config/redis-options.js';
import { keyword } from './words.js';

/** Marks every argument from index `first` as secret. */
export function allFrom(first: number): (args: readonly Buffer[]) => number[] {
  return (args) => args.map((_, at) => at).slice(first);
}

/** Returns the indexes of the username and password after each `AUTH` in `HELLO`. */
export function afterAuth(args: readonly Buffer[]): number[] {
  return args.flatMap((argument, at) => (at >= 2 && keyword(argument) === 'AUTH' ? [at + 1, at + 2] : []));
}

/** Returns the indexes of the values of secret options in `CONFIG SET`. */
export function secretValues(args: readonly Buffer[]): number[] {
  return args.flatMap((name, at) => (at >= 2 && at % 2 === 0 && isSecret(name) ? [at + 1] : []));
}

function isSecret(option: Buffer): boolean {
  const name = canonicalName(option.toString('latin1').toLowerCase());
  return optionRow(name)?.secret === true || redisOption(name)?.isSecret === true;
}
