import type { Stage } from './stage.js';

/** Returns a list to which the names of expiry events are added. */
export async function listenToExpiries(stage: Stage, machine = stage.origins[0]): Promise<string[]> {
  const events: string[] = [];
  const client = await stage.connect([machine]);
  client.onPush = ([kind, channel]) => void (`${kind}` === 'message' && events.push(`${channel}`.split(':')[1]));
  await client.call('CONFIG', 'SET', 'notify-keyspace-events', 'Exh');
  await client.call('HELLO', 3);
  for (const name of ['expired', 'hexpired']) void client.call('SUBSCRIBE', `__keyevent@0__:${name}`);
  await stage.sleep(100_000);
  return events;
}
