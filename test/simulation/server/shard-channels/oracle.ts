/**
 * Checks a history of shard channels against the manual. A fault excuses only the pairs of nodes that it separates, so
 * the failure of a channel's home excuses nothing between two other nodes.
 */
import type { Machine } from '../../world/machine.js';

/** A message is delivered within this time of its publisher's reply. */
export const DELIVERY_US = 50_000;

interface Interval {
  readonly fromUs: number;
  toUs: number;
}

export interface Subscription {
  readonly channel: string;
  readonly machine: Machine;
  /** From the request to the reply that ends it, and from the confirmation to the request that ends it. */
  readonly possible: Interval;
  certain: Interval | undefined;
  readonly inbox: string[];
}

/** A reply that counts subscribers. `SHARDCHANNELS` tells only whether there are any. */
export interface Observation extends Interval {
  readonly text: string;
  readonly channel: string;
  readonly machine: Machine;
  /** A transaction or script may count at the leader of its key. */
  readonly leader: Machine | undefined;
  readonly count: number | 'some';
  readonly message?: string | undefined;
}

/** Without `other`, the machine is cut off from all. The interval includes the time to reconnect. */
export interface Disturbance extends Interval {
  readonly machine: Machine;
  readonly other?: Machine | undefined;
}

export class History {
  readonly subscriptions: Subscription[] = [];
  readonly observations: Observation[] = [];
  readonly disturbances: Disturbance[] = [];
  /** How many deliveries the history required. */
  required = 0;

  violations(): string[] {
    return [...this.observations.flatMap((each) => this.#check(each)), ...this.subscriptions.flatMap(orderViolations)];
  }

  #check(observation: Observation): string[] {
    const { channel, machine, leader, count, message, fromUs, toUs } = observation;
    const text = `${observation.text} on ${machine.host} from ${fromUs} to ${toUs} µs`;
    const violations: string[] = [];
    let [least, most] = [0, 0];
    for (const { certain, possible, inbox, ...subscription } of this.subscriptions) {
      if (subscription.channel !== channel || possible.fromUs > toUs) continue;
      const isExcused = this.#areSeparated(machine, subscription.machine, fromUs, toUs + DELIVERY_US);
      const isHidden = leader !== undefined && this.#areSeparated(leader, subscription.machine, fromUs, toUs);
      if (isExcused || isHidden || possible.toUs >= fromUs) most++;
      if (isExcused || certain === undefined || certain.fromUs > fromUs || certain.toUs < toUs) continue;
      if (!isHidden) least++;
      if (message === undefined || certain.toUs < toUs + DELIVERY_US) continue;
      this.required++;
      if (!inbox.includes(message)) violations.push(`message lost: ${text}, to ${subscription.machine.host}`);
    }
    if (count === 'some' ? most === 0 : count < least || count > most)
      violations.push(`wrong count: ${count} instead of ${least} to ${most}: ${text}`);
    return violations;
  }

  #areSeparated(a: Machine, b: Machine, fromUs: number, toUs: number): boolean {
    return this.disturbances.some(({ machine, other, ...during }) => {
      if (during.fromUs > toUs || during.toUs < fromUs) return false;
      return [a, b].includes(machine) && (other === undefined || [a, b].includes(other));
    });
  }
}

/** A message is its publisher's name and a rising number. `inbox` has all of a connection's messages, of any channel. */
function orderViolations({ inbox, machine }: Subscription): string[] {
  const last = new Map<string, number>();
  return inbox.flatMap((message) => {
    const [publisher, number] = message.split(' ');
    const isInOrder = Number(number) > (last.get(publisher) ?? -1);
    last.set(publisher, Number(number));
    return isInOrder ? [] : `message repeated or out of order: ${message} on ${machine.host}`;
  });
}
