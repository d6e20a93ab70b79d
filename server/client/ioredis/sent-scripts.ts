/**
 * ioredis remembers per socket which scripts of `defineCommand` it has sent. After `NOSCRIPT`, it forgets that for one
 * socket and retries once. The retry may use another connection, so all of them must forget.
 */
import type { Command } from 'ioredis';

export class SentScripts {
  /** By socket, the object that ioredis gets in its place. Undefined until the first `NOSCRIPT`. */
  #aliases: WeakMap<object, object> | undefined;

  onError({ message }: Error): void {
    if (message.includes('NOSCRIPT')) this.#aliases = new WeakMap();
  }

  /** HOT PATH. Call before a command is sent. */
  prepare(command: Command): void {
    const aliases = this.#aliases;
    if (aliases === undefined || !command.name.startsWith('eval')) return;
    command.toWritable = (socket) => {
      const alias = aliases.get(socket) ?? {};
      aliases.set(socket, alias);
      return Object.getPrototypeOf(command).toWritable.call(command, alias);
    };
  }
}
