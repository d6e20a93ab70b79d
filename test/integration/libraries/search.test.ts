/** redis-om, LangGraph and LangChain, unmodified. */
import test from 'ava';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { start } from '../../../server/embedded/start.js';
import { cluster } from '../shared-cluster.js';
import { SEARCH_APPLICATIONS } from './search-applications.js';

for (const { name, keyPatterns, run } of SEARCH_APPLICATIONS) {
  test.serial(`${name}: an application searches a cluster as a restricted user`, async (t) => {
    const { port } = cluster.node(0);
    const rules = [...keyPatterns.map((pattern) => `~${pattern}`), '+@all', '-@dangerous', '+keys', '+ft.dropindex'];
    await sendCommand(port, 'ACL', 'SETUSER', 'searcher', 'reset', 'on', '>secret', ...rules);
    t.teardown(async () => void (await sendCommand(port, 'ACL', 'DELUSER', 'searcher')));
    await run(
      t,
      cluster.nodes.map((node) => `redis://searcher:secret@127.0.0.1:${node.port}`),
    );
  });

  test.serial(`${name}: an application searches right after a node has crashed`, async (t) => {
    await cluster.node(2).kill();
    await run(
      t,
      [0, 1, 0].map((index) => `redis://127.0.0.1:${cluster.node(index).port}`),
    );
  });

  test.serial(`${name}: an application searches a server from start()`, async (t) => {
    const { url, stop } = await start();
    t.teardown(stop);
    await run(t, [url, url, url]);
  });
}
