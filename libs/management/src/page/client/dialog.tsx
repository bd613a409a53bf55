/** Modal dialogs: confirmations with their consequences, and the token. */
import type { Credentials } from './access-token.js';
import { button, element, part } from './dom.js';

export interface Question {
  readonly title: string;
  /** Paragraphs about the consequences. */
  readonly text: readonly string[];
  /** A list, for example of keys that will be lost. */
  readonly list?: readonly string[];
  readonly confirm: string;
  /** The action loses no data. */
  readonly isHarmless?: boolean;
}

/**
 * Resolves with true if it was confirmed. Escape and Cancel resolve with false. Cancel has the initial focus.
 */
export function ask({ title, text, list = [], confirm, isHarmless = false }: Question): Promise<boolean> {
  return new Promise((resolve) => {
    const dialog = element('dialog', { 'aria-labelledby': 'question-title', class: 'question' });
    let answer = false;
    const cancel = button('Cancel', () => dialog.close(), { autofocus: true });
    const agree = () => {
      answer = true;
      dialog.close();
    };
    const go = button(confirm, agree, { class: isHarmless ? 'primary' : 'danger' });
    dialog.append(
      element('h2', { id: 'question-title' }, title),
      ...text.map((paragraph) => element('p', {}, paragraph)),
      ...(list.length === 0
        ? []
        : [element('ul', { class: 'keys', tabindex: 0, 'aria-label': 'Keys' }, ...items(list))]),
      element('div', { class: 'actions' }, cancel, go),
    );
    dialog.addEventListener('close', () => {
      dialog.remove();
      // The element that opened the dialog may be gone; otherwise the browser has restored its focus.
      if (document.activeElement === document.body) part('main').focus({ preventScroll: true });
      resolve(answer);
    });
    document.body.append(dialog);
    dialog.showModal();
  });
}

/** Resolves with the entered tokens. `isGuarded`: the application wants one of its own. */
export function askToken(why: string, known: Credentials, isGuarded: boolean): Promise<Credentials> {
  return new Promise((resolve) => {
    const input = tokenField('token', isGuarded ? known.token : '');
    const second = tokenField('application-token', known.applicationToken);
    const form = element(
      'form',
      { method: 'dialog' },
      element('h2', { id: 'token-title' }, 'Sign in'),
      element('p', {}, why),
      element('label', { for: 'token' }, 'Management token'),
      input,
      ...(isGuarded
        ? [element('label', { for: 'application-token' }, 'Bearer token of the application'), second]
        : []),
      element(
        'div',
        { class: 'actions' },
        element('button', { type: 'submit', class: 'primary' }, 'Sign in'),
      ),
    );
    const dialog = element('dialog', { 'aria-labelledby': 'token-title', class: 'question' }, form);
    // The page does not work without a token. Browsers ask only once whether Escape may close a dialog.
    dialog.addEventListener('cancel', (event) => event.preventDefault());
    dialog.addEventListener('close', () => dialog.isConnected && dialog.showModal());
    form.addEventListener('submit', (event) => {
      event.preventDefault();
      const token = input.value.trim();
      const applicationToken = second.value.trim().replace(/^bearer +/i, '');
      if (token === '' && applicationToken === '') return;
      dialog.close();
      dialog.remove();
      resolve({ token, applicationToken });
    });
    document.body.append(dialog);
    dialog.showModal();
    input.focus();
  });
}

/** A header cannot carry other characters than these. */
function tokenField(id: string, value: string): HTMLInputElement {
  return Object.assign(element('input', { type: 'password', id, autocomplete: 'off', pattern: '[ -~]*' }), {
    value,
  });
}

function items(names: readonly string[]): HTMLLIElement[] {
  const shown = names.slice(0, 100).map((name) => element('li', {}, name));
  if (names.length > shown.length) shown.push(element('li', {}, `and ${names.length - shown.length} more`));
  return shown;
}
