/** Staged: a node that is no replica of a long collection sends an operation to its lead, and that one is slow, dies or sleeps. */
import test from 'ava';
import type { Keys } from '../../cluster/executor/keys.js';
import { BUSY_MS } from './busy.js';
import { runCommand } from './command.js';
import type { Machine } from './machine.js';
import { DB } from './row-name.js';
import { add, Story } from './story.js';

const SECOND_MS = 1_000;

async function begin() {
  const story = await Story.begin();
  const [key, ...primaries] = story.key();
  const [lead] = primaries;
  const client = story.another(...primaries);
  const long = `{${key}}long`;
  await story.run(lead, 'SADD', long, ...Array.from({ length: 1_100 }, (_, at) => `${at}`));
  const first = story.transact(client, [long], () => Promise.resolve());
  await story.until('the node to know that it is long', () => first.answer === 'done');
  /** Where the operation has run. */
  const ranAt: Machine[] = [];
  const operationAt = (machine: Machine, workMs: number) => ({
    wanted: [key, long].map((name) => ({ address: story.small.cluster.addressOf(name), reads: true })),
    run: (within: Keys, end: () => void): void => {
      ranAt.push(machine);
      add(within, key, 1);
      void story.later(workMs).then(end);
    },
  });
  /** Adds 1 to the key. The answer is `done`, or why it failed. */
  const send = (workMs = 0): { answer?: string } => {
    const asked: { answer?: string } = {};
    lead.node?.guests.receiveBy(() =>
      Promise.resolve({ ...operationAt(lead, workMs), answer: (failure) => Buffer.from(failure?.code ?? 'done') }),
    );
    const { wanted, run } = operationAt(client, workMs);
    const answered = (bytes: Buffer): boolean => {
      asked.answer = bytes.toString();
      return true;
    };
    const done = (failure: { code: string } | undefined): void => {
      asked.answer ??= failure?.code ?? 'done';
    };
    client.node?.openSession().transact(wanted, run, done, false, { request: () => Buffer.of(DB), answered });
    return asked;
  };
  const ended = async (asked: { answer?: string }): Promise<string | undefined> => {
    await story.until('an answer', () => asked.answer !== undefined);
    return asked.answer;
  };
  return { story, key, long, lead, client, ranAt, send, ended };
}

test.serial('an operation that takes longer than a request may is answered, and runs once', async (t) => {
  t.timeout(BUSY_MS);
  const { story, key, lead, client, ranAt, send, ended } = await begin();
  t.is(await ended(send(5 * SECOND_MS)), 'done');
  t.true(ranAt.length === 1 && ranAt[0] === lead);
  t.deepEqual(await story.read(client, key), ['1']);
});

test.serial('its outcome is unknown if the lead dies meanwhile, and it is not run again', async (t) => {
  t.timeout(BUSY_MS);
  const { story, lead, ranAt, send, ended } = await begin();
  const asked = send(100);
  await story.until('it to run', () => ranAt.length > 0);
  lead.crash('process');
  t.is(await ended(asked), 'OutcomeUnknown');
  t.is(ranAt.length, 1);
});

test.serial('it does not begin at a lead that has its turn long after the client was answered', async (t) => {
  t.timeout(BUSY_MS);
  const { story, key, lead, client, ranAt, send, ended } = await begin();
  const earlier = story.transact(lead, [key], () => story.later(6 * SECOND_MS));
  const asked = send();
  await story.pass(100);
  story.cut(client, lead);
  t.is(await ended(asked), 'OutcomeUnknown');
  await story.until('the earlier transaction', () => earlier.answer !== undefined);
  await story.pass(SECOND_MS);
  t.is(ranAt.length, 0);
});

test.serial('a lead that stops ends what it runs, and what comes then runs at its own node', async (t) => {
  t.timeout(BUSY_MS);
  const { story, key, lead, client, ranAt, send, ended } = await begin();
  const asked = send(500);
  await story.until('it to run', () => ranAt.length > 0);
  const guests = lead.node?.guests;
  if (guests === undefined) throw new Error('the lead is down');
  await story.end(guests.close());
  t.is(asked.answer, 'done');
  guests.receiveBy = () => undefined;
  t.is(await ended(send()), 'done');
  t.true(ranAt.length === 2 && ranAt[1] === client);
  t.deepEqual(await story.read(client, key), ['2']);
});

test.serial(
  'a transaction that stays at its node begins anew if the lead dies of which it asks for rows',
  async (t) => {
    t.timeout(BUSY_MS);
    const { story, long, lead, client, ended } = await begin();
    let removed = '';
    const asked = story.transact(client, [long], async (within) => {
      if (lead.life !== undefined) lead.crash('process');
      runCommand(within, ['srem', long, '7', 'none'], (_failure, reply) => {
        removed = reply;
      });
    });
    t.deepEqual([await ended(asked), removed], ['done', ':1']);
    t.is(await story.run(client, 'scard', long), ':1099');
  },
);

test.serial('a transaction that asks for rows goes on while another one beside it waits for a key', async (t) => {
  t.timeout(BUSY_MS);
  const { story, key, long, lead, client, ended } = await begin();
  const holding = story.transact(lead, [key], () => story.later(5 * SECOND_MS));
  await story.pass(100);
  const asked = story.transact(client, [long], async (within) =>
    runCommand(within, ['srem', long, '7'], () => undefined),
  );
  const addsUnnamed = (within: Keys, end: () => void): void => {
    add(within, key, 1);
    end();
  };
  client.node?.openSession().transact([], addsUnnamed, () => undefined, true);
  t.deepEqual([await ended(asked), holding.answer], ['done', undefined]);
});

test.serial('an operation gets the rows of a key that it does not name, and that another one has taken', async (t) => {
  t.timeout(BUSY_MS);
  const { story, long, client, ended } = await begin();
  story.transact(client, [long], () => Promise.resolve());
  const oneAfterTheOther = (within: Keys, end: () => void): void => {
    runCommand(within, ['srem', long, '7'], (_failure, removed) => {
      if (removed === ':1') runCommand(within, ['srem', long, '8'], () => undefined);
    });
    end();
  };
  const asked: { answer?: string } = {};
  const done = (failure: { code: string } | undefined): void => {
    asked.answer = failure?.code ?? 'done';
  };
  client.node?.openSession().transact([], oneAfterTheOther, done, true);
  t.is(await ended(asked), 'done');
  t.is(await story.run(client, 'scard', long), ':1098');
});
