import type { Command } from '../client.js';

/**
 * Wraps commands in a script that returns their replies. It declares the first `declaredCount` keys. If that is all of
 * them, its source shows that it uses no others, so it may overlap with other requests of its connection.
 */
export function scriptOf(commands: readonly Command[], keys: readonly string[], declaredCount = keys.length): Command {
  const declared: Command = keys.slice(0, declaredCount);
  const args: Command[number][] = [];
  const calls = commands.map(([name, ...words]) => {
    const terms = words.map((word) =>
      declared.includes(word) ? `KEYS[${declared.indexOf(word) + 1}]` : `ARGV[${args.push(word)}]`,
    );
    return `redis.pcall('${name}', ${terms.join(', ')})`;
  });
  return ['EVAL', `return {${calls.join(', ')}}`, declared.length, ...declared, ...args];
}
