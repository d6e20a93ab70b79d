/**
 * A user loses access to a key while its jobs are on their way to the leader. A job writes only if its reply says so,
 * and none that is sent after the revocation does.
 */
import { type Client, type Reply, stringsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';

/** Pushes to a key that it does not declare, so only the check inside the script can deny the access. */
const PUSH_UNDECLARED = "return redis.call('RPUSH', ARGV[1], ARGV[2])";
const REVOKED_AFTER_US_MAX = 3_000;

type Job = (client: Client, open: string, guarded: string, value: string) => Promise<Reply>;

const JOBS: readonly Job[] = [
  (client, open, guarded, value) => client.call('EVAL', PUSH_UNDECLARED, 1, open, guarded, value),
  (client, open, guarded, value) => client.multi([['EVAL', PUSH_UNDECLARED, 1, open, guarded, value]]),
  (client, _open, guarded, value) => client.multi([['RPUSH', guarded, value]]),
];

export function revokedJobs(stage: Stage): Workload {
  const { random } = stage;
  const lists: { key: string; pushes: { value: string; reply: Reply; isLate: boolean }[] }[] = [];

  const play = async (admin: Client, worker: Client): Promise<void> => {
    const [open] = stage.keys('g', 1);
    const [guarded, user] = [`${open}:guarded`, stage.unique('user')];
    const rights = ['on', '>password', '+@all', `~${open}`, `~${guarded}`];
    if ((await admin.call('ACL', 'SETUSER', user, ...rights)).outcome !== 'ok') return;
    if ((await worker.call('AUTH', user, 'password')).outcome !== 'ok') return;
    const push = async (isLate: boolean) => {
      const value = stage.unique('v');
      return { value, isLate, reply: await random.pick(JOBS)(worker, open, guarded, value) };
    };
    const inFlight = Array.from({ length: random.between(1, 3) }, () => push(false));
    await stage.sleep(random.below(REVOKED_AFTER_US_MAX));
    const isRevoked = (await admin.call('ACL', 'SETUSER', user, 'resetkeys', `~${open}`)).outcome === 'ok';
    lists.push({ key: guarded, pushes: await Promise.all([...inFlight, push(isRevoked)]) });
  };

  return {
    async step(admin) {
      // On one node, so that a change of the user is in effect when it is acknowledged, even during a fault.
      const worker = await stage.connect([admin.machine]);
      await play(admin, worker);
      worker.close();
    },
    async check(client) {
      const found: string[] = [];
      for (const { key, pushes } of lists) {
        const elements = stringsOf((await client.call('LRANGE', key, 0, -1)).value);
        for (const { value, reply, isLate } of pushes) {
          const count = elements.filter((element) => element === value).length;
          const isDenied = isLate || /NOPERM|ACL failure/.test(reply.error ?? '');
          if (isDenied && count > 0) found.push(`revoked access kept: ${key} has ${value}`);
          else if (count > 1) found.push(`applied twice: ${key} has ${elements}`);
          else if (reply.outcome === 'ok' && count === 0) found.push(`lost write: ${key} lacks ${value}`);
        }
      }
      return found;
    },
  };
}
