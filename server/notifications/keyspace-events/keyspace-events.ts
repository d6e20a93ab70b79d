/**
 * `notify-keyspace-events`: messages about what happens to keys, in the channels of Redis. Each event is told of once: by the node whose
 * client has caused it, of an expired key by one of its replicas, and of an evicted one by the node that evicts it.
 */
import type { Keys } from '../../../cluster/executor/keys.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { shownSibling, siblingCount } from '../../../cluster/versioning/encoded.js';
import { foldedObject } from '../../../cluster/versioning/folded.js';
import { EVENT_LETTERS } from '../../config/event-classes.js';
import type { Settings } from '../../config/settings.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { Subscribers } from '../pubsub/subscribers.js';
import { type EventName, eventsOf } from './event-table.js';
import { WantedEvents } from './wanted-events.js';
import { type Step, WatchedKeys, type Witness } from './watched-keys.js';

/** Letters of `notify-keyspace-events`. */
const TO_KEYSPACE = 'K';
const TO_KEYEVENT = 'E';
const NEW = 'n';
const MISSES = 'm';

/** They read keys of which Redis tells nobody, or run other commands, which are watched themselves. */
const SILENT_READS: readonly string[] = ['object', 'memory', 'eval_ro', 'evalsha_ro', 'fcall_ro'];

interface EventParts {
  readonly node: ClusterNode;
  readonly settings: Settings;
  readonly timers: Pick<Timers, 'endOfTurn'>;
  readonly clock: Clock;
}

type Publish = (channel: string, message: Buffer) => void;

export class KeyspaceEvents {
  /** HOT PATH. Whether commands have to be watched. */
  areOn = false;
  readonly #parts: EventParts;
  readonly #wanted: WantedEvents;
  /** The steps of each client whose events are not published yet, with the names of their commands. */
  readonly #steps = new WeakMap<Keys, (Step & { readonly name: string })[]>();
  /** Letters of `notify-keyspace-events`, of all nodes. */
  #classes = '';

  constructor(parts: EventParts, subscribers: Subscribers) {
    this.#parts = parts;
    this.#wanted = new WantedEvents(parts.node.messages, subscribers, EVENT_LETTERS, () => this.#follow());
    const want = (): void => {
      this.#wanted.want(parts.settings.config.notifyKeyspaceEvents);
      this.#follow();
    };
    parts.settings.onChange(want);
    want();
  }

  /** What a command of this client is to use in place of its session. */
  watched({ session, outbox }: Pick<ClientConnection, 'session' | 'outbox'>, { row, fullName }: Command): Keys {
    const { node, clock } = this.#parts;
    const mayWrite = row.flags.includes('write');
    const [name = ''] = fullName.split('|');
    const tellsMisses = this.#classes.includes(MISSES);
    if (!mayWrite && (!tellsMisses || !row.flags.includes('readonly') || SILENT_READS.includes(name))) return session;
    // A transaction or a script may run again, and tells what it has done at its end.
    const publish: Publish =
      outbox === undefined
        ? (channel, message) => node.messages.publish('channel', channel, message)
        : (channel, message) => outbox.push({ kind: 'channel', channel, message });
    const steps = (outbox === undefined ? this.#steps.get(session) : undefined) ?? [];
    if (outbox === undefined) this.#steps.set(session, steps);
    const witness: Witness = {
      looksForMissing: tellsMisses || this.#classes.includes(NEW),
      nowMs: () => clock.nowMs(),
      isThere: (address, object) => this.#isThere(address, object),
      begins() {
        const step = { deeds: [], hasEnded: false, name };
        steps.push(step);
        return step;
      },
      ended: (ended) => {
        ended.hasEnded = true;
        // In the order in which the client asked, as from one server.
        for (let first = steps[0]; first?.hasEnded; first = steps[0]) {
          steps.shift();
          for (const event of eventsOf(first.deeds, first.name)) this.#tell(event.name, event.address, publish);
        }
      },
    };
    return new WatchedKeys(session, witness);
  }

  #follow(): void {
    const { all } = this.#wanted;
    if (all === this.#classes) return;
    this.#classes = all;
    const { node, timers } = this.#parts;
    const hasChannels = this.#classes.includes(TO_KEYSPACE) || this.#classes.includes(TO_KEYEVENT);
    const publish: Publish = (channel, message) => node.messages.publish('channel', channel, message);
    // The key is just being written: subscribers are told when that has ended.
    const teller = (letter: string, name: EventName) =>
      hasChannels && this.#classes.includes(letter)
        ? (address: Address) => timers.endOfTurn(() => this.#tell(name, address, publish))
        : undefined;
    this.areOn = hasChannels && /[^KExe]/.test(this.#classes);
    node.onExpired(teller('x', 'x expired'));
    node.evictor.heard = teller('e', 'e evicted');
  }

  #tell(event: EventName, { db, key }: Address, publish: Publish): void {
    const [letter = '', name = ''] = event.split(' ');
    const classes = this.#classes;
    if (!classes.includes(letter)) return;
    const number = this.#numberOf(db);
    if (number === undefined) return;
    if (classes.includes(TO_KEYSPACE)) publish(`__keyspace@${number}__:${key}`, Buffer.from(name));
    if (classes.includes(TO_KEYEVENT)) publish(`__keyevent@${number}__:${name}`, Buffer.from(key, 'latin1'));
  }

  /** Whether a plain read shows anything in this object. */
  #isThere(address: Address, object: ObjectBytes | undefined): boolean {
    if (object === undefined) return false;
    const { node, clock } = this.#parts;
    const nowMs = clock.nowMs();
    const read = siblingCount(object) === 1 ? object : foldedObject(object, nowMs);
    return shownSibling(read, nowMs, node.keyspaces.of(address.key).reconcile === 'newest') >= 0;
  }

  /** How clients number a stored database. Undefined: none can choose it. */
  #numberOf(db: number): number | undefined {
    const { node, settings } = this.#parts;
    for (let number = 0; number < settings.config.databases; number++) {
      if (node.databases.stored(number) === db) return number;
    }
    return undefined;
  }
}
