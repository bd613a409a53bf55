/** Modal dialogs. They are rendered like any other part, so their text follows the cluster, and they go when their subject does. */
import { createPortal, type ComponentChildren, type JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Button, type ButtonProps } from './controls.js';

const LISTED_MAX = 100;

/** Without `close`, it cannot be dismissed. */
export function Dialog({
  title,
  close,
  children,
}: {
  readonly title: string;
  readonly close?: () => void;
  readonly children: ComponentChildren;
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const open = (): void => dialog.current?.showModal();
  useLayoutEffect(open, []);
  // Browsers ask only once whether Escape may close a dialog.
  return createPortal(
    <dialog
      ref={dialog}
      class="question"
      aria-labelledby="question-title"
      onCancel={(event) => close ?? event.preventDefault()}
      onClose={close ?? open}
    >
      <h2 id="question-title">{title}</h2>
      {children}
    </dialog>,
    document.body,
  );
}

export interface QuestionProps {
  readonly title: string;
  /** Paragraphs about the consequences. Empty ones are left out. */
  readonly text: readonly string[];
  /** A list, for example of keys that will be lost. */
  readonly list?: readonly string[];
  readonly confirm: string;
  /** The action loses no data. */
  readonly isHarmless?: boolean;
  readonly act: () => unknown;
}

/** Both answers call `close`. Cancel has the initial focus. */
export function Question({
  title,
  text,
  list = [],
  confirm,
  isHarmless,
  act,
  close,
}: QuestionProps & { readonly close: (isConfirmed: boolean) => void }): JSX.Element {
  const agree = (): void => {
    close(true);
    act();
  };
  return (
    <Dialog title={title} close={() => close(false)}>
      <div aria-live="polite">{text.map((paragraph) => paragraph && <p>{paragraph}</p>)}</div>
      {list.length > 0 && (
        <ul class="keys" tabindex={0} aria-label="Keys">
          {list.slice(0, LISTED_MAX).map((name) => (
            <li>{name}</li>
          ))}
          {list.length > LISTED_MAX && <li>and {list.length - LISTED_MAX} more</li>}
        </ul>
      )}
      <div class="actions">
        <Button autofocus act={() => close(false)}>
          Cancel
        </Button>
        <Button class={isHarmless ? 'primary' : 'danger'} act={agree}>
          {confirm}
        </Button>
      </div>
    </Dialog>
  );
}

/** A button that asks before it acts. */
export function Confirm({
  question,
  ...button
}: ButtonProps & { readonly question: QuestionProps }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button {...button} act={() => setOpen(true)} />
      {isOpen && <Question {...question} close={() => setOpen(false)} />}
    </>
  );
}
