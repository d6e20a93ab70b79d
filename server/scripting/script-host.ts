/** Types for scripts and for the host that runs their commands. */

/** A script or a library function. For a function, `text` is the library's source. */
export interface Script {
  /** SHA-1 of the full source, including the shebang. */
  readonly sha: string;
  readonly text: Buffer;
  readonly functionName?: string;
}

/** A client's request to run a script. */
export interface ScriptRequest {
  readonly script: Script;
  readonly keys: readonly Buffer[];
  readonly args: readonly Buffer[];
  /** The whole request. */
  readonly command: readonly Buffer[];
  readonly resp: 2 | 3;
  readonly isReadonly: boolean;
  /** Whether the script may write while the node is out of memory. */
  readonly allowsOom: boolean;
}

/** Returns a unique identifier for a script or function. */
export function nameOf({ sha, functionName }: Script): string {
  return functionName === undefined ? sha : `${sha} ${functionName}`;
}

/** The metadata that a library registers for a function. */
export interface LibraryFunction {
  readonly name: string;
  readonly description: Buffer | undefined;
  readonly flags: readonly string[];
}

/** The server's interface to a running script. */
export interface ScriptHost {
  /** Runs a command. Returns its RESP reply, or the reason why the script must stop. */
  call(args: Buffer[], resp: 2 | 3, canPause?: boolean): Buffer | Stop;
  /**
   * After a `call` with `canPause` has returned 'again': whether the script should pause instead, and repeat the call
   * when it resumes.
   */
  readonly isWaiting?: boolean;
  /** Whether the user may run the command. Returns undefined for an unknown command. */
  mayRun(args: readonly Buffer[]): boolean | 'arity' | undefined;
  log(level: number, text: string): void;
  /** Polled while the script runs. May return 'pause' only at a 'can pause' point. */
  mustStop(point: InterruptPoint): Stop | 'pause' | undefined;
  /** True if `mustStop` need not be called yet. Unlike that call, this one does not interrupt the interpreter. */
  hasTimeLeft?(): boolean;
}

/**
 * The script's state when the host is polled. It cannot pause in code called from a C function. `before long work`
 * precedes a slow operation that cannot be interrupted.
 */
export type InterruptPoint = 'can pause' | 'cannot pause' | 'before long work';

/**
 * Why a script stops early. `again`: it needs more keys. `long`: it is too slow for the main thread. Both restart it
 * from the beginning.
 */
export type Stop = 'again' | 'long' | { readonly error: string };

/** One run of a script. */
export interface Run {
  readonly host: ScriptHost;
  resp: 2 | 3;
  stop: Stop | undefined;
}

/** The host used while no script is running. Rejects all commands. */
const NULL_HOST: ScriptHost = {
  call: () => ({ error: 'ERR redis.call can not be called while a script is loaded' }),
  mayRun: () => undefined,
  log: () => undefined,
  mustStop: () => undefined,
};

/**
 * Limits library loading by hook calls instead of time, so that a library loads on all nodes or none, regardless of
 * their load.
 */
const LOAD_CHECKS_MAX = 100;

export function noRun(): Run {
  return { host: NULL_HOST, resp: 2, stop: undefined };
}

/** Creates the run for loading a library, which may only write to the log. */
export function loadingRun(log: ScriptHost['log']): Run {
  let checks = 0;
  const mustStop = (point: InterruptPoint): Stop | undefined =>
    point === 'before long work' || ++checks > LOAD_CHECKS_MAX ? { error: 'ERR FUNCTION LOAD timeout' } : undefined;
  return { host: { ...NULL_HOST, log, mustStop }, resp: 2, stop: undefined };
}
