/** The browser's API client. The login is kept in `sessionStorage`, so it lasts until the tab closes. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Api, LoginInfo } from '../api-types.js';

const STORAGE_KEY = 'cartwheel login';
const DEFAULT_TIMEOUT_MS = 60_000;

/** A failed API call. `status` is the HTTP status, or 0 if there was no response. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

/** Emits `end` when the node no longer accepts the session token. */
export const login = new EventTarget();

export function storedLogin(): LoginInfo | undefined {
  return JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? 'null') ?? undefined;
}

export function storeLogin(welcome: LoginInfo | undefined): void {
  sessionStorage.setItem(STORAGE_KEY, JSON.stringify(welcome ?? null));
}

/** Calls an API endpoint. Rejects with an `ApiError`. */
export async function callApi<Name extends keyof Api>(
  name: Name,
  request: Api[Name][0],
  timeoutMs = DEFAULT_TIMEOUT_MS,
): Promise<Api[Name][1]> {
  const token = storedLogin()?.token ?? '';
  const throwUnreachable = (): never => {
    throw new ApiError(0, 'This node is not responding.');
  };
  const response = await fetch(`api/${name}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
    body: JSON.stringify(request),
    signal: AbortSignal.timeout(timeoutMs),
  }).catch(throwUnreachable);
  if (response.ok) return response.json().catch(throwUnreachable);
  if (response.status === 401 && name !== 'login' && token === storedLogin()?.token)
    login.dispatchEvent(new Event('end'));
  throw new ApiError(response.status, (await response.text().catch(throwUnreachable)).trim());
}

export interface QueryState<Data> {
  /** The last successful response, kept even if a later request failed. */
  readonly data?: Data;
  readonly failure?: ApiError;
}

/**
 * Runs `request` on mount and whenever `inputs` change. With `intervalMs`, also polls while the tab is visible.
 * `request` receives the previous response for the same inputs. Polling ends when `intervalMs` returns undefined.
 */
export function useQuery<Data>(
  request: (previous: Data | undefined) => Promise<Data>,
  inputs: readonly unknown[],
  intervalMs?: number | ((data: Data | undefined) => number | undefined),
): QueryState<Data> {
  const subject = JSON.stringify(inputs);
  const [state, setState] = useState<QueryState<Data> & { readonly subject?: string }>({});
  useEffect(() => {
    const ended = new AbortController();
    let data: Data | undefined;
    let timer = 0;
    const poll = async (): Promise<void> => {
      let failure: ApiError | undefined;
      try {
        data = await request(data);
      } catch (error) {
        failure = error instanceof ApiError ? error : new ApiError(500, String(error));
      }
      if (ended.signal.aborted) return;
      // On a permission error, clear the data and stop polling, which would flood `ACL LOG`.
      const isRefused = failure?.status === 403;
      setState({ subject, data: isRefused ? undefined : data, failure });
      const delayMs = typeof intervalMs === 'function' ? intervalMs(data) : intervalMs;
      if (delayMs !== undefined && !isRefused) timer = setTimeout(whenVisible, delayMs);
    };
    const whenVisible = (): void => {
      if (document.hidden)
        document.addEventListener('visibilitychange', whenVisible, { once: true, signal: ended.signal });
      else void poll();
    };
    void poll();
    return () => {
      ended.abort();
      clearTimeout(timer);
    };
  }, [subject]);
  return state.subject === subject ? state : {};
}

/** Like `useQuery`, but also runs when `reloads` changes, and keeps the old data meanwhile, so that focus is not lost. */
export function useReloadedQuery<Data>(
  request: (previous: Data | undefined) => Promise<Data>,
  inputs: readonly unknown[],
  reloads: number,
  intervalMs?: (data: Data | undefined) => number | undefined,
): QueryState<Data> & { readonly isLoading: boolean } {
  const subject = JSON.stringify(inputs);
  const state = useQuery(request, [subject, reloads], intervalMs);
  const isLoading = (state.data ?? state.failure) === undefined;
  const last = useRef({ subject, state });
  if (last.current.subject !== subject || !isLoading) last.current = { subject, state };
  return { ...last.current.state, isLoading };
}
