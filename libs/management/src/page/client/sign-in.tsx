/** Asks for the management token, and for that of the application if one of its guards has refused the page. */
import type { JSX, TargetedSubmitEvent } from 'preact';
import { Dialog } from './dialog.js';
import { usePage } from './page-state.js';

export function SignIn({ refusal }: { readonly refusal: string }): JSX.Element {
  const page = usePage();
  const { token, applicationToken } = page.access.current;
  const isGuarded = !refusal.includes('management token');
  const ours = token === '' ? 'This page needs the management token.' : 'This token is not the right one.';
  const submit = (event: TargetedSubmitEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    const read = (name: string, known: string): string => (form.get(name) as string | null)?.trim() ?? known;
    const given = {
      token: read('token', token),
      applicationToken: read('application-token', applicationToken).replace(/^bearer +/i, ''),
    };
    if (given.token || given.applicationToken) page.signIn(given);
  };
  return (
    <Dialog title="Sign in">
      <form onSubmit={submit}>
        <p>{isGuarded ? `A guard of the application has refused this page: ${refusal}` : ours}</p>
        {tokenField('token', 'Management token', isGuarded ? token : '')}
        {isGuarded && tokenField('application-token', 'Bearer token of the application', applicationToken)}
        <div class="actions">
          <button type="submit" class="primary">
            Sign in
          </button>
        </div>
      </form>
    </Dialog>
  );
}

/** A header cannot carry other characters than those of the pattern. */
function tokenField(id: string, label: string, known: string): JSX.Element {
  return (
    <>
      <label for={id}>{label}</label>
      <input type="password" id={id} name={id} autocomplete="off" pattern="[ -~]*" defaultValue={known} />
    </>
  );
}
