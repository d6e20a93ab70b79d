import { type Client, type Command, type Reply, stringsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';

/** After this time, a healthy cluster has registered a blocked client. */
export const REGISTERED_US = 100_000;
/** Several times the failure detection timeout, and longer than any pause. */
export const SERVED_US_MAX = 6_000_000;

interface Blocking {
  wait(key: string): Command;
  push(key: string, element: string): Command;
}

export const BLOCKING: readonly Blocking[] = [
  { wait: (key) => ['BLPOP', key, 0], push: (key, element) => ['RPUSH', key, element] },
  { wait: (key) => ['BLPOP', `${key}:empty`, key, 0], push: (key, element) => ['RPUSH', key, element] },
  {
    wait: (key) => ['BLMOVE', key, `${key}:moved`, 'LEFT', 'RIGHT', 0],
    push: (key, element) => ['RPUSH', key, element],
  },
  { wait: (key) => ['BZPOPMIN', key, 0], push: (key, element) => ['ZADD', key, element.slice(1), element] },
];

/** In a run with a slow node, a single round trip can take longer than `REGISTERED_US`. */
export function registeredUs({ configuration }: Stage): number {
  return configuration.cpuUsPerByte === undefined ? REGISTERED_US : 10 * REGISTERED_US;
}

export function elementIn({ value }: Reply): string | undefined {
  return typeof value === 'string' ? value : stringsOf(value)[1];
}

export function blockedClients(stage: Stage): Workload {
  const { random } = stage;

  const step = async (early: Client): Promise<void> => {
    const [key] = stage.keys('b', 1);
    const { wait, push } = random.pick(BLOCKING);
    const elements = [stage.unique('j'), stage.unique('j')];
    const startUs = stage.nowUs;
    const waits = [early.call(...wait(key))];
    await stage.sleep(registeredUs(stage));
    const [late, pusher] = [await stage.connect(), await stage.connect()];
    const pushes: Reply[] = [];
    if (random.chance(0.5)) {
      const pushed = late.call(...push(key, elements[0]));
      waits.push(late.call(...wait(key)));
      pushes.push(await pushed);
    } else {
      waits.push(late.call(...wait(key)));
      await stage.sleep(registeredUs(stage));
      pushes.push(await pusher.call(...push(key, elements[0])));
    }
    await stage.within(registeredUs(stage), Promise.race(waits));
    pushes.push(await pusher.call(...push(key, elements[1])));
    const isPushed = pushes.every(({ outcome }) => outcome === 'ok');
    const replies = isPushed ? await stage.within(SERVED_US_MAX, Promise.all(waits)) : [];
    if (replies === undefined) await reportIfAsleep(key, startUs, [early, late]);
    else if (replies.length > 0) checkOrder(key, replies.map(elementIn), elements, startUs);
    for (const client of [late, pusher]) client.close();
  };

  /** A client may also be waiting because its element went to a client whose reply was lost. */
  const reportIfAsleep = async (key: string, startUs: number, clients: Client[]): Promise<void> => {
    // A zone or machine that is cut off has no quorum. The clients of all other nodes must still be served.
    const lost = stage.faults.filter(
      ({ kind, recoveredUs }) => /^(zone|machine) loss/.test(kind) && recoveredUs > startUs,
    );
    const asleep = clients.filter(({ awaited }) => awaited !== undefined);
    if (asleep.every(({ machine }) => lost.some(({ victim }) => victim === machine))) return;
    const witness = await stage.connect();
    const { value } = await witness.multi([['EXISTS', key]]);
    witness.close();
    // If a read needs every node, any fault leaves the client's node without a quorum.
    const { nodes, keyspace } = stage.configuration;
    const canRead = keyspace.r < nodes || nodes === 1;
    // With W = N, a full disk may refuse the write of `BLMOVE`, and the client then keeps waiting.
    const wasFull = stage.faults.some(({ kind, recoveredUs }) => kind === 'full disk' && recoveredUs > startUs);
    // If a write needs every node, a lost link leaves both of its ends without a quorum.
    const wasCut = stage.faults.some(({ kind, recoveredUs }) => kind === 'link loss' && recoveredUs > startUs);
    const needsAll = keyspace.w === (keyspace.sloppy ? nodes : keyspace.n);
    const canWrite = (keyspace.w < keyspace.n || !wasFull) && !(needsAll && wasCut);
    const isAvailable = (stage.isOrdered && canRead && canWrite) || stage.isHealthySince(startUs);
    if (isAvailable && stringsOf(value)[0] === '1') stage.report(`blocked client asleep: ${key} has elements`);
  };

  const checkOrder = (key: string, received: (string | undefined)[], elements: string[], startUs: number): void => {
    if (stage.isOrdered && received[0] !== undefined && received[0] === received[1])
      stage.report(`applied twice: two clients popped ${received[0]} from ${key}`);
    else if (stage.isHealthySince(startUs) && `${received}` !== `${elements}`)
      stage.report(`blocked client overtaken: the clients of ${key} received ${received}`);
  };

  return { step };
}
