/** Decides when a client asks its home node for the routes, and whether they are valid for its connection. */
import type { Command, Redis } from 'ioredis';
import { KnownScripts } from './known-scripts.js';
import { DENIAL_MS, DENIALS_MAX, REFRESH_COMMANDS, REFRESH_MS, URGENT_REFRESH_MS } from './limits.js';
import { parseRoutes, type Routes } from './routes.js';

/** By user and configured address, when the routes may be requested again. Every denial is recorded in `ACL LOG`. */
const deniedUntilMs = new Map<string, number>();

export class Discovery {
  readonly scripts = new KnownScripts();
  /** The last routes, even if they are no longer valid. */
  known: Routes | undefined;
  /** Defined while commands may be sent to other nodes. */
  valid: Routes | undefined;
  /** When the last routes arrived. */
  knownSinceMs = 0;
  /** False if the server is known to have no routes for this connection. */
  isOffered = true;
  /** The request in flight. */
  request: Command | undefined;
  #version = 0;
  #isUrgent = false;
  #commands = 0;
  #askedMs = 0;

  constructor(
    private readonly Plain: typeof Redis,
    private readonly home: Redis,
    private readonly onRoutes: (routes: Routes) => void,
  ) {}

  /** Call when the connection's database, user or mode may change. Only the node knows whether it did. */
  invalidate(): void {
    this.valid = undefined;
    this.#version++;
    this.hurry();
  }

  hurry(): void {
    this.#isUrgent = true;
  }

  /** HOT PATH. Counts a command, and returns whether the routes should be requested first. */
  isDue(): boolean {
    if (++this.#commands < REFRESH_COMMANDS) return false;
    this.#commands = 0;
    const periodMs = this.#isUrgent || this.scripts.hasQuestions ? URGENT_REFRESH_MS : REFRESH_MS;
    return performance.now() - this.#askedMs >= periodMs;
  }

  /** Returns the command to send on the home connection, if any. */
  ask(): Command | undefined {
    if (!this.isOffered || this.request !== undefined) return undefined;
    this.#askedMs = performance.now();
    this.#isUrgent = false;
    if (this.#askedMs < (deniedUntilMs.get(this.#account()) ?? 0)) return undefined;
    const [shas, learn] = this.scripts.ask();
    const version = this.#version;
    const command = new this.Plain.Command('dynamo', ['routes', ...shas]);
    this.request = command;
    // Only the command's own `resolve` stops the timer of `commandTimeout`, which would keep the process alive.
    command.setTimeout = () => undefined;
    // Not through the promise: the routes must apply before the application sees a later reply.
    command.resolve = (text) => {
      this.request = undefined;
      const routes = parseRoutes(text);
      if (routes === undefined) return this.#refused();
      learn(routes.reply.scripts);
      this.#adopt(routes, version === this.#version);
    };
    command.reject = ({ message }) => {
      this.request = undefined;
      if (message.startsWith('NOPERM')) this.#denied();
      else if (/^ERR .*(unknown|unsupported)/i.test(message)) this.#refused();
    };
    return command;
  }

  #adopt(routes: Routes, isCurrent: boolean): void {
    const { maySpread, user, nodes } = routes.reply;
    // Links log in with the options, which an `AUTH` command does not change.
    const isSameUser = user === (this.home.options.username || 'default');
    this.known = routes;
    this.knownSinceMs = performance.now();
    this.valid = isCurrent && maySpread && isSameUser && nodes.length > 1 ? routes : undefined;
    this.onRoutes(routes);
  }

  #refused(): void {
    this.isOffered = false;
    this.valid = undefined;
  }

  #denied(): void {
    if (deniedUntilMs.size >= DENIALS_MAX) deniedUntilMs.clear();
    deniedUntilMs.set(this.#account(), performance.now() + DENIAL_MS);
    this.valid = undefined;
  }

  #account(): string {
    const { host, port, username } = this.home.options;
    return `${username}@${host}:${port}`;
  }
}
