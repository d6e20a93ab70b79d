/**
 * Keyspace notifications (`notify-keyspace-events`), on the same channels as in Redis. Each event is published once: a
 * command's by the client's node, an expiry by one of the key's replicas, and an eviction by the evicting node.
 */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { FieldListener } from '../../../cluster/repair/tombstones/field-notifier.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { siblingExpiryMs, siblingKind } from '../../../cluster/versioning/codec.js';
import { collectionTypeOf } from '../../../cluster/versioning/collection.js';
import { storedValue } from '../../../cluster/versioning/encoded.js';
import { foldedObject, visibleSibling } from '../../../cluster/versioning/folded.js';
import { COLLECTION, LARGE } from '../../../cluster/versioning/kinds.js';
import { EVENT_LETTERS } from '../../config/event-classes.js';
import type { Settings } from '../../config/settings.js';
import type { JobContext } from '../../net/connection/job-context.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { Subscribers } from '../pubsub/subscribers.js';
import { CHANNEL_LETTERS, type Publish, publishOnChannels, SUBKEY_LETTERS } from './channels.js';
import { EnabledEvents } from './enabled-events.js';
import { EventOrder } from './event-order.js';
import { type EventName, eventsOf, type KeyEvent } from './event-table.js';
import type { KeyAccess, ObservedState } from './key-access.js';
import { type KeyObserver, ObservedKeys } from './observed-keys.js';

/** The classes that depend on a key's previous state: `keymiss`, `new`, `overwritten` and `type_changed`. */
const NEEDS_STATE = /[mnoc]/;
const MISSES = 'm';

/**
 * Read commands that are not observed: Redis emits no `keymiss` for them, or they run other commands that are observed
 * individually.
 */
const SILENT_READS: readonly string[] = ['object', 'memory', 'eval_ro', 'evalsha_ro', 'fcall_ro'];

interface EventParts {
  readonly node: ClusterNode;
  readonly settings: Settings;
  readonly timers: Pick<Timers, 'endOfTick'>;
}

export class KeyspaceEvents {
  /** HOT PATH. Whether commands must be observed for events. */
  isOn = false;
  readonly #parts: EventParts;
  readonly #enabled: EnabledEvents;
  readonly #orders = new WeakMap<Keys, EventOrder>();
  /** The union of the `notify-keyspace-events` letters of all nodes. */
  #classes = '';

  constructor(parts: EventParts, subscribers: Subscribers) {
    this.#parts = parts;
    this.#enabled = new EnabledEvents(parts.node.pubSub, subscribers, EVENT_LETTERS, () => this.#updateClasses());
    const applyConfig = (): void => {
      this.#enabled.setLocal(parts.settings.config.notifyKeyspaceEvents);
      this.#updateClasses();
    };
    parts.settings.onChange(applyConfig);
    applyConfig();
  }

  /** Resolves once the reachable nodes know this node's setting. Undefined if they do. */
  get announcement(): Promise<undefined> | undefined {
    return this.#enabled.announcement;
  }

  /** The classes of events that commands emit. Nodes agree on them, except while a setting changes. */
  get observedClasses(): string {
    return this.isOn ? this.#classes : '';
  }

  /** Returns the context for the command to use. It records the key accesses if the command can emit events. */
  observe(job: JobContext, { row, fullName }: Command): JobContext {
    const { keys, outbox } = job;
    const { node } = this.#parts;
    const mayWrite = row.flags.includes('write');
    const name = fullName === row.name ? fullName : fullName.slice(0, fullName.indexOf('|'));
    const emitsMisses = this.#classes.includes(MISSES);
    if (!mayWrite && (!emitsMisses || !row.flags.includes('readonly') || SILENT_READS.includes(name))) return job;
    // A transaction or script may be retried, so its events go to the outbox and are published when it ends.
    const publish: Publish =
      outbox === undefined
        ? (channel, message) => node.pubSub.publish('channel', channel, message)
        : (channel, message) => outbox.push({ kind: 'channel', channel, message });
    const order = outbox === undefined ? this.orderOf(keys) : new EventOrder();
    const observer: KeyObserver = {
      detectsMissing: NEEDS_STATE.test(this.#classes),
      needsFields: mayWrite && row.group === 'hash' && SUBKEY_LETTERS.test(this.#classes),
      stateOf: (address, object, nowMs) => this.#stateOf(address, object, nowMs),
      beginStep: () => {
        const accesses: KeyAccess[] = [];
        const inOrder = order.reserve();
        const emitAll = (): void => {
          for (const event of eventsOf(accesses, name)) this.#emit(event, publish);
        };
        return { accesses, end: () => inOrder(emitAll) };
      },
    };
    return job.withKeys(new ObservedKeys(keys, observer));
  }

  orderOf(session: Keys): EventOrder {
    const order = this.#orders.get(session) ?? new EventOrder();
    this.#orders.set(session, order);
    return order;
  }

  #updateClasses(): void {
    const { all } = this.#enabled;
    if (all === this.#classes) return;
    this.#classes = all;
    const { node, timers } = this.#parts;
    const hasChannels = CHANNEL_LETTERS.test(this.#classes);
    const publish: Publish = (channel, message) => node.pubSub.publish('channel', channel, message);
    // The key is still being written when the callback runs, so publish at the end of the tick.
    const emitter = (letter: string, name: EventName) =>
      hasChannels && this.#classes.includes(letter)
        ? (address: Address) => timers.endOfTick(() => this.#emit({ name, address }, publish))
        : undefined;
    this.isOn = hasChannels && /[^KESTIVxe]/.test(this.#classes);
    node.onExpired(emitter('x', 'x expired'));
    const emitFields: FieldListener = (address, fields, isEmptied) => {
      this.#emit({ name: 'h hexpired', address, fields }, publish);
      if (isEmptied) this.#emit({ name: 'g del', address }, publish);
    };
    node.onFieldsExpired(hasChannels && /[gh]/.test(this.#classes) ? emitFields : undefined);
    node.evictor.onEvicted = emitter('e', 'e evicted');
  }

  #emit({ name: event, address: { db, key }, fields = [] }: KeyEvent, publish: Publish): void {
    const classes = this.#classes;
    if (!classes.includes(event[0])) return;
    const number = this.#logicalDbOf(db);
    if (number !== undefined) publishOnChannels(classes, { db: number, name: event.slice(2), key, fields }, publish);
  }

  #stateOf(address: Address, object: ObjectBytes | undefined, nowMs: number): ObservedState | undefined {
    if (object === undefined) return undefined;
    const { node } = this.#parts;
    const read = foldedObject(object, nowMs);
    const at = visibleSibling(read, nowMs, node.keyspaces.of(address.key).reconcile === 'newest');
    if (at < 0) return undefined;
    const kind = siblingKind(read, at);
    const type = kind === COLLECTION || kind === LARGE ? collectionTypeOf(storedValue(read, at)) : 'string';
    return { type, expiryMs: siblingExpiryMs(read, at) };
  }

  /** Maps a stored database to its logical number. Returns undefined if clients cannot select it. */
  #logicalDbOf(db: number): number | undefined {
    const { node, settings } = this.#parts;
    for (let number = 0; number < settings.config.databases; number++) {
      if (node.databases.stored(number) === db) return number;
    }
    return undefined;
  }
}
