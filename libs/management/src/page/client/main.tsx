/** The page is rendered as a whole from its state and its address, whenever one of them changes. */
import { render } from 'preact';
import { keepFocus } from './focus.js';
import { Frame } from './frame.js';
import { PageContext, PageState } from './page-state.js';

const root = document.body.appendChild(document.createElement('div'));
const page = new PageState(renderSoon);
let isDue = false;

/** Several changes of one turn cause one rendering. */
function renderSoon(): void {
  if (isDue) return;
  isDue = true;
  queueMicrotask(() => {
    isDue = false;
    render(
      <PageContext value={page}>
        <Frame />
      </PageContext>,
      root,
    );
  });
}

keepFocus();
addEventListener('hashchange', renderSoon);
document.addEventListener('visibilitychange', () => page.readAgain());
page.readAgain();
