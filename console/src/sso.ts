/// Single sign-on. The node redeems the authorization code, so the page never sees a token.
import { Refusal, send } from './node';

const RETURN_KEY = 'page before sign-on';
const redirect = () => ({ redirect_uri: location.origin + location.pathname });

/// Leaves the console for the identity provider.
export async function startSignOn() {
  const { url } = await send<{ url: string }>('POST', 'v1/sso/start', redirect());
  sessionStorage.setItem(RETURN_KEY, location.hash);
  location.assign(url);
}

/// Completes the sign-on if the identity provider has redirected to this page. Throws a Refusal.
export async function finishSignOn() {
  const query = new URLSearchParams(location.search);
  if (!query.has('state')) return;
  const page = sessionStorage.getItem(RETURN_KEY);
  sessionStorage.removeItem(RETURN_KEY);
  history.replaceState(null, '', location.pathname + (page ?? ''));
  // Anyone can send a link with an error text, so it is shown only after a sign-on from this tab.
  if (page !== null && query.has('error'))
    throw new Refusal(`Single sign-on failed: ${query.get('error_description') ?? query.get('error')}`);
  await send('POST', 'v1/sso/finish', { ...redirect(), code: query.get('code'), state: query.get('state') });
}
