/**
 * Scenarios in which a transaction runs on a node that is not a replica of a many-row collection, and loads its rows
 * from the leader.
 */
import test from 'ava';
import type { Keys } from '../../../cluster/executor/keys.js';
import { runWithin } from '../fixtures/connection.js';
import { add, Scenario } from '../fixtures/scenario.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

const SECOND_MS = 1_000;

async function begin() {
  const scenario = await Scenario.begin();
  const [key, ...primaries] = scenario.key();
  const [leader] = primaries;
  const client = scenario.another(...primaries);
  const long = `{${key}}long`;
  await scenario.run(leader, 'SADD', long, ...Array.from({ length: 1_100 }, (_, at) => `${at}`));
  const ended = async (request: { answer?: string }): Promise<string | undefined> => {
    await scenario.until('an answer', () => request.answer !== undefined);
    return request.answer;
  };
  return { scenario, key, long, leader, client, ended };
}

test.serial('a transaction starts again if the leader from which it loads rows dies', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, long, leader, client, ended } = await begin();
  let removed = '';
  const request = scenario.transact(client, [long], async (within) => {
    if (leader.incarnation !== undefined) leader.crash('process');
    runWithin(within, ['srem', long, '7', 'none'], (reply) => {
      removed = reply;
    });
  });
  t.deepEqual([await ended(request), removed], ['done', ':1']);
  t.is(await scenario.run(client, 'scard', long), ':1099');
});

test.serial('a transaction that loads remote rows proceeds while a concurrent one waits for a key', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, key, long, leader, client, ended } = await begin();
  const holding = scenario.transact(leader, [key], () => scenario.sleep(5 * SECOND_MS));
  await scenario.advance(100);
  const request = scenario.transact(client, [long], async (within) => runWithin(within, ['srem', long, '7']));
  const addsUnnamed = (within: Keys, end: () => void): void => {
    add(within, key, 1);
    end();
  };
  client.node?.openSession().transact([], addsUnnamed, () => undefined, true);
  t.deepEqual([await ended(request), holding.answer], ['done', undefined]);
});

test.serial('an operation loads the rows of an undeclared key that another operation has locked', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { scenario, long, client, ended } = await begin();
  scenario.transact(client, [long], () => Promise.resolve());
  const oneAfterTheOther = (within: Keys, end: () => void): void => {
    runWithin(within, ['srem', long, '7'], (removed) => {
      if (removed === ':1') runWithin(within, ['srem', long, '8']);
    });
    end();
  };
  const request: { answer?: string } = {};
  const done = (failure: { code: string } | undefined): void => {
    request.answer = failure?.code ?? 'done';
  };
  client.node?.openSession().transact([], oneAfterTheOther, done, true);
  t.is(await ended(request), 'done');
  t.is(await scenario.run(client, 'scard', long), ':1098');
});
