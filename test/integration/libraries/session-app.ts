/** A web app whose users log in: express-session over connect-redis, without a framework. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { RedisStore } from 'connect-redis';
import session from 'express-session';

declare module 'express-session' {
  interface SessionData {
    user: string;
    visits: number;
  }
}

const COOKIE_MS = 600_000;

export interface SessionApp {
  readonly url: string;
  close(): void;
}

/**
 * Starts the app. `/login?NAME` creates a session, `/visit` increments its visit count, `/logout` destroys it, and `/`
 * only reads it. Each route responds with the user and the visit count, or with 500 and the error. A request that
 * changes nothing still refreshes the session's TTL.
 */
export async function startSessionApp(store: RedisStore): Promise<SessionApp> {
  const sessions = session({
    store,
    secret: 'a secret of this test',
    resave: false,
    saveUninitialized: false,
    cookie: { maxAge: COOKIE_MS },
  });
  const server = createServer((incoming, outgoing) => {
    // The packages' types require Express's request and response, although their code does not.
    const request = incoming as Parameters<typeof sessions>[0];
    const response = outgoing as Parameters<typeof sessions>[1];
    sessions(request, response, (error: unknown) => {
      if (error === undefined) respond(request, response);
      else response.writeHead(500).end(String(error));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${port}`,
    close: () => {
      server.closeAllConnections();
      server.close();
    },
  };
}

type Request = IncomingMessage & { session: session.Session & Partial<session.SessionData> };

function respond(request: Request, response: ServerResponse): void {
  const [path, name] = (request.url ?? '').split('?');
  const { session: own } = request;
  if (path === '/login') {
    own.user = name ?? '';
    own.visits = 0;
  }
  if (path === '/visit') own.visits = (own.visits ?? 0) + 1;
  const text = JSON.stringify([own.user ?? null, own.visits ?? null]);
  if (path !== '/logout') {
    response.end(text);
    return;
  }
  own.destroy((error: unknown) => {
    if (error === undefined || error === null) response.end('[null,null]');
    else response.writeHead(500).end(String(error));
  });
}

/** An HTTP client that keeps its cookie, like a browser. */
export class Visitor {
  #cookie = '';

  /** Returns the parsed JSON response. Rejects with the response body unless the status is 200. */
  async get(url: string): Promise<unknown> {
    const response = await fetch(url, { headers: this.#cookie === '' ? {} : { cookie: this.#cookie } });
    const text = await response.text();
    if (response.status !== 200) throw new Error(text);
    const [cookie] = response.headers.getSetCookie();
    if (cookie !== undefined) this.#cookie = cookie.split(';', 1)[0] ?? '';
    return JSON.parse(text);
  }
}
