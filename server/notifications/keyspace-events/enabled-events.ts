/**
 * Tracks the event classes that `notify-keyspace-events` enables on any reachable node. A client that sets the option
 * on one node therefore receives events from all nodes. Each node advertises its setting by subscribing to internal
 * topics.
 */
import type { ClusterPubSub } from '../../../cluster/services/pubsub/cluster-pubsub.js';
import { INTERNAL_PREFIX, type TopicCount } from '../../../cluster/services/pubsub/topics.js';
import type { Subscriber } from '../../net/connection/subscriptions.js';
import type { Subscribers } from '../pubsub/subscribers.js';

const KIND = 'shard';

export class EnabledEvents {
  /** Set while a reachable node may not know this node's setting. */
  announcement: Promise<undefined> | undefined;
  readonly #messages: ClusterPubSub;
  readonly #subscribers: Subscribers;
  readonly #letters: string;
  readonly #internalSubscriber: Subscriber = {
    subscriptions: undefined,
    resp: 2,
    isClosed: false,
    replies: { push: () => undefined },
  };
  #local = '';

  /** `letters` lists all valid class letters. `onChange` is called when other nodes' settings change. */
  constructor(messages: ClusterPubSub, subscribers: Subscribers, letters: string, onChange: () => void) {
    this.#messages = messages;
    this.#subscribers = subscribers;
    this.#letters = letters;
    messages.onRemoteUpdate(onChange);
  }

  /** Sets and advertises the classes enabled on this node. */
  setLocal(letters: string): void {
    const topics: TopicCount[] = [];
    for (const letter of this.#letters) {
      const [was, is] = [this.#local.includes(letter), letters.includes(letter)];
      if (was === is) continue;
      const topic = this.#subscribers[is ? 'add' : 'remove'](this.#internalSubscriber, KIND, INTERNAL_PREFIX + letter);
      if (topic !== undefined) topics.push(topic);
    }
    this.#local = letters;
    if (topics.length > 0) this.#announce(topics);
  }

  #announce(topics: readonly TopicCount[]): void {
    let resolve: (value: undefined) => void;
    const announcement = new Promise<undefined>((done) => {
      resolve = done;
    });
    this.announcement = announcement;
    this.#messages.changed(topics, () => {
      if (this.announcement === announcement) this.announcement = undefined;
      resolve(undefined);
    });
  }

  /** The classes enabled on any reachable node. */
  get all(): string {
    const isEnabled = (letter: string): boolean =>
      this.#local.includes(letter) || this.#messages.remoteCount({ kind: KIND, name: INTERNAL_PREFIX + letter }) > 0;
    return [...this.#letters].filter(isEnabled).join('');
  }
}
