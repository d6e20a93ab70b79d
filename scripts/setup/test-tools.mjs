/**
 * Installs the programs and libraries that tests and benchmarks need but npm does not provide. A tool that cannot be
 * installed is an error.
 */
import { spawnSync } from 'node:child_process';
import { accessSync, constants, existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { ROOT, runHere, SetupError } from './project.mjs';

const onPath =
  (...programs) =>
  () =>
    programs.every(isOnPath);
const pythonImports = (module) => () => succeeds('/usr/bin/python3', '-c', `import ${module}`);

/** Debian packages, each with a check that it is installed. */
const REDIS_PACKAGES = {
  'redis-tools': onPath('redis-cli', 'redis-benchmark'),
  'redis-server': onPath('redis-server'),
  openssl: onPath('openssl'),
  jq: onPath('jq'),
};

const TEST_PACKAGES = {
  ...REDIS_PACKAGES,
  buildah: onPath('buildah'),
  iproute2: onPath('ip'),
  chromium: onPath('chromium'),
  prometheus: onPath('prometheus', 'promtool'),
  'prometheus-redis-exporter': onPath('prometheus-redis-exporter'),
  rclone: onPath('rclone'),
  strace: onPath('strace'),
  'python3-redis': pythonImports('redis.cluster'),
  'python3-celery': pythonImports('celery'),
  'python3-rq': pythonImports('rq'),
  'php-cli': onPath('php'),
  'php-predis': () => succeeds('/usr/bin/php', '-r', 'require "Predis/autoload.php";'),
  'ruby-sidekiq': () => succeeds('/usr/bin/ruby', '-e', 'require "sidekiq"'),
};

/** The applications of `npm run bench -- apps` that need a package. */
const APPLICATION_PACKAGES = { sidekiq: ['ruby-sidekiq'], celery: ['python3-celery', 'python3-redis'] };

/** Packages that install a system service of the same name. */
const SERVICES = ['redis-server', 'prometheus', 'prometheus-redis-exporter'];

const REDIS_8_VERSION = '8.8';

export function ensureRedisTools() {
  ensure(REDIS_PACKAGES);
}

export function ensureApplicationTools(applications = Object.keys(APPLICATION_PACKAGES)) {
  const names = ['redis-server', ...applications.flatMap((name) => APPLICATION_PACKAGES[name] ?? [])];
  ensure(Object.fromEntries(Object.entries(TEST_PACKAGES).filter(([name]) => names.includes(name))));
}

export function ensureTestTools() {
  ensure(TEST_PACKAGES);
}

/** Returns the path of a Redis 8.8 server: the one in `REDIS_8_SERVER`, or else conda-forge's build. */
export function ensureRedis8() {
  return ensureCondaProgram(
    'REDIS_8_SERVER',
    'redis-server',
    `redis-server=${REDIS_8_VERSION}`,
    `redis-${REDIS_8_VERSION}`,
  );
}

/** Returns the path of Bun. */
export function ensureBun() {
  return ensureCondaProgram('BUN', 'bun', 'bun=1', 'bun-1');
}

/** Returns the path of Valkey's server. */
export function ensureValkey() {
  return ensureCondaProgram('VALKEY_SERVER', 'valkey-server', 'valkey-server=9', 'valkey-9');
}

/** Returns the variables that give tests the paths of Helm, Docker Compose and a Kubernetes control plane. */
export function ensureDeployTools() {
  const kubernetes = (variable, name, part) =>
    ensureCondaProgram(variable, name, `kubernetes-${part}=1.34`, `kubernetes-${part}-1.34`);
  return {
    HELM_3: ensureCondaProgram('HELM_3', 'helm', 'kubernetes-helm=3', 'helm-3'),
    HELM_4: ensureCondaProgram('HELM_4', 'helm', 'kubernetes-helm=4', 'helm-4'),
    ETCD: ensureCondaProgram('ETCD', 'etcd', 'etcd=3', 'etcd-3'),
    KUBE_APISERVER: kubernetes('KUBE_APISERVER', 'kube-apiserver', 'server'),
    KUBE_CONTROLLER_MANAGER: kubernetes('KUBE_CONTROLLER_MANAGER', 'kube-controller-manager', 'server'),
    KUBECTL: kubernetes('KUBECTL', 'kubectl', 'client'),
    DOCKER_COMPOSE: ensureCondaProgram('DOCKER_COMPOSE', 'docker-compose', 'docker-compose=5', 'docker-compose-5'),
  };
}

/** Returns the variables that give benchmarks the paths of Redis 8.8, Valkey and Kvrocks. */
export function ensureReferenceSystems() {
  return {
    REDIS_8_SERVER: ensureRedis8(),
    VALKEY_SERVER: ensureValkey(),
    KVROCKS: ensureCondaProgram('KVROCKS', 'kvrocks', 'kvrocks=2', 'kvrocks-2'),
  };
}

/**
 * Returns the path in `variable`, or else installs conda-forge's package `spec` and returns the path of its program
 * `name`.
 */
function ensureCondaProgram(variable, name, spec, cacheName) {
  if (process.env[variable] !== undefined) return process.env[variable];
  const prefix = join(ROOT, 'node_modules', '.cache', cacheName);
  const program = join(prefix, 'bin', name);
  if (existsSync(program)) return program;
  const advice = `Install micromamba, or set ${variable} to the path of ${name}.`;
  if (!isOnPath('micromamba')) throw new SetupError(`This command needs ${spec}. ${advice}`);
  console.log(`Installing ${spec} (micromamba) …`);
  const args = ['create', '-y', '-q', '-p', prefix, '-c', 'conda-forge', spec];
  if (runHere('micromamba', args) !== 0) throw new SetupError(`micromamba failed, see above. ${advice}`);
  return program;
}

/** Installs missing packages with apt-get, as root or through sudo without a password; otherwise says what to do. */
function ensure(checks) {
  const missing = Object.keys(checks).filter((name) => !checks[name]());
  if (missing.length === 0) return;
  const asRoot = rootPrefix();
  if (!isOnPath('apt-get') || asRoot === undefined) {
    throw new SetupError(
      `${missing.join(', ')} not found, and they cannot be installed from here. Please install them ` +
        `(Debian: sudo apt-get install ${missing.join(' ')}) and try again.`,
    );
  }
  console.log(`Installing ${missing.join(', ')} (apt-get) …`);
  // Keep the packages from starting their services: RUNLEVEL applies to init scripts, SYSTEMD_OFFLINE to systemd.
  const env = ['env', 'DEBIAN_FRONTEND=noninteractive', 'RUNLEVEL=1', 'SYSTEMD_OFFLINE=1'];
  const install = [...asRoot, ...env, 'apt-get', 'install', '-y', '-qq', '--no-install-recommends', ...missing];
  const steps = [[...asRoot, ...env, 'apt-get', 'update', '-qq'], install];
  for (const [program, ...args] of steps) {
    if (runHere(program, args) !== 0) {
      throw new SetupError(
        `'${[program, ...args].join(' ')}' failed, see above. Please install ${missing.join(', ')}.`,
      );
    }
  }
  // Disable the new services, so that they don't start at boot.
  const services = missing.filter((name) => SERVICES.includes(name));
  if (services.length === 0 || !isOnPath('systemctl')) return;
  const [program, ...args] = [...asRoot, ...env, 'systemctl', 'disable', ...services];
  runHere(program, args);
}

function succeeds(program, ...args) {
  return spawnSync(program, args, { stdio: 'ignore' }).status === 0;
}

function isOnPath(program) {
  return findProgram(program) !== undefined;
}

/** Returns the absolute path of a program on `PATH`, or undefined. */
export function findProgram(program) {
  const candidates = (process.env.PATH ?? '').split(delimiter).map((dir) => resolve(dir, program));
  return candidates.find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** Returns the prefix that runs a command as root, or undefined if root access is unavailable. */
function rootPrefix() {
  if (process.getuid?.() === 0) return [];
  const canSudo = isOnPath('sudo') && succeeds('sudo', '-n', 'true');
  return canSudo ? ['sudo', '-n'] : undefined;
}
