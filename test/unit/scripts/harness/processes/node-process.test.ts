import { join } from 'node:path';
import test from 'ava';
import { NodeProcess } from '../../../../../scripts/harness/processes/node-process.js';
import { NODE_PROGRAM } from '../../../../../scripts/harness/processes/node-start.js';

test("a node's printed command line uses paths relative to the working directory", (t) => {
  const dir = join(NODE_PROGRAM, '..', '..', '..');
  const args = [
    '--dir',
    join(dir, 'data', '7001'),
    '--cluster-secret-file',
    '/etc/secret',
    '--peers',
    '127.0.0.1:7001',
  ];
  const node = new NodeProcess({ port: 7001, args, environment: {}, logPath: '/dev/null' });
  t.regex(
    node.commandLine(dir),
    /^node (?:--\S+ )*dist\/program\/main\.js --port 7001 --dir data\/7001 --cluster-secret-file \/etc\/secret --peers 127/,
  );
});
