/** An API server that restarts may deny valid tokens until it has loaded its keys and roles. */
const UNINSTALL_MS = 60_000;

/** Tells an uninstall, which deletes the service account, from a brief denial by the Kubernetes API. */
export class Denial {
  #sinceMs: number | undefined;

  /** Records the outcome of a request. Returns whether all requests have been denied for long enough. */
  meansUninstall(isDenied: boolean, nowMs: number): boolean {
    this.#sinceMs = isDenied ? (this.#sinceMs ?? nowMs) : undefined;
    return this.#sinceMs !== undefined && nowMs - this.#sinceMs >= UNINSTALL_MS;
  }
}
