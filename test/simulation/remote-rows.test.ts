/** Staged: a transaction runs at a node that is no replica of a many-row collection, and loads its rows from the leader. */
import test from 'ava';
import type { Keys } from '../../cluster/executor/keys.js';
import { BUSY_MS } from './busy.js';
import { runCommand } from './command.js';
import { add, Story } from './story.js';

const SECOND_MS = 1_000;

async function begin() {
  const story = await Story.begin();
  const [key, ...primaries] = story.key();
  const [lead] = primaries;
  const client = story.another(...primaries);
  const long = `{${key}}long`;
  await story.run(lead, 'SADD', long, ...Array.from({ length: 1_100 }, (_, at) => `${at}`));
  const ended = async (asked: { answer?: string }): Promise<string | undefined> => {
    await story.until('an answer', () => asked.answer !== undefined);
    return asked.answer;
  };
  return { story, key, long, lead, client, ended };
}

test.serial('a transaction starts again if the leader from which it loads rows dies', async (t) => {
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
});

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
