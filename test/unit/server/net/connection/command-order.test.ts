import test from 'ava';
import * as fc from 'fast-check';
import { CommandOrder } from '../../../../../server/net/connection/command-order.js';
import type { Joinable, OrderedReply } from '../../../../../server/net/connection/delayed-commands.js';
import { type OrderClass, RELEASE } from '../../../../../server/protocol/catalog/order-class.js';

interface Command extends OrderedReply {
  readonly orderClass: OrderClass;
  readonly keys: string[] | undefined;
  readonly isMessage: boolean;
  state: 'waiting' | 'running' | 'replied';
}

class Group implements Joinable {
  readonly context = undefined;

  constructor(
    public commands: Command[],
    private readonly formsJob: boolean,
  ) {}

  replies = () => [...this.commands];

  absorb(next: Joinable): boolean {
    if (!(next instanceof Group && this.formsJob && next.formsJob)) return false;
    this.commands.push(...next.commands.splice(0));
    return true;
  }
}

const arrival = fc.record({
  orderClass: fc.constantFrom<OrderClass>(0, 1, 2),
  keys: fc.option(fc.array(fc.constantFrom(...'abc'), { maxLength: 2 }), { nil: undefined, freq: 10 }),
  kind: fc.constantFrom('alone', 'single', 'single', 'joinable', 'joinable', 'message'),
  repliesAtOnce: fc.boolean(),
});

function holdsBack(earlier: Command, { orderClass, keys, isMessage }: Command): boolean {
  if (isMessage) return earlier.state !== 'replied';
  if (earlier.isMessage) return false;
  const sharesKey = !keys || !earlier.keys || earlier.keys.some((key) => keys.includes(key));
  return (sharesKey && earlier.state === 'waiting') || (earlier.orderClass < orderClass && earlier.state !== 'replied');
}

const hasSameSingleKey = (one: Command, other: Command) => one.keys?.length === 1 && `${one.keys}` === `${other.keys}`;

/** Joins two commands and takes a third along. Random steps can miss that in all runs. */
const RARE_STEPS = [
  { orderClass: 0, keys: ['b'], kind: 'alone', repliesAtOnce: false },
  { orderClass: 1, keys: ['a'], kind: 'joinable', repliesAtOnce: false },
  { orderClass: 1, keys: ['a'], kind: 'joinable', repliesAtOnce: false },
  { orderClass: 2, keys: ['a'], kind: 'single', repliesAtOnce: false },
  0,
] satisfies (number | (typeof arrival extends fc.Arbitrary<infer Step> ? Step : never))[];

test('a command starts exactly when nothing holds it back but its own job, or those on its single key', async (t) => {
  let [joinedCount, takenAlongCount] = [0, 0];
  await fc.assert(
    fc.property(fc.array(fc.oneof(arrival, arrival, fc.nat()), { size: 'medium' }), (steps) => {
      const order = new CommandOrder({
        suspend: t.fail,
        resume: t.fail,
        resumeWith: () => t.fail(),
        isFirst: () => true,
      });
      const all: Command[] = [];
      const mustWait = (command: Command, job: Command[] = []) =>
        all.slice(0, all.indexOf(command)).some((each) => !job.includes(each) && holdsBack(each, command));
      const reply = (command: Command) => {
        command.state = 'replied';
        order.onReply(command);
      };
      for (const step of steps) {
        const running = all.filter(({ state }) => state === 'running');
        if (typeof step !== 'number') {
          const isMessage = step.kind === 'message';
          const orderClass = isMessage ? RELEASE : step.orderClass;
          const place = { sequence: undefined, number: 0, limits: undefined };
          const command: Command = { ...step, ...place, orderClass, isMessage, state: 'waiting' };
          const group = new Group([command], step.kind === 'joinable');
          const start = () => {
            const job = group.commands;
            joinedCount += Math.max(0, job.length - 1);
            for (const each of job) {
              const ahead = all.filter((other) => other.state === 'running' && hasSameSingleKey(other, each));
              t.false(each.state !== 'waiting' || mustWait(each, [...job, ...ahead]));
              takenAlongCount += Number(mustWait(each, job));
            }
            for (const each of job) each.state = 'running';
            for (const each of isMessage ? [] : job)
              order.afterEarlier(each, () => t.false(mustWait(each), 'its messages would overtake a write'));
            if (step.repliesAtOnce) job.forEach(reply);
          };
          all.push(command);
          if (isMessage) order.afterAll(command, start);
          else {
            t.true(order.mayWait(orderClass) || !mustWait(command));
            const isJoinable = step.kind !== 'alone' && command.keys?.length === 1;
            order.delay(orderClass, command.keys, start, isJoinable ? group : undefined);
            order.enter(command, orderClass);
            order.startReady();
          }
        } else if (running.length > 0) reply(running[step % running.length]);
        t.true(all.every((command) => command.state !== 'waiting' || mustWait(command)));
      }
    }),
    { numRuns: 300, examples: [[RARE_STEPS]] },
  );
  t.true(joinedCount > 0 && takenAlongCount > 0);
});
