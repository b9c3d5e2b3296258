/// The sign-in form, for a password, a token or single sign-on. The node responds with an HttpOnly cookie.
import { useState } from 'preact/hooks';
import { type Refusal, send, useAnswer } from '../node';
import { startSignOn } from '../sso';
import { Command, Logo, Trouble } from './small';

interface Props {
  ways: string[];
  /// The error of the single sign-on or the sign-out that led here.
  failure?: Refusal;
  done: () => void;
  cancel?: () => void;
}

export function SignIn({ ways, failure, done, cancel }: Props) {
  const { value: sso } = useAnswer(() => send<{ issuer?: string }>('GET', 'v1/sso'), []);
  const [hasToken, setToken] = useState(!ways.includes('password'));
  const [error, setError] = useState(failure);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    send('POST', 'v1/sign-in', Object.fromEntries(form)).then(done, setError);
  };
  return (
    <main class="alone">
      <h1 class="line">
        <Logo />
        Sign in to DLog
      </h1>
      {sso?.issuer && (
        <button type="button" class="main" onClick={() => startSignOn().catch(setError)}>
          Continue with single sign-on
        </button>
      )}
      <form class="fields" key={hasToken} onSubmit={submit}>
        {hasToken ? (
          <label class="stack">
            Token
            <input name="token" type="password" required autofocus autocomplete="off" />
          </label>
        ) : (
          <>
            <label class="stack">
              User
              <input name="user" required autofocus autocomplete="username" autocapitalize="none" />
            </label>
            <label class="stack">
              Password
              <input name="password" type="password" required autocomplete="current-password" />
            </label>
          </>
        )}
        {error && <Trouble error={error} />}
        <div class="line">
          <button type="submit" class={sso?.issuer ? '' : 'main'}>
            Sign in
          </button>
          {ways.length > 1 && (
            <button type="button" class="plain" onClick={() => setToken(!hasToken)}>
              {hasToken ? 'Use a password' : 'Use a token'}
            </button>
          )}
          {cancel && (
            <button type="button" class="plain" onClick={cancel}>
              Cancel
            </button>
          )}
        </div>
      </form>
      <div class="stack small soft">
        The console has the same users as Kafka clients. To add one, run this on the node’s host as its owner:
        <Command text="dlog user add ann -b unix:data/dlog.sock" />
      </div>
    </main>
  );
}
