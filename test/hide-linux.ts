/**
 * Loaded before each test file of `npm test`. It hides what only Linux has from the test process, so that a test that
 * depends on it fails on every machine. The nodes that a test starts still see the real system.
 */
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';

const LINUX_FILE = /^\/(?:etc|proc|sys|dev\/(?:full|shm))(?:\/|$)/;
/** An absolute path would bypass the restricted `PATH`. */
const SYSTEM_PROGRAM = /^(?:\/usr(?:\/local)?)?\/s?bin\/(?!(?:sh|env|node|nodejs)$)/;
/** On macOS and the BSDs, the loopback interface has only 127.0.0.1. */
const OTHER_LOOPBACK = /^127\.(?!0\.0\.1$)/;

const pathOf = ([path]: unknown[]): unknown => path;

/** Accepts `(port, host)` and `({ host })`, also inside the array that `net.connect` passes on. */
function hostOf(args: unknown[]): unknown {
  const [first, second] = args.flat();
  return typeof first === 'object' && first !== null && 'host' in first ? first.host : second;
}

function hide(owner: object, methods: readonly string[], hidden: RegExp, subjectOf = pathOf): void {
  const apply = (method: () => unknown, receiver: unknown, args: unknown[]): unknown => {
    const subject = subjectOf(args);
    if (typeof subject === 'string' && hidden.test(subject)) {
      throw new Error(`Not every Unix has ${subject}. A test that needs it belongs in a *.system.test.ts file.`);
    }
    return Reflect.apply(method, receiver, args);
  };
  for (const name of methods) Reflect.set(owner, name, new Proxy(Reflect.get(owner, name), { apply }));
}

const FILE_METHODS = ['open', 'readFile', 'readdir', 'readlink', 'stat', 'writeFile'];
hide(
  fs,
  FILE_METHODS.flatMap((name) => [name, `${name}Sync`]),
  LINUX_FILE,
);
hide(fs.promises, FILE_METHODS, LINUX_FILE);
hide(childProcess, ['spawn', 'spawnSync', 'execFile', 'execFileSync'], SYSTEM_PROGRAM);
hide(net.Server.prototype, ['listen'], OTHER_LOOPBACK, hostOf);
hide(net.Socket.prototype, ['connect'], OTHER_LOOPBACK, hostOf);
syncBuiltinESMExports();
