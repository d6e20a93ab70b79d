/** Tests that a program (a script or transaction) forwarded to the leader of its key takes effect exactly once. */
import test from 'ava';
import type { ForwardableProgram, TransactionBody } from '../../../cluster/executor/keys.js';
import { BUSY_MS } from '../../../cluster/executor/limits.js';
import { toRead } from '../../../cluster/executor/locked-key.js';
import type { Session } from '../../../cluster/routing/session.js';
import { add, put, Scenario } from '../fixtures/scenario.js';
import { DB } from '../world/row-name.js';

const SETTLED_MS = 5_000;

function forwardable(request: string, onReply: (reply: string) => void): ForwardableProgram {
  return {
    encode: () => Buffer.from(request),
    markUnsuitable: () => undefined,
    isUnsuited: false,
    hasRunElsewhere: false,
    spansLeaders: false,
    acceptReply: (bytes) => {
      onReply(bytes.toString());
      return true;
    },
  };
}

/** The program adds 1 to the key. `atLeader` is called when the leader has run it. */
async function begin(thresholds = {}) {
  const scenario = await Scenario.begin(undefined, 3, { thresholds });
  await scenario.advance(SETTLED_MS);
  const [key, leader, origin, third] = scenario.key();
  const wantedBy = (session: Session) => [toRead(session.addressOf(DB, Buffer.from(key)))];
  const run: TransactionBody = (within, end) => {
    add(within, key, 1);
    end();
  };
  const forward = (atLeader?: () => void, next?: (session: Session) => void) => {
    const { node } = leader;
    const takeReply = (): Buffer => {
      atLeader?.();
      return Buffer.from('at the leader');
    };
    node?.receivePrograms(() => ({ wanted: wantedBy(node.openSession()), run, takeReply }));
    let reply = 'at the origin';
    const portable = forwardable('', (bytes) => {
      reply = bytes;
    });
    return new Promise<string | undefined>((resolve) => {
      const send = (session: Session, answer: (text: string) => void): void => {
        session.transact(wantedBy(session), run, (failure) => answer(failure?.code ?? reply), false, portable);
        next?.(session);
      };
      scenario.small.request(origin, send, resolve);
    });
  };
  return { scenario, key, leader, origin, third, forward };
}

test.serial('if the leader dies before a replica has accepted, the program runs at its origin', async (t) => {
  const { scenario, key, leader, origin, forward } = await begin();
  let hasRun = false;
  const reply = forward(() => {
    scenario.cutOff(leader);
    hasRun = true;
  });
  await scenario.until('the leader to run it', () => hasRun);
  leader.crash('process');
  t.is(await scenario.waitFor(reply), 'at the origin');
  scenario.heal();
  await scenario.advance(SETTLED_MS);
  t.deepEqual(await scenario.read(origin, key), ['1']);
});

test.serial('if the leader dies after one replica has accepted, the reply comes from the receipt', async (t) => {
  const { scenario, key, leader, origin, third, forward } = await begin();
  const reply = forward(() => {
    scenario.cut(leader, origin);
    scenario.delay(third, leader, SETTLED_MS);
  });
  await scenario.until('a replica to accept', () => scenario.holds(third, key));
  leader.crash('process');
  t.is(await scenario.waitFor(reply), 'at the leader');
  t.deepEqual(await scenario.read(origin, key), ['1']);
});

test.serial('if the leader and the replica that has accepted both die, the outcome is unknown', async (t) => {
  const { scenario, key, leader, origin, third, forward } = await begin();
  const reply = forward(() => scenario.cut(leader, origin));
  await scenario.until('a replica to accept', () => scenario.holds(third, key));
  for (const machine of [leader, third]) machine.crash('process');
  t.is(await scenario.waitFor(reply), 'OutcomeUnknown');
});

test.serial('a program that arrives after its origin has run it has no second effect', async (t) => {
  const { scenario, key, leader, origin, forward } = await begin();
  scenario.delay(origin, leader, SETTLED_MS);
  t.is(await scenario.waitFor(forward()), 'at the origin');
  await scenario.advance(2 * SETTLED_MS);
  t.deepEqual(await scenario.readEverywhere(key), ['1', '1', '1']);
});

test.serial('a program whose key stays locked still runs at its leader', async (t) => {
  const { scenario, key, leader, origin, forward } = await begin();
  scenario.transact(leader, [key], () => scenario.sleep(SETTLED_MS));
  await scenario.advance(10);
  t.is(await scenario.waitFor(forward()), 'at the leader');
  t.is(origin.node?.counters.outcomes_recovered, 0);
  t.deepEqual(await scenario.read(origin, key), ['1']);
});

test.serial("the client's next put replaces what its forwarded program has written", async (t) => {
  const { scenario, key, origin, forward } = await begin();
  t.is(await scenario.waitFor(forward(undefined, (session) => put(session, key, 'next'))), 'at the leader');
  await scenario.advance(SETTLED_MS);
  t.deepEqual(await scenario.read(origin, key), ['next']);
});

test.serial('a program that a slow leader has declined is offered again', async (t) => {
  const { scenario, key, leader, origin, forward } = await begin();
  // Together these transactions outlast the wait limit of a forwarded program, but neither is long enough to mark the
  // key as busy.
  const occupy = (times: number): unknown =>
    scenario.transact(leader, [key], async () => {
      if (times > 1) occupy(times - 1);
      await scenario.sleep(BUSY_MS * 0.6);
    });
  occupy(2);
  await scenario.advance(10);
  t.is(await scenario.waitFor(forward()), 'at the leader');
  t.deepEqual(await scenario.read(origin, key), ['1']);
});

test.serial('the reply of a read is recovered with that of the write that follows it', async (t) => {
  const { scenario, key, leader, origin, third } = await begin({ programJobsMax: 2 });
  const wantedBy = (session: Session) => [toRead(session.addressOf(DB, Buffer.from(key)))];
  const bodies: Record<string, TransactionBody> = {
    read: (_within, end) => end(),
    write: (within, end) => {
      add(within, key, 1);
      end();
    },
  };
  const { node } = leader;
  node?.receivePrograms((name) => {
    const session = node.openSession();
    // A local program shares the first batch, so the write does not fit into it.
    if (name.toString() === 'read') session.transact(wantedBy(session), bodies.read, () => undefined);
    const takeReply = () => {
      scenario.cut(leader, origin);
      return name;
    };
    return { wanted: wantedBy(session), run: bodies[name.toString()], takeReply };
  });
  const outcomes = new Promise<string[] | undefined>((resolve) => {
    const seen: string[] = [];
    const send = (session: Session, answer: (text: string[]) => void): void => {
      for (const [name, run] of Object.entries(bodies)) {
        let reply = 'at the origin';
        const portable = forwardable(name, (bytes) => {
          reply = bytes;
        });
        const done = (failure?: { code: string }) => seen.push(failure?.code ?? reply) === 2 && answer(seen);
        session.transact(wantedBy(session), run, done, true, portable);
      }
    };
    scenario.small.request(origin, send, resolve);
  });
  await scenario.until('a replica to accept', () => scenario.holds(third, key));
  leader.crash('process');
  t.deepEqual(await scenario.waitFor(outcomes), ['read', 'write']);
});
