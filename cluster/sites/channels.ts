/**
 * Carries published messages to other sites, at most once. Publishers never wait for a link, so a slow one drops
 * messages.
 */

import { chunksByBytes } from '../bytes/chunks.js';
import type { ValueOf } from '../bytes/codecs.js';
import { GROUP_BYTES_MAX } from '../quorum/limits.js';
import type { ClusterPubSub } from '../services/pubsub/cluster-pubsub.js';
import type { ChannelKind } from '../services/pubsub/topics.js';
import type { SiteId } from '../versioning/actor.js';
import type { SiteCalls } from './calls.js';
import { LOG_ENTRY_BYTES, WINDOW_BYTES } from './limits.js';
import type { Mesh } from './mesh.js';
import { asLinkError } from './rpc.js';
import type { SiteNode } from './site-node.js';

type Message = ValueOf<SiteCalls['publish']['request']>[number];

/** Keyspace events stay at the site of the command. */
const EVENT_CHANNEL = /^__(sub)?key[a-z]+@/;

function bytesOf({ channel, message }: Message): number {
  return LOG_ENTRY_BYTES + channel.length + message.length;
}

export class SiteChannels {
  #queued: Message[] = [];
  readonly #bytesInFlight = new Map<SiteId, number>();

  constructor(
    private readonly node: SiteNode,
    private readonly mesh: Mesh,
    pubSub: ClusterPubSub,
  ) {
    mesh.on(node.calls.publish, async (messages) => {
      await new Promise<void>((resolve) => pubSub.whenWritable(resolve));
      for (const { isSharded, channel, message } of messages)
        pubSub.publishInSite(isSharded ? 'shard' : 'channel', channel, message);
      return null;
    });
  }

  readonly published = (kind: ChannelKind, channel: string, message: Buffer): void => {
    const { options, world } = this.node;
    if (EVENT_CHANNEL.test(channel) || !options.isLinkedChannel(Buffer.from(channel, 'latin1'))) return;
    const count = this.#queued.push({ isSharded: kind === 'shard', channel, message: Buffer.from(message) });
    if (count === 1) world.timers.endOfTick(() => this.#flush());
  };

  #flush(): void {
    for (const chunk of chunksByBytes(this.#queued.splice(0), bytesOf, GROUP_BYTES_MAX)) {
      for (const site of this.node.registry.links.keys()) void this.#send(site, chunk);
    }
  }

  async #send(site: SiteId, messages: readonly Message[]): Promise<void> {
    const bytes = messages.reduce((sum, message) => sum + bytesOf(message), 0);
    const inFlight = (): number => this.#bytesInFlight.get(site) ?? 0;
    if (inFlight() + bytes > WINDOW_BYTES || !this.mesh.reaches(site)) return;
    this.#bytesInFlight.set(site, inFlight() + bytes);
    await this.mesh.call(site, this.node.calls.publish, messages).catch(asLinkError);
    this.#bytesInFlight.set(site, inFlight() - bytes);
  }
}
