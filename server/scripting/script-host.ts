/** What scripts are, and where they run. */

/** A script; or a function of a library, whose text is in `text`. */
export interface Script {
  /** Of the whole text, with its first line. */
  readonly sha: string;
  readonly text: Buffer;
  readonly functionName?: string;
}

/** A script as a client asks for it. */
export interface AskedScript {
  readonly script: Script;
  readonly keys: readonly Buffer[];
  readonly args: readonly Buffer[];
  /** The whole request. */
  readonly command: readonly Buffer[];
  readonly resp: 2 | 3;
  readonly isReadonly: boolean;
  /** Also when the node is out of memory. */
  readonly writesAnyway: boolean;
}

/** A text that no other script or function has. */
export function nameOf({ sha, functionName }: Script): string {
  return functionName === undefined ? sha : `${sha} ${functionName}`;
}

/** What a library says of one of its functions. */
export interface LibraryFunction {
  readonly name: string;
  readonly description: Buffer | undefined;
  readonly flags: readonly string[];
}

/** Where a script runs. */
export interface ScriptHost {
  /** Runs a command. Returns its reply in RESP, or the reason why the script has to end now. */
  call(args: Buffer[], resp: 2 | 3): Buffer | Stop;
  /** Whether the user may run the command. Undefined: there is no such command. */
  mayRun(args: readonly Buffer[]): boolean | undefined;
  log(level: number, text: string): void;
  /** Is asked now and then. `pause` is only for a script that can: it goes on later. */
  mustStop(look: Look): Stop | 'pause' | undefined;
  /** True if `mustStop` need not be called yet. Unlike that call, this one does not interrupt the interpreter. */
  hasTimeLeft?(): boolean;
}

/** Where a script is. It can't pause in what a function of C has called. `before long work`: what comes next can't be ended. */
export type Look = 'can pause' | 'cannot pause' | 'before long work';

/** `again`: the script needs more keys. `long`: it takes too long for this thread. It has to begin anew for both. */
export type Stop = 'again' | 'long' | { readonly error: string };

/** One run of a script. */
export interface Run {
  readonly host: ScriptHost;
  resp: 2 | 3;
  stop: Stop | undefined;
}

/** What may be done where no script runs: nothing. */
const NOBODY: ScriptHost = {
  call: () => ({ error: 'ERR redis.call can not be called while a script is loaded' }),
  mayRun: () => undefined,
  log: () => undefined,
  mustStop: () => undefined,
};

/** How often the host may be asked while the code of a library runs. So a library loads on all nodes or on none, however busy they are. */
const LOOKS_MAX = 100;

export function noRun(): Run {
  return { host: NOBODY, resp: 2, stop: undefined };
}

/** The code of a library runs. It may only write to the log. */
export function loadingRun(log: ScriptHost['log']): Run {
  let looks = 0;
  const mustStop = (look: Look): Stop | undefined =>
    look === 'before long work' || ++looks > LOOKS_MAX ? { error: 'ERR FUNCTION LOAD timeout' } : undefined;
  return { host: { ...NOBODY, log, mustStop }, resp: 2, stop: undefined };
}
