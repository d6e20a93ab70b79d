/**
 * Function libraries replicate to all nodes, including restarted and new ones, and survive a crash of the whole
 * cluster.
 */
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { READY_MS, TestCluster } from './processes.js';

function library(name: string, result: string): string {
  return `#!lua name=${name}\nredis.register_function('${name}', function(keys) return redis.call('set', keys[1], '${result}') and redis.call('get', keys[1]) end)`;
}

test('function loads and deletes reach a restarted node and a new node, and survive a cluster crash', async (t) => {
  const cluster = await TestCluster.start();
  t.teardown(() => cluster.close());
  const [first, second, third] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  t.is(await sendCommand(first.port, 'FUNCTION', 'LOAD', library('kept', 'kept')), 'kept');
  t.is(await sendCommand(second.port, 'FUNCTION', 'LOAD', library('changed', 'before')), 'changed');
  t.is(await sendCommand(third.port, 'FUNCTION', 'LOAD', library('gone', 'gone')), 'gone');
  await third.kill();
  t.is(await sendCommand(first.port, 'FUNCTION', 'LOAD', 'REPLACE', library('changed', 'after')), 'changed');
  t.is(await sendCommand(second.port, 'FUNCTION', 'DELETE', 'gone'), 'OK');
  t.is(await sendCommand(first.port, 'FUNCTION', 'LOAD', library('fresh', 'fresh')), 'fresh');

  const isRight = async (port: number): Promise<true | string> => {
    const replies: unknown[] = [];
    for (const name of ['kept', 'changed', 'fresh', 'gone']) {
      replies.push(await sendCommand(port, 'FCALL', name, '1', 'k').catch((error: Error) => error.message));
    }
    const text = replies.join();
    return text === 'kept,after,fresh,ERR Function not found' || text;
  };
  await cluster.revive(2);
  await waitUntil('the restarted node has the current libraries', READY_MS, () => isRight(third.port));
  const joined = await cluster.join();
  await waitUntil('the new node has the current libraries', READY_MS, () => isRight(joined.port));
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  await Promise.all(cluster.nodes.map((_, index) => cluster.revive(index)));
  for (const { port } of cluster.nodes) t.is(await isRight(port), true);
});
