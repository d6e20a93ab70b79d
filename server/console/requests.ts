/** Answers what comes to the console's port: the files of the page, its questions under `/api/`, and `/metrics`. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { hostname } from 'node:os';
import { extname } from 'node:path';
import type { Credentials } from '../client/ask-node.js';
import type { Server } from '../commands/server.js';
import { metricsText } from '../monitoring/metrics/metrics.js';
import { versionText } from '../protocol/product-version.js';
import { answerOf } from './answers.js';
import type { Welcome } from './api-fields.js';
import files from './files.built.js';
import { type Adopt, InsideClient } from './inside-client.js';
import { BODY_BYTES_MAX, LOGIN_BYTES_MAX } from './limits.js';
import { isOfOtherSite, isOwnHost, isPassedOn } from './other-sites.js';
import { Question } from './question.js';
import { Refusal } from './refusal.js';
import { Visit, Visits } from './visits.js';

const API = '/api/';
const TEXT = 'text/plain';
const JSON_TYPE = 'application/json';
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
};

/** The page runs only its own script, makes no HTML of strings, talks only to its node, and stands in no frame. */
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
  readonly #visits: Visits;

  constructor(
    private readonly server: Server,
    private readonly adopt: Adopt,
  ) {
    this.#visits = new Visits(server.timers);
  }

  /** Never rejects. */
  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = request.url?.split('?', 1)[0] ?? '';
    const send = (status: number, [type, body]: Reply): void => {
      const challenge = status === 401 && path === '/metrics' ? { 'www-authenticate': 'Basic realm="cartwheel"' } : {};
      // What is left of a refused body is not read.
      const end = status === 200 || request.complete ? {} : { connection: 'close' };
      response.writeHead(status, { ...HEADERS, ...challenge, ...end, 'content-type': `${type}; charset=utf-8` });
      response.end(body);
    };
    try {
      send(200, await this.#reply(request, path));
    } catch (error) {
      if (error instanceof Refusal) return send(error.status, [TEXT, `${error.message}\n`]);
      this.server.log.warn({ path, reason: String(error) }, 'the console could not answer');
      send(500, [TEXT, 'The node could not answer. Its log says why.\n']);
    }
  }

  close(): void {
    this.#visits.endAll();
  }

  async #reply(request: IncomingMessage, path: string): Promise<Reply> {
    const { method, headers, socket } = request;
    const from = isPassedOn(headers) ? undefined : socket.remoteAddress;
    if (this.server.access.doorFault(from) !== undefined) throw new Refusal(403, PROTECTED);
    const isApi = path.startsWith(API);
    if ((isApi || path === '/metrics') && isOfOtherSite(headers)) throw new Refusal(403, 'Another site has asked.');
    const methods = isApi ? ['POST'] : ['GET', 'HEAD'];
    if (!methods.includes(method ?? '')) throw new Refusal(405, `Only ${methods.join(' and ')} can be used here.`);
    if (isApi) return [JSON_TYPE, await this.#answer(request, path.slice(API.length))];
    if (path === '/metrics') return [`${TEXT}; version=0.0.4`, await this.#metrics(request)];
    const name = path === '/' ? 'index.html' : path.slice(1);
    if (!Object.hasOwn(files, name)) throw new Refusal(404, 'There is no such page. The console is at /');
    return [TYPES[extname(name)] ?? TEXT, files[name] ?? ''];
  }

  async #answer(request: IncomingMessage, name: string): Promise<string> {
    // Browsers send this type to another site only if that agrees, which this one never does.
    if (request.headers['content-type']?.split(';', 1)[0] !== JSON_TYPE) throw new Refusal(415, 'Send JSON.');
    if (name === 'login') return JSON.stringify(await this.#welcome(request));
    const visit = this.#visits.of(/^Bearer (.*)$/.exec(request.headers.authorization ?? '')?.[1] ?? '');
    if (name !== 'logout')
      return visit.run(async () => answerOf(name, await Question.read(request, BODY_BYTES_MAX), visit));
    this.#visits.end(visit.token);
    return '{}';
  }

  async #welcome(request: IncomingMessage): Promise<Welcome> {
    const question = await Question.read(request, LOGIN_BYTES_MAX);
    const given = question.has('password');
    const credentials = given ? { user: question.text('user'), password: question.text('password') } : undefined;
    const reports = await this.#logIn(request, credentials);
    const keys = await this.#logIn(request, credentials).catch((error: unknown) => {
      reports.close();
      throw error;
    });
    const visit = new Visit(reports, keys);
    this.#visits.add(visit);
    const { clusterName, databases } = this.server.config;
    const { name: user, needsNoPassword } = reports.user;
    return { token: visit.token, user, hasPassword: !needsNoPassword, clusterName, databases, version: versionText() };
  }

  async #metrics(request: IncomingMessage): Promise<string> {
    const client = await this.#logIn(request, basicCredentials(request));
    return metricsText((...words) => client.ask(...words)).finally(() => client.close());
  }

  async #logIn({ socket, headers }: IncomingMessage, credentials: Credentials | undefined): Promise<InsideClient> {
    if (socket.remoteAddress === undefined) throw new Refusal(400, 'The connection is closed.');
    const client = new InsideClient(this.server, this.adopt, socket);
    try {
      await client.logIn(credentials);
      const { announceHost, consoleHosts } = this.server.config;
      const names = ['localhost', hostname(), announceHost, ...consoleHosts];
      if (!client.user.needsNoPassword || isOwnHost(headers, names)) return client;
      throw new Refusal(403, 'Without a password, use an IP address of this node, or add this name to console-hosts.');
    } catch (error) {
      client.close();
      throw error;
    }
  }
}

/** RFC 7617. */
function basicCredentials({ headers }: IncomingMessage): Credentials | undefined {
  const [, encoded] = /^Basic (.*)$/i.exec(headers.authorization ?? '') ?? [];
  if (encoded === undefined) return undefined;
  const [user, ...password] = Buffer.from(encoded, 'base64').toString().split(':');
  return { user: user || 'default', password: password.join(':') };
}
