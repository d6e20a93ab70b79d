/** The pub/sub messages that a Sentinel publishes when its view changes. */
import { endpointText } from '../net/endpoint.js';
import { type Instance, otherSentinelsOf, replicasOf, type View } from './view.js';

export type SentinelEvent = readonly [channel: string, message: string];

/** All events but `+switch-master`. Some clients, such as node-redis, react to `+sdown` and `+slave` instead. */
export function eventsBetween(before: View, after: View): SentinelEvent[] {
  const events: SentinelEvent[] = [];
  const earlier = new Map(before.instances.map((instance) => [instance.id, instance]));
  for (const instance of after.instances) {
    if (earlier.get(instance.id)?.isReady === !instance.isReady)
      events.push([instance.isReady ? '-sdown' : '+sdown', describe(before, instance)]);
  }
  const to = addressOf(after.master);
  const isSwitch = addressOf(before.master) !== to;
  for (const replica of replicasOf(after))
    if (isSwitch || !earlier.has(replica.id)) events.push(['+slave', describe(after, replica)]);
  for (const { id, host, sentinelPort } of otherSentinelsOf(after))
    if (!earlier.has(id)) events.push(['+sentinel', `sentinel ${id} ${host} ${sentinelPort} @ ${after.name} ${to}`]);
  return events;
}

/** Returns no event if `former` is still the master. */
export function switchEvents(former: Instance, { name, master }: View): SentinelEvent[] {
  const [from, to] = [addressOf(former), addressOf(master)];
  return from === to ? [] : [['+switch-master', `${name} ${from} ${to}`]];
}

function describe({ name, master }: View, instance: Instance): string {
  if (instance.id === master.id) return `master ${name} ${addressOf(master)}`;
  return `slave ${endpointText(instance.host, instance.port)} ${addressOf(instance)} @ ${name} ${addressOf(master)}`;
}

function addressOf({ host, port }: Instance): string {
  return `${host} ${port}`;
}
