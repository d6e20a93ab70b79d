import type { ExecutionContext } from 'ava';
import { pause } from '../../../scripts/harness/processes/wait.js';
import type { Container } from './containers.js';
import type { StatefulSet } from './stateful-set.js';

/** Keeps writing new keys through all pods, including those that are starting or leaving. */
export class Load {
  readonly acknowledged: string[] = [];
  readonly #writers: Promise<void>[];
  #isStopped = false;

  constructor(t: ExecutionContext, set: StatefulSet) {
    this.#writers = ['a', 'b', 'c', 'strict'].map((prefix) => this.#write(set, prefix));
    t.teardown(() => this.stop());
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  async #write(set: StatefulSet, prefix: string): Promise<void> {
    for (let count = 0; !this.#isStopped; count++) {
      const key = `${prefix}:${count}`;
      const reply = await set.pods[count % set.pods.length]?.call('SET', key, key).catch(() => undefined);
      if (reply === 'OK') this.acknowledged.push(key);
      await pause(20);
    }
  }
}

export async function lostKeys(pod: Container, keys: readonly string[]): Promise<string[]> {
  const values = (await pod.call('MGET', ...keys)).split(',');
  return keys.filter((key, index) => values[index] !== key);
}
