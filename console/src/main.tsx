/// The entry point: loads the session, then shows the console or the sign-in form.
import { render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Frame } from './frame';
import { alarms, type Refusal, send, useAnswer } from './node';
import { SignIn } from './parts/SignIn';
import { Trouble } from './parts/small';
import type { Session } from './shapes';
import { finishSignOn } from './sso';
import { restoreTheme } from './theme';

function Console({ signOnError }: { signOnError?: Refusal }) {
  const [failure, setFailure] = useState(signOnError);
  const [round, setRound] = useState(0);
  const [isSigningIn, setSigningIn] = useState(!!signOnError);
  // On a new node the first user may be added at any moment.
  const pace = (last?: Session) => (last && !last.has_audit ? 3000 : 30_000);
  const { value: session, error } = useAnswer(() => send<Session>('GET', 'v1/sign-in'), [round], pace);
  const askAgain = () => {
    setFailure(undefined);
    setSigningIn(false);
    setRound((last) => last + 1);
  };
  useEffect(() => {
    alarms.addEventListener('unknown', askAgain);
    return () => alarms.removeEventListener('unknown', askAgain);
  }, []);

  if (error?.status === 401) return <SignIn ways={error.ways} failure={failure} done={askAgain} />;
  if (!session)
    return (
      <main class="alone" aria-busy={!error}>
        {error && [<h1>DLog</h1>, <Trouble error={error} />]}
      </main>
    );
  if (isSigningIn)
    return <SignIn ways={session.ways} failure={failure} done={askAgain} cancel={() => setSigningIn(false)} />;
  const signOut = () =>
    send('DELETE', 'v1/sign-in').then(askAgain, (refusal) => {
      askAgain();
      setFailure(refusal);
    });
  // The key discards the state of all pages when the user changes.
  return <Frame key={session.user} session={session} signIn={() => setSigningIn(true)} signOut={signOut} />;
}

restoreTheme();
finishSignOn()
  .catch((error) => error)
  .then((error) => {
    document.body.replaceChildren();
    render(<Console signOnError={error} />, document.body);
  });
