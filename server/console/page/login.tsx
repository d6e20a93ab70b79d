import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Api, Welcome } from '../api-fields.js';
import { AskFault, ask, keepLogin, keptLogin, login } from './ask.js';

/** Shows its children to somebody who is logged in, and to others a form. Where no password is needed, nobody sees the form. */
export function LoggedIn({ children }: { children: (welcome: Welcome, logOut: () => void) => ComponentChildren }) {
  const [welcome, setWelcome] = useState(keptLogin);
  /** Undefined until it is known that a form is needed. */
  const [fault, setFault] = useState<string>();
  const become = (next: Welcome | undefined, reason = ''): void => {
    keepLogin(next);
    setWelcome(next);
    setFault(reason);
  };
  const logIn = (credentials: Api['login'][0], ifNeeded = ''): Promise<void> =>
    ask('login', credentials).then(become, (error: unknown) => {
      const isRefused = error instanceof AskFault && error.status === 401;
      become(undefined, isRefused ? ifNeeded : error instanceof Error ? error.message : String(error));
    });
  useEffect(() => {
    if (keptLogin() === undefined) void logIn({});
    login.addEventListener('end', () => {
      keepLogin(undefined);
      void logIn({}, 'Your login has ended.');
    });
  }, []);
  if (welcome !== undefined) {
    const logOut = (): void => become(undefined);
    return children(welcome, () => void ask('logout', {}).then(logOut, logOut));
  }
  if (fault === undefined) return null;
  return (
    <form
      class="card login"
      onSubmit={(event) => {
        event.preventDefault();
        const fields = new FormData(event.currentTarget);
        const credentials = { user: String(fields.get('user') || 'default'), password: String(fields.get('password')) };
        void logIn(credentials, 'Wrong user or password, or the user is off.');
      }}
    >
      <h1 class="brand">
        <img src="icon.svg" alt="" />
        Cartwheel
      </h1>
      <p class="quiet">Log in as with AUTH.</p>
      <label>
        User
        <input name="user" placeholder="default" autocomplete="username" autocapitalize="none" />
      </label>
      <label>
        Password
        <input name="password" type="password" autocomplete="current-password" />
      </label>
      {fault !== '' && (
        <p class="fault" role="alert">
          {fault}
        </p>
      )}
      <button type="submit" class="main">
        Log in
      </button>
    </form>
  );
}
