/** Fixtures for the console tests: real nodes with the console enabled, and browser tabs. */
import { request } from 'node:http';
import type { ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import type { Browser, Page } from 'playwright-core';
import { freePorts } from '../../../scripts/harness/processes/ports.js';
import type { LoginInfo } from '../../../server/console/api-types.js';
import { READY_MS, TestCluster } from '../processes.js';

export interface ConsoleCluster {
  readonly cluster: TestCluster;
  readonly consolePorts: readonly number[];
  /** URL of the first node's console. */
  readonly address: string;
  readonly client: Redis;
}

export async function startConsoleCluster(
  t: ExecutionContext,
  nodeCount: number,
  ...args: string[]
): Promise<ConsoleCluster> {
  const consolePorts = await freePorts(nodeCount);
  const argsOf = (index: number): string[] => ['--console-port', String(consolePorts[index])];
  const cluster = await TestCluster.start({ nodeCount, args, argsOf });
  // Otherwise ioredis sends a subcommand that Redis also rejects, which would count as a client error.
  const client = new Redis({ port: cluster.node(0).port, maintNotifications: 'disabled' }).on('error', () => undefined);
  t.teardown(async () => {
    client.disconnect();
    await cluster.close();
  });
  return { cluster, consolePorts, address: `http://127.0.0.1:${consolePorts[0]}/`, client };
}

export type Headers = Readonly<Record<string, string>>;

/** Sends a GET, or a JSON POST if `body` is given. */
export function httpRequest(
  url: string,
  body?: unknown,
  headers: Headers = {},
): Promise<{ status: number; text: string }> {
  const post = body === undefined ? {} : { method: 'POST' };
  return new Promise((resolve, reject) => {
    const options = { ...post, agent: false, headers: { 'content-type': 'application/json', ...headers } };
    request(url, options, async (response) => {
      resolve({ status: response.statusCode ?? 0, text: Buffer.concat(await response.toArray()).toString() });
    })
      .on('error', reject)
      .end(typeof body === 'string' ? body : JSON.stringify(body));
  });
}

export async function logIn(address: string, credentials = {}) {
  const { token } = JSON.parse((await httpRequest(`${address}api/login`, credentials)).text) as LoginInfo;
  return (name: string, body: unknown = {}, headers: Headers = {}) =>
    httpRequest(`${address}api/${name}`, body, { authorization: `Bearer ${token}`, ...headers });
}

/**
 * Opens a tab. The test fails if the page throws, violates its Content Security Policy, opens a dialog or contacts
 * another host.
 */
export async function openTab(t: ExecutionContext, browser: Browser, width = 1280): Promise<Page> {
  const page = await browser.newPage({ viewport: { width, height: 800 } });
  page.setDefaultTimeout(READY_MS);
  page.on('pageerror', (error) => t.fail(String(error.stack)));
  page.on('dialog', () => t.fail('a dialog was opened'));
  page.on('console', (message) => /Content.Security.Policy|Trusted/.test(message.text()) && t.fail(message.text()));
  // The page keeps polling after the test ends, when even a passing assertion would fail the test. So only `t.fail` is
  // used.
  page.on('request', (request) => new URL(request.url()).hostname === '127.0.0.1' || t.fail(request.url()));
  t.teardown(() => page.close());
  return page;
}

/** Waits until the card with this title shows the text. */
export function waitForCard(page: Page, title: string, text: string | RegExp): Promise<void> {
  const card = page.locator('.card', { has: page.getByRole('heading', { name: title, exact: true }) });
  return card.filter({ hasText: text }).waitFor();
}

export function waitForVerdict(page: Page, text: string): Promise<void> {
  return page.locator('.verdict', { hasText: text }).waitFor();
}

/** Writes the values as siblings of one key. */
export async function writeSiblings(client: Redis, key: string, values: readonly (string | Buffer)[]): Promise<void> {
  const [token] = (await client.call('GET', key, 'CONTEXT')) as [string];
  for (const value of values) await client.call('SET', key, value, 'CONTEXT', token);
}
