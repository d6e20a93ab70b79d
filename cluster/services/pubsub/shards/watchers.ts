/** Remembers which nodes have looked up a channel here, for at least `WATCH_MS`, so that their caches can be invalidated. */

import type { Timer, Timers } from '../../../ports/timers.js';
import type { NodeId } from '../../../ring/ring.js';
import { ENTRY_BYTES, WATCH_MS, WATCHED_BYTES_MAX } from '../limits.js';

class Generation {
  readonly byChannel = new Map<string, NodeId[]>();
  /** Nodes whose lookups did not fit. They count as watchers of every channel. */
  readonly ofAll = new Set<NodeId>();
  bytes = 0;
}

export class Watchers {
  #young = new Generation();
  #old = new Generation();
  #timer: Timer | undefined;

  constructor(private readonly timers: Timers) {}

  add(channel: string, node: NodeId): void {
    const young = this.#young;
    const nodes = young.byChannel.get(channel);
    if (nodes !== undefined) {
      if (!nodes.includes(node)) nodes.push(node);
    } else if (young.bytes >= WATCHED_BYTES_MAX) young.ofAll.add(node);
    else {
      young.byChannel.set(channel, [node]);
      young.bytes += ENTRY_BYTES + channel.length;
    }
    this.#timer ??= this.timers.after(WATCH_MS, () => this.#age());
  }

  of(channel: string): NodeId[] {
    const all = [this.#young, this.#old].flatMap(({ byChannel, ofAll }) => [
      ...(byChannel.get(channel) ?? []),
      ...ofAll,
    ]);
    return all.length > 1 ? [...new Set(all)] : all;
  }

  stop(): void {
    this.#timer?.stop();
  }

  #age(): void {
    [this.#old, this.#young] = [this.#young, new Generation()];
    this.#timer = this.#old.bytes === 0 ? undefined : this.timers.after(WATCH_MS, () => this.#age());
  }
}
