/** Validates the argument of `start()`, and derives each node's options. The nodes validate those. */
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

type Options = Readonly<Record<string, unknown>>;

const NODES_MAX = 16;
/** Fewer than the default, because a restarted node refills them in turn. */
const MEMORY_PARTITIONS = 32;

interface NodePlan {
  /** The command line, without the default ports and the list of peers. */
  readonly argv: readonly string[];
  /** The port for clients, if the options name one. */
  readonly port: number | undefined;
}

export interface StartPlan {
  readonly nodes: readonly NodePlan[];
  /** Holds the nodes' `dir`. Unless `keepsData`, it exists only if a node has written a file there. */
  readonly root: string;
  readonly keepsData: boolean;
  /** Whether an earlier `start()` has left data in `root`. */
  readonly hasData: boolean;
  /** The file to load, and the directories that this creates. */
  readonly rdb: { readonly path: string; readonly storeDirs: readonly string[] } | undefined;
}

export function planStart(given: unknown): StartPlan {
  if (!isRecord(given)) throw new TypeError('start() takes an object, as in start({ nodes: 3 })');
  const { nodes = 1, dir, rdb, options = {}, ...unknown } = given;
  const [name] = Object.keys(unknown);
  if (name !== undefined) throw new TypeError(`start() has no '${name}': server options belong in 'options'`);
  if (typeof nodes !== 'number' || !Number.isInteger(nodes) || nodes < 1 || nodes > NODES_MAX)
    throw new RangeError(`'nodes' must be a whole number from 1 to ${NODES_MAX}`);
  if (dir !== undefined && (typeof dir !== 'string' || dir === '')) throw new TypeError("'dir' must be a path");
  if (rdb !== undefined && (typeof rdb !== 'string' || rdb === '')) throw new TypeError("'rdb' must be a path");
  const root = resolve(dir ?? join(tmpdir(), `cartwheel-${randomBytes(8).toString('hex')}`));
  const stored = storedNodeCount(root);
  if (stored > 0 && stored !== nodes) throw new Error(`${root} holds the data of start({ nodes: ${stored} })`);
  if (stored > 0 && rdb !== undefined) throw new Error(`${root} already holds data, so 'rdb' cannot be loaded`);
  const dirs = Array.from({ length: nodes }, (_, index) => (nodes === 1 ? root : join(root, `node-${index}`)));
  const secret = randomBytes(16).toString('hex');
  const plans = dirs.map((nodeDir, index): NodePlan => {
    const own = checked(typeof options === 'function' ? options(index) : options, nodes, dir);
    const argv = argvOf({
      ...(dir === undefined && { storage: 'memory' }),
      ...(nodes > 1 && !('cluster-secret-file' in own) && { 'cluster-secret': secret }),
      ...(nodes > 1 && dir === undefined && { partitions: MEMORY_PARTITIONS }),
      ...own,
      ...resolved(own, 'logfile'),
      ...(dir === undefined && resolved(own, 'unixsocket')),
      dir: nodeDir,
    });
    return { argv, port: [own.port, own['tls-port']].map(Number).find((port) => Number.isInteger(port) && port > 0) };
  });
  const storeDirs = nodes === 1 ? [join(root, 'store')] : dirs;
  const file = rdb === undefined ? undefined : { path: resolve(rdb), storeDirs };
  return { nodes: plans, root, keepsData: dir !== undefined, hasData: stored > 0, rdb: file };
}

/** Makes the option's path relative to the application's working directory, instead of the node's `dir`. */
function resolved(own: Options, name: string): Options {
  const path = own[name];
  return typeof path === 'string' && path !== '' ? { [name]: resolve(path) } : {};
}

function storedNodeCount(root: string): number {
  if (!existsSync(root)) return 0;
  return existsSync(join(root, 'store')) ? 1 : readdirSync(root).filter((name) => /^node-\d+$/.test(name)).length;
}

/** Returns the options that have a value, by their lower-case names. */
function checked(options: unknown, nodes: number, dir: string | undefined): Options {
  if (!isRecord(options)) throw new TypeError("'options' must be an object, or a function that returns one");
  const own: Options = Object.fromEntries(
    Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [[name.toLowerCase(), value]])),
  );
  if ('dir' in own) throw new TypeError("'dir' belongs beside 'options', as in start({ dir })");
  if (dir === undefined && String(own.storage).toLowerCase() === 'rocksdb')
    throw new TypeError("option 'storage' is 'rocksdb', which needs start({ dir })");
  if (nodes > 1 && ('peers' in own || 'seeds' in own))
    throw new TypeError("options 'peers' and 'seeds' need start({ nodes: 1 }): several nodes form their own cluster");
  // The system would choose another port at each restart, so `start()` chooses. Beside these, 0 turns `port` off.
  const hasOtherListener = Number(own['tls-port']) > 0 || Boolean(own.unixsocket);
  const chosen = hasOtherListener ? ['peer-port'] : ['peer-port', 'port'];
  return Object.fromEntries(
    Object.entries(own).filter(([name, value]) => !chosen.includes(name) || `${value}` !== '0'),
  );
}

function argvOf(options: Options): string[] {
  return Object.entries(options).flatMap(([name, values]) =>
    [values].flat().map((value) => {
      if (typeof value === 'boolean') return `--${name}=${value ? 'yes' : 'no'}`;
      if (typeof value === 'string' || typeof value === 'number') return `--${name}=${value}`;
      throw new TypeError(`option '${name}' must be a string, a number, a boolean or an array of strings`);
    }),
  );
}

/** Excludes arrays, maps and promises, also those of another realm, as under Jest. */
function isRecord(value: unknown): value is Options {
  return Object.prototype.toString.call(value) === '[object Object]';
}
