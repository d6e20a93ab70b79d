import test from 'ava';
import fc from 'fast-check';
import { CommandOrder, type OrderedReply } from '../../../../../server/net/connection/command-order.js';
import type { OrderClass } from '../../../../../server/protocol/catalog/order-class.js';

interface Command extends OrderedReply {
  readonly orderClass: OrderClass;
  readonly keys: string[] | undefined;
  state: 'waiting' | 'running' | 'replied';
}

const arrival = fc.record({
  orderClass: fc.constantFrom<OrderClass>(0, 1, 2),
  keys: fc.option(fc.array(fc.constantFrom(...'abcde'), { maxLength: 2 }), { nil: undefined, freq: 10 }),
  repliesAtOnce: fc.boolean(),
});

function holdsBack(earlier: Command, { orderClass, keys }: Command): boolean {
  const sharesKey = !keys || !earlier.keys || earlier.keys.some((key) => keys.includes(key));
  return (sharesKey && earlier.state === 'waiting') || (earlier.orderClass < orderClass && earlier.state !== 'replied');
}

test('a command starts exactly when lower classes have replied and those on its keys have started', (t) => {
  fc.assert(
    fc.property(fc.array(fc.oneof(arrival, arrival, fc.nat()), { size: 'medium' }), (steps) => {
      const order = new CommandOrder();
      const all: Command[] = [];
      const mustWait = (command: Command) =>
        all.slice(0, all.indexOf(command)).some((each) => holdsBack(each, command));
      const reply = (command: Command) => {
        command.state = 'replied';
        order.leave(command);
        order.startReady();
      };
      for (const step of steps) {
        const running = all.filter(({ state }) => state === 'running');
        if (typeof step !== 'number') {
          const command: Command = { ...step, state: 'waiting', sequence: undefined, number: 0 };
          all.push(command);
          t.true(order.mayWait(command.orderClass) || !mustWait(command));
          order.delay(command.orderClass, command.keys, () => {
            t.false(mustWait(command));
            command.state = 'running';
            if (step.repliesAtOnce) reply(command);
          });
          order.enter(command, command.orderClass);
          order.startReady();
        } else if (running.length > 0) reply(running[step % running.length]);
        t.true(all.every((command) => command.state !== 'waiting' || mustWait(command)));
      }
    }),
  );
});
