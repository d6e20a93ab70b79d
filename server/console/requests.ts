/** Routes the console's HTTP requests: static files, `/api/` and `/metrics`. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { hostname } from 'node:os';
import { extname } from 'node:path';
import type { Credentials } from '../client/connection-options.js';
import type { Server } from '../commands/server.js';
import { metricsText } from '../monitoring/metrics/metrics.js';
import { versionText } from '../protocol/product-version.js';
import { HttpError } from '../types/view/http-error.js';
import { handleApiCall } from './api-handlers.js';
import type { LoginInfo } from './api-types.js';
import { isCrossSite, isOwnHost, isProxied } from './cross-site.js';
import files from './files.built.js';
import { type Adopt, InProcessClient } from './in-process-client.js';
import { BODY_BYTES_MAX, LOGIN_BYTES_MAX } from './limits.js';
import { RequestBody } from './request-body.js';
import { ConsoleSession, ConsoleSessions } from './sessions.js';

const API = '/api/';
const TEXT = 'text/plain';
const JSON_TYPE = 'application/json';
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
};

/** Security headers: allow only same-origin scripts and requests, and forbid framing and building HTML from strings. */
const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; " +
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'same-origin',
  'cache-control': 'no-store',
};

const PROTECTED =
  'This node is in protected mode: the user default has no password, so only its own machine is served. ' +
  'Give the node a password with requirepass, or use a tunnel: ssh -L.';

type Reply = readonly [type: string, body: string];

export class Requests {
  readonly #sessions: ConsoleSessions;

  constructor(
    private readonly server: Server,
    private readonly adopt: Adopt,
  ) {
    this.#sessions = new ConsoleSessions(server.timers);
  }

  /** Never rejects. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = request.url?.split('?', 1)[0] ?? '';
    const send = (status: number, [type, body]: Reply): void => {
      const challenge = status === 401 && path === '/metrics' ? { 'www-authenticate': 'Basic realm="cartwheel"' } : {};
      // Close the connection rather than read the rest of a rejected request's body.
      const end = status === 200 || request.complete ? {} : { connection: 'close' };
      response.writeHead(status, { ...HEADERS, ...challenge, ...end, 'content-type': `${type}; charset=utf-8` });
      response.end(body);
    };
    try {
      send(200, await this.#reply(request, path));
    } catch (error) {
      if (error instanceof HttpError) return send(error.status, [TEXT, `${error.message}\n`]);
      this.server.log.warn({ path, reason: String(error) }, 'console request failed');
      send(500, [TEXT, 'Internal error. See the node log.\n']);
    }
  }

  close(): void {
    this.#sessions.endAll();
  }

  async #reply(request: IncomingMessage, path: string): Promise<Reply> {
    const { method, headers, socket } = request;
    const from = isProxied(headers) ? undefined : socket.remoteAddress;
    if (this.server.access.protectedModeError(from) !== undefined) throw new HttpError(403, PROTECTED);
    const isApi = path.startsWith(API);
    if ((isApi || path === '/metrics') && isCrossSite(headers))
      throw new HttpError(403, 'Cross-site requests are not allowed.');
    const methods = isApi ? ['POST'] : ['GET', 'HEAD'];
    if (!methods.includes(method ?? '')) throw new HttpError(405, `Only ${methods.join(' and ')} can be used here.`);
    if (isApi) return [JSON_TYPE, await this.#handleApi(request, path.slice(API.length))];
    if (path === '/metrics') return [`${TEXT}; version=0.0.4`, await this.#metrics(request)];
    const name = path === '/' ? 'index.html' : path.slice(1);
    if (!Object.hasOwn(files, name)) throw new HttpError(404, 'There is no such page. The console is at /');
    return [TYPES[extname(name)] ?? TEXT, files[name] ?? ''];
  }

  async #handleApi(request: IncomingMessage, name: string): Promise<string> {
    // CSRF defence: a cross-site JSON request needs a CORS preflight, which this server never approves.
    if (request.headers['content-type']?.split(';', 1)[0] !== JSON_TYPE) throw new HttpError(415, 'Send JSON.');
    if (name === 'login') return JSON.stringify(await this.#startSession(request));
    const session = this.#sessions.of(/^Bearer (.*)$/.exec(request.headers.authorization ?? '')?.[1] ?? '');
    if (name !== 'logout')
      return session.run(async () => handleApiCall(name, await RequestBody.read(request, BODY_BYTES_MAX), session));
    this.#sessions.end(session.token);
    return '{}';
  }

  async #startSession(request: IncomingMessage): Promise<LoginInfo> {
    const params = await RequestBody.read(request, LOGIN_BYTES_MAX);
    const given = params.has('password');
    const credentials = given ? { user: params.text('user'), password: params.text('password') } : undefined;
    const reports = await this.#logIn(request, credentials);
    const keys = await this.#logIn(request, credentials).catch((error: unknown) => {
      reports.close();
      throw error;
    });
    const session = new ConsoleSession(reports, keys);
    this.#sessions.add(session);
    const { clusterName, databases } = this.server.config;
    const { name: user, needsNoPassword } = reports.user;
    return {
      token: session.token,
      user,
      hasPassword: !needsNoPassword,
      clusterName,
      databases,
      version: versionText(),
    };
  }

  async #metrics(request: IncomingMessage): Promise<string> {
    const client = await this.#logIn(request, basicCredentials(request));
    return metricsText((...words) => client.call(...words), this.server.startedMs).finally(() => client.close());
  }

  async #logIn({ socket, headers }: IncomingMessage, credentials: Credentials | undefined): Promise<InProcessClient> {
    if (socket.remoteAddress === undefined) throw new HttpError(400, 'The connection is closed.');
    const client = new InProcessClient(this.server, this.adopt, socket);
    try {
      await client.logIn(credentials);
      const { announceHost, consoleHosts } = this.server.config;
      const names = ['localhost', hostname(), announceHost, ...consoleHosts];
      if (!client.user.needsNoPassword || isOwnHost(headers, names)) return client;
      throw new HttpError(
        403,
        'Without a password, use an IP address of this node, or add this name to console-hosts.',
      );
    } catch (error) {
      client.close();
      throw error;
    }
  }
}

/** Parses HTTP Basic credentials (RFC 7617). */
function basicCredentials({ headers }: IncomingMessage): Credentials | undefined {
  const [, encoded] = /^Basic (.*)$/i.exec(headers.authorization ?? '') ?? [];
  if (encoded === undefined) return undefined;
  const [user, ...password] = Buffer.from(encoded, 'base64').toString().split(':');
  return { user: user || 'default', password: password.join(':') };
}
