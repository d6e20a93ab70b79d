/** Redlock. Two instances compete for each lock, and increment a balance with `GET` and `SET` while they hold it. */
import Redlock from 'redlock';
import { INSTANCES, type Life, range } from './life.js';

const ACCOUNTS = 200;
/** Longer than any run. */
const LOCK_MS = 86_400_000;
const RETRIES = { retryCount: -1, retryDelay: 20, retryJitter: 10 };

export async function runRedlock(life: Life): Promise<void> {
  const clients = range(INSTANCES).map((index) => life.connect(index));
  const redlocks = clients.map((client) =>
    // Redlock retries after any error, but only a lock that is taken is expected.
    new Redlock([client], RETRIES).on('error', (error) => error.name === 'ResourceLockedError' || life.fail(error)),
  );
  const accounts = range(ACCOUNTS).map((index) => `account:${index}`);
  const deposit = async (index: number): Promise<void> => {
    const [client, account] = [clients[index % INSTANCES], accounts[Math.floor(index / 2) % ACCOUNTS]];
    const lock = await redlocks[index % INSTANCES].acquire([`${account}:lock`], LOCK_MS);
    await client.set(account, Number(await client.get(account)) + 1);
    await lock.release();
  };
  await life.idle();

  let total = 0;
  for (const [name, count] of Object.entries(life.sizes)) {
    total += count;
    await life.phase(name, count, { total }, async () => {
      await life.requests(count, deposit);
      return { total: (await clients[0].mget(accounts)).reduce((sum, balance) => sum + Number(balance), 0) };
    });
  }

  await life.phase('clean-up', ACCOUNTS, { keys: 0 }, async () => {
    await clients[0].del(accounts);
    return { keys: await clients[1].exists(accounts.flatMap((account) => [account, `${account}:lock`])) };
  });
}
