import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import test from 'ava';
import {
  NODE_PROGRAM,
  nodeStart,
  parseShebang,
  UNBUNDLED_PROGRAM,
} from '../../../../../scripts/harness/processes/node-start.js';

/** An `env` that lacks the -S option, like the one in BusyBox. */
const PLAIN_ENV = `#!/bin/sh
case "$1" in -*) echo "env: invalid option -- '$1'" >&2; exit 1;; esac
exec /usr/bin/env "$@"
`;

test("the environment and Node flags are read from the program's header", (t) => {
  t.deepEqual(parseShebang('#!/usr/bin/env -S A_NAME=a.b=1 node --max-semi-space-size=16 --single-threaded-gc'), {
    environment: { A_NAME: 'a.b=1' },
    flags: ['--max-semi-space-size=16', '--single-threaded-gc'],
  });
  t.deepEqual(nodeStart(NODE_PROGRAM), nodeStart(UNBUNDLED_PROGRAM));
  t.true(nodeStart().flags.length > 0);
});

test('a plain or missing shebang yields no environment and no flags', (t) => {
  const none = { environment: {}, flags: [] };
  t.deepEqual(parseShebang('#!/usr/bin/env node'), none);
  t.deepEqual(parseShebang("import 'node --flag';"), none);
});

test('the program starts where env has no -S', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-env-'));
  t.teardown(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'env'), PLAIN_ENV, { mode: 0o755 });
  const PATH = [dir, dirname(process.execPath), process.env.PATH].join(delimiter);
  t.regex(execFileSync(NODE_PROGRAM, ['--version'], { env: { PATH }, encoding: 'utf8' }), /^cartwheel \d/);
});
