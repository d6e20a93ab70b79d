import test from 'ava';
import { LiveServer } from '../../commands/live-server.js';

const MEMBERS = ['a', 'b', 'c', 'd', 'e', 'f'];

const live = await LiveServer.start();
const client = await live.connect();
test.after.always(() => live.stop());

/** Sends the command and returns the strings in its reply. */
async function wordsFor(line: string): Promise<string[]> {
  const reply = await client.ask(line);
  return reply.split('\r\n').filter((line) => line !== '' && !/^[*$]/.test(line));
}

test.serial('SPOP removes exactly the requested number of distinct members', async (t) => {
  await client.ask(`SADD popped ${MEMBERS.join(' ')}`);
  const popped = [...(await wordsFor('SPOP popped 2')), ...(await wordsFor('SPOP popped'))];
  const left = await wordsFor('SMEMBERS popped');
  t.is(popped.length, 3);
  t.deepEqual([...popped, ...left].sort(), MEMBERS);
});

test.serial('SRANDMEMBER returns distinct members, or allows repeats with a negative count', async (t) => {
  await client.ask(`SADD drawn ${MEMBERS.join(' ')}`);
  const different = await wordsFor('SRANDMEMBER drawn 4');
  t.is(new Set(different).size, 4);
  const repeating = await wordsFor('SRANDMEMBER drawn -100');
  t.is(repeating.length, 100);
  t.true([...different, ...repeating].every((member) => MEMBERS.includes(member)));
  t.is((await wordsFor('SMEMBERS drawn')).length, MEMBERS.length);
});

test.serial('SRANDMEMBER rejects a negative count that would exhaust memory', async (t) => {
  t.regex(await client.ask('SRANDMEMBER drawn -9223372036854775807'), /^-ERR at most 1048576 elements/);
});
