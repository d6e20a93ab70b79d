/**
 * The programs from Debian's packages that the tests and the benchmark use: Redis's own, openssl, which makes certificates, and jq, which
 * examples in the manual use. The tests of metrics need Prometheus, and redis_exporter to compare with; those of the console need Chromium.
 */
import { spawnSync } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { runHere, SetupError } from './setup.mjs';

const PACKAGE_OF_PROGRAM = {
  'redis-cli': 'redis-tools',
  'redis-benchmark': 'redis-tools',
  'redis-server': 'redis-server',
  openssl: 'openssl',
  jq: 'jq',
};

/** What only the tests need. */
const PACKAGE_OF_TEST_PROGRAM = {
  chromium: 'chromium',
  prometheus: 'prometheus',
  promtool: 'prometheus',
  'prometheus-redis-exporter': 'prometheus-redis-exporter',
};

/** The programs whose packages bring a service of the same name. */
const SERVICES = ['redis-server', 'prometheus', 'prometheus-redis-exporter'];

export function ensureRedisTools() {
  ensure(PACKAGE_OF_PROGRAM);
}

export function ensureTestTools() {
  ensure({ ...PACKAGE_OF_PROGRAM, ...PACKAGE_OF_TEST_PROGRAM });
}

/** Installs what is missing with apt-get, as root or through sudo without a password; otherwise says what to do. */
function ensure(packageOf) {
  const missing = Object.keys(packageOf).filter((program) => !isOnPath(program));
  if (missing.length === 0) return;
  const packages = [...new Set(missing.map((program) => packageOf[program]))];
  const asRoot = rootPrefix();
  if (!isOnPath('apt-get') || asRoot === undefined) {
    throw new SetupError(
      `${missing.join(', ')} not found, and they cannot be installed from here. Please install them ` +
        `(Debian: sudo apt-get install ${packages.join(' ')}) and try again.`,
    );
  }
  console.log(`Installing ${packages.join(', ')} (apt-get) …`);
  // No package may start its service: RUNLEVEL says so to init scripts, SYSTEMD_OFFLINE to systemd.
  const env = ['env', 'DEBIAN_FRONTEND=noninteractive', 'RUNLEVEL=1', 'SYSTEMD_OFFLINE=1'];
  const install = [...asRoot, ...env, 'apt-get', 'install', '-y', '-qq', '--no-install-recommends', ...packages];
  const steps = [[...asRoot, ...env, 'apt-get', 'update', '-qq'], install];
  for (const [program, ...args] of steps) {
    if (runHere(program, args) !== 0) {
      throw new SetupError(
        `'${[program, ...args].join(' ')}' failed, see above. Please install ${packages.join(', ')}.`,
      );
    }
  }
  // Else they would start with the machine.
  const services = missing.filter((program) => SERVICES.includes(program));
  if (services.length === 0 || !isOnPath('systemctl')) return;
  const [program, ...args] = [...asRoot, ...env, 'systemctl', 'disable', ...services];
  runHere(program, args);
}

function isOnPath(program) {
  return (process.env.PATH ?? '').split(delimiter).some((folder) => {
    try {
      accessSync(join(folder, program), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** What to put before a command so that it runs as root; undefined when that is not possible. */
function rootPrefix() {
  if (process.getuid?.() === 0) return [];
  const canSudo = isOnPath('sudo') && spawnSync('sudo', ['-n', 'true'], { stdio: 'ignore' }).status === 0;
  return canSudo ? ['sudo', '-n'] : undefined;
}
