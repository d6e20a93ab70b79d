/** A blocked client whose user loses access to the key receives nothing, until the access is restored. */
import type { Client } from '../client.js';
import type { Stage, Workload } from '../stage.js';
import { BLOCKING, elementIn, registeredUs, SERVED_US_MAX } from './blocked-clients.js';

export function revokedAccess(stage: Stage): Workload {
  const { random } = stage;

  const play = async (admin: Client, worker: Client): Promise<void> => {
    const [key] = stage.keys('u', 1);
    const { wait, push } = random.pick(BLOCKING);
    const [user, element] = [stage.unique('user'), stage.unique('j')];
    const startUs = stage.nowUs;
    const isDone = async (...command: string[]): Promise<boolean> => (await admin.call(...command)).outcome === 'ok';
    if (!(await isDone('ACL', 'SETUSER', user, 'on', '>password', '+@all', `~${key}*`))) return;
    if ((await worker.call('AUTH', user, 'password')).outcome !== 'ok') return;
    const waiting = worker.call(...wait(key));
    await stage.sleep(registeredUs(stage));
    if (!(await isDone('ACL', 'SETUSER', user, 'resetkeys'))) return;
    if (!(await isDone(...push(key, element).map(String)))) return;
    const denied = await stage.within(SERVED_US_MAX, waiting);
    if (denied?.outcome === 'ok') return stage.report(`revoked access kept: ${user} popped ${elementIn(denied)}`);
    if (!stage.isHealthySince(startUs)) return;
    if (denied === undefined) return stage.report(`blocked client asleep: ${user} got no NOPERM for ${key}`);
    if (!(await isDone('ACL', 'SETUSER', user, `~${key}*`))) return;
    const allowed = await stage.within(SERVED_US_MAX, worker.call(...wait(key)));
    if (stage.isHealthySince(startUs) && (allowed === undefined || elementIn(allowed) !== element))
      stage.report(`lost element: ${user} did not receive ${element} after its access was restored`);
  };

  return {
    async step(admin) {
      // On one node, so that a change of the user is in effect when it is acknowledged, even during a fault.
      const worker = await stage.connect([admin.machine]);
      await play(admin, worker);
      worker.close();
    },
  };
}
