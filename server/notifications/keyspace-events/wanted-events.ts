/**
 * Which events the nodes are to tell: those that any node in reach was told to by `notify-keyspace-events`. So a client that sets it at one node
 * hears of what others do elsewhere. A node lets the others know by subscriptions that no client has.
 */
import type { Messages } from '../../../cluster/services/pubsub/messages.js';
import type { TopicCount } from '../../../cluster/services/pubsub/topics.js';
import type { Subscribers } from '../pubsub/subscribers.js';
import type { Subscriber } from '../pubsub/subscriptions.js';

const KIND = 'shard';
/** No name that a client would choose. */
const PREFIX = '\0notify-keyspace-events ';

/** Whether a topic is none of clients. */
export function isOfNodes(name: string): boolean {
  return name.startsWith(PREFIX);
}

export class WantedEvents {
  readonly #messages: Messages;
  readonly #subscribers: Subscribers;
  readonly #letters: string;
  readonly #nobody: Subscriber = {
    subscriptions: undefined,
    resp: 2,
    isClosed: false,
    replies: { push: () => undefined },
  };
  #own = '';

  /** `letters`: all that there are. `changed` is called when others want other events. */
  constructor(messages: Messages, subscribers: Subscribers, letters: string, changed: () => void) {
    this.#messages = messages;
    this.#subscribers = subscribers;
    this.#letters = letters;
    messages.onTold(changed);
  }

  /** This node was told to. */
  want(letters: string): void {
    const topics: TopicCount[] = [];
    for (const letter of this.#letters) {
      const [was, is] = [this.#own.includes(letter), letters.includes(letter)];
      if (was === is) continue;
      const topic = this.#subscribers[is ? 'add' : 'remove'](this.#nobody, KIND, PREFIX + letter);
      if (topic !== undefined) topics.push(topic);
    }
    this.#own = letters;
    this.#messages.changed(topics);
  }

  /** What any node in reach wants. */
  get all(): string {
    const isWanted = (letter: string): boolean =>
      this.#own.includes(letter) || this.#messages.countElsewhere({ kind: KIND, name: PREFIX + letter }) > 0;
    return [...this.#letters].filter(isWanted).join('');
  }
}
