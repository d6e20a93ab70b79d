/** How the page asks its node. The login lasts as long as the tab. */
import { useEffect, useState } from 'preact/hooks';
import type { Api, Welcome } from '../api-fields.js';

const KEPT = 'cartwheel login';
const ANSWER_MS = 60_000;

/** `status`: of HTTP; 0 if no answer has come. */
export class AskFault extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

/** Tells `end` when the node does not know the login any more. */
export const login = new EventTarget();

export function keptLogin(): Welcome | undefined {
  return JSON.parse(sessionStorage.getItem(KEPT) ?? 'null') ?? undefined;
}

export function keepLogin(welcome: Welcome | undefined): void {
  sessionStorage.setItem(KEPT, JSON.stringify(welcome ?? null));
}

/** Rejects with an `AskFault`. */
export async function ask<Name extends keyof Api>(
  name: Name,
  question: Api[Name][0],
  withinMs = ANSWER_MS,
): Promise<Api[Name][1]> {
  const token = keptLogin()?.token ?? '';
  const unanswered = (): never => {
    throw new AskFault(0, 'This node does not answer.');
  };
  const response = await fetch(`api/${name}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
    body: JSON.stringify(question),
    signal: AbortSignal.timeout(withinMs),
  }).catch(unanswered);
  if (response.ok) return response.json().catch(unanswered);
  if (response.status === 401 && name !== 'login' && token === keptLogin()?.token)
    login.dispatchEvent(new Event('end'));
  throw new AskFault(response.status, (await response.text().catch(unanswered)).trim());
}

export interface LatestAnswer<Answer> {
  /** The latest answer, also if a later question has failed. */
  readonly answer?: Answer;
  readonly fault?: AskFault;
}

/**
 * Asks now and when `inputs` change. With `pauseMs`, again and again with that pause, but not while the tab is hidden.
 * `question` gets the previous answer to the same inputs.
 */
export function useAsked<Answer>(
  question: (previous: Answer | undefined) => Promise<Answer>,
  inputs: readonly unknown[],
  pauseMs?: number | ((answer: Answer | undefined) => number),
): LatestAnswer<Answer> {
  const subject = JSON.stringify(inputs);
  const [asked, setAsked] = useState<LatestAnswer<Answer> & { readonly subject?: string }>({});
  useEffect(() => {
    const ended = new AbortController();
    let answer: Answer | undefined;
    let timer = 0;
    const round = async (): Promise<void> => {
      let fault: AskFault | undefined;
      try {
        answer = await question(answer);
      } catch (error) {
        fault = error instanceof AskFault ? error : new AskFault(500, String(error));
      }
      if (ended.signal.aborted) return;
      // What the user may not see any more goes. Asking on would fill ACL LOG.
      const isRefused = fault?.status === 403;
      setAsked({ subject, answer: isRefused ? undefined : answer, fault });
      if (pauseMs === undefined || isRefused) return;
      timer = setTimeout(whenSeen, typeof pauseMs === 'number' ? pauseMs : pauseMs(answer));
    };
    const whenSeen = (): void => {
      if (document.hidden)
        document.addEventListener('visibilitychange', whenSeen, { once: true, signal: ended.signal });
      else void round();
    };
    void round();
    return () => {
      ended.abort();
      clearTimeout(timer);
    };
  }, [subject]);
  return asked.subject === subject ? asked : {};
}
