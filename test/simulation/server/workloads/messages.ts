/**
 * Each subscriber receives a connection's messages once and in order, and none from a job that was aborted or rerun.
 * When a message arrives, every node can read the earlier writes of its connection and those of its own job.
 * No node counts a subscriber that has been told that it has left.
 */
import type { Client, Command } from '../client.js';
import { scriptOf } from '../order/scripts.js';
import type { Stage, Workload } from '../stage.js';

const DELIVERY_US_MAX = 1_000_000;

const CHANNEL_KINDS = [
  { subscribe: 'SUBSCRIBE', unsubscribe: 'UNSUBSCRIBE', publish: 'PUBLISH' },
  { subscribe: 'PSUBSCRIBE', unsubscribe: 'PUNSUBSCRIBE', publish: 'PUBLISH' },
  { subscribe: 'SSUBSCRIBE', unsubscribe: 'SUNSUBSCRIBE', publish: 'SPUBLISH' },
];
/** The read returns 1 after the write. */
const ACCESSES: readonly ((key: string) => { write: Command; read: Command })[] = [
  (key) => ({ write: ['SET', key, 1], read: ['GET', key] }),
  (key) => ({ write: ['INCR', key], read: ['GET', key] }),
  (key) => ({ write: ['SETNX', key, 1], read: ['EXISTS', key] }),
  (key) => ({ write: ['HSET', key, 'field', 1], read: ['HGET', key, 'field'] }),
  (key) => ({ write: ['RPUSH', key, 'item'], read: ['LLEN', key] }),
];
const multi = (...commands: Command[]): Command[] => [['MULTI'], ...commands, ['EXEC']];
const FORMS: Readonly<Record<string, (write: Command, publish: Command, key: string) => Command[]>> = {
  plain: (write, publish) => [write, publish],
  afterTransaction: (write, publish) => [...multi(write), publish],
  inTransaction: (write, publish) => multi(publish, write),
  inLaterTransaction: (write, publish) => [write, ...multi(publish)],
  inScript: (write, publish, key) => [scriptOf([publish, write], [key])],
  inLaterScript: (write, publish) => [write, scriptOf([publish], [])],
  inRerunScript: (write, publish, key) => [scriptOf([publish, write], [key], 0)],
  afterAbort: (write, publish, key) => [['WATCH', key], write, ...multi(publish.with(2, 'aborted')), publish],
};

export function messages(stage: Stage): Workload {
  const { random } = stage;

  const step = async (first: Client): Promise<void> => {
    const startUs = stage.nowUs;
    const report = (violation: string): void => void (stage.isHealthySince(startUs) && stage.report(violation));
    const [channel] = stage.keys('channel', 1);
    const { subscribe, unsubscribe, publish } = random.pick(CHANNEL_KINDS);
    const forms = stage.someOf(Object.entries(FORMS));
    const [second, ...readers] = await stage.connectUsers(3);
    // A restricted user may subscribe only to the very patterns of its rules.
    const connect = () => (subscribe === 'PSUBSCRIBE' ? stage.connect() : stage.connectUser());
    const subscribers = await Promise.all([connect(), connect()]);
    /** By message, the reads that must succeed once it has arrived. */
    const promised = new Map<string, Command[]>();
    const checks: Promise<void>[] = [];

    const checkWrites = async (message: string): Promise<void> => {
      for (const { command, value, machine } of await random.pick(readers).pipeline(promised.get(message) ?? [])) {
        if (Number(value) !== 1)
          report(`message before write: after ${message}, ${command.join(' ')} gave ${value} on ${machine.host}`);
      }
    };
    const listen = async (subscriber: Client): Promise<string[]> => {
      const inbox: string[] = [];
      subscriber.onPush = (push) => {
        inbox.push(`${push.at(-1)}`);
        checks.push(checkWrites(`${push.at(-1)}`));
      };
      await subscriber.call(subscribe, channel);
      return inbox;
    };
    const send = async (publisher: Client): Promise<string[]> => {
      const [sent, reads]: [string[], Command[]] = [[], []];
      let replies: Promise<unknown> | undefined;
      for (const key of stage.keys('m', random.between(1, 3))) {
        const [[name, form], { write, read }] = [random.pick(forms), random.pick(ACCESSES)(key)];
        const message = stage.unique(name);
        sent.push(message);
        reads.unshift(read);
        promised.set(message, [...reads]);
        replies = publisher.pipeline(form(write, [publish, channel, message], key));
        if (random.chance(0.2)) await replies;
      }
      await replies;
      return sent;
    };

    const inboxes = await Promise.all(subscribers.map(listen));
    const outboxes = await Promise.all([first, second].map(send));
    await stage.until(() => inboxes.every(({ length }) => length >= promised.size), DELIVERY_US_MAX);
    // A duplicate may still be in flight.
    await stage.sleep(stage.configuration.stallUsMax);
    await Promise.all(checks);
    for (const inbox of inboxes) {
      const violation = deliveryViolation(inbox, outboxes);
      if (violation) report(`${violation}: ${subscribe} ${channel} received ${inbox} of ${outboxes.join(' and ')}`);
    }
    for (const [at, subscriber] of subscribers.entries()) {
      const left = subscribers.length - 1 - at;
      const leave = random.pick<Command>([[unsubscribe], [unsubscribe, channel], ['RESET'], ['QUIT']]);
      await subscriber.call(...leave);
      const counts: Command[] = [[publish, channel, 'late']];
      if (subscribe !== 'PSUBSCRIBE')
        counts.push(['PUBSUB', publish === 'PUBLISH' ? 'NUMSUB' : 'SHARDNUMSUB', channel]);
      const { command, value, machine } = await random.pick(readers).call(...random.pick(counts));
      if (Number([value].flat().at(-1)) > left)
        report(`departed subscriber counted: after ${leave[0]}, ${command.join(' ')} gave ${value} on ${machine.host}`);
    }
    for (const client of [second, ...readers, ...subscribers]) client.close();
  };
  return { step };
}

function deliveryViolation(inbox: readonly string[], outboxes: readonly string[][]): string | undefined {
  const all = outboxes.flat();
  if (all.some((message) => !inbox.includes(message))) return 'message lost';
  if (inbox.length > all.length) return 'message repeated or invented';
  const isInOrder = outboxes.every((sent) => `${inbox.filter((message) => sent.includes(message))}` === `${sent}`);
  return isInOrder ? undefined : 'messages out of order';
}
