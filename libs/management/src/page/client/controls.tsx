/** The parts that several views use. */
import type { ButtonHTMLAttributes, ComponentChildren, JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { currentView, parameterOf, setParameters } from './route.js';

/** Time between the last typed character and the search, in milliseconds. */
const TYPING_MS = 200;

export type ButtonProps = Pick<
  ButtonHTMLAttributes,
  | 'id'
  | 'class'
  | 'title'
  | 'disabled'
  | 'autofocus'
  | 'aria-label'
  | 'aria-pressed'
  | 'aria-expanded'
  | 'children'
>;

/** It ignores the second click of a double click, which would repeat the action, or undo it. */
export function Button({ act, ...rest }: ButtonProps & { readonly act: () => unknown }): JSX.Element {
  return <button type="button" {...rest} onClick={({ detail }) => void (detail < 2 && act())} />;
}

interface CardProps {
  readonly id: string;
  readonly title: string;
  readonly class?: string;
  /** What stands beside the title. */
  readonly head?: ComponentChildren;
  readonly children?: ComponentChildren;
}

export function Card({ id, title, head, children, class: kind = '' }: CardProps): JSX.Element {
  const heading = <h2 id={`${id}-title`}>{title}</h2>;
  return (
    <section id={id} tabindex={-1} class={`card ${kind}`} aria-labelledby={`${id}-title`}>
      {head ? (
        <div class="row head">
          {heading}
          {head}
        </div>
      ) : (
        heading
      )}
      {children}
    </section>
  );
}

/** The head of a table. `classOf` can hide a column. */
export function Columns({
  titles,
  classOf,
}: {
  readonly titles: readonly string[];
  readonly classOf?: (title: string) => string | undefined;
}): JSX.Element {
  return (
    <thead>
      <tr>
        {titles.map((title) => (
          <th scope="col" class={title === 'Action' ? 'changes' : classOf?.(title)}>
            {title}
          </th>
        ))}
      </tr>
    </thead>
  );
}

/** On a narrow screen, each cell shows its title. */
export function cellsOf(
  cells: Readonly<Record<string, ComponentChildren>>,
  classOf?: (title: string) => string | undefined,
): JSX.Element[] {
  return Object.entries(cells).map(([title, content]) => (
    <td key={title} data-label={title} class={classOf?.(title)}>
      {content}
    </td>
  ));
}

export function Scroll({
  label,
  ...rest
}: {
  readonly label: string;
  readonly id?: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  return <div class="scroll" tabindex={0} role="group" aria-label={label} {...rest} />;
}

/** A control whose value is a parameter of the address. */
interface FilterProps {
  readonly id: string;
  readonly parameter: string;
  readonly label: string;
}

export function SearchField({
  id,
  parameter,
  label,
  hint = label,
  isPlain = false,
}: FilterProps & { readonly hint?: string; readonly isPlain?: boolean }): JSX.Element {
  const [typed, setTyped] = useState<string>();
  const timer = useRef<number>(undefined);
  const view = currentView();
  const apply = (text: string): void => {
    clearTimeout(timer.current);
    setTyped(undefined);
    if (currentView() === view) setParameters({ [parameter]: text }, 'replaceState');
  };
  const wait = (text: string): void => {
    clearTimeout(timer.current);
    setTyped(text);
    timer.current = setTimeout(() => apply(text), TYPING_MS);
  };
  return (
    <input
      id={id}
      {...(isPlain ? { class: 'grow' } : { type: 'search' })}
      aria-label={label}
      placeholder={hint}
      autocomplete="off"
      spellcheck={false}
      value={typed ?? parameterOf(parameter)}
      onInput={({ currentTarget }) => wait(currentTarget.value)}
      onChange={() => typed !== undefined && apply(typed)}
    />
  );
}

/** `options` has pairs of a value and its text. A value that only the address has is listed too. */
export function Menu({
  id,
  parameter,
  label,
  options,
}: FilterProps & { readonly options: readonly (readonly [string, string])[] }): JSX.Element {
  const chosen = parameterOf(parameter);
  const all = new Map(options);
  if (!all.has(chosen)) all.set(chosen, chosen);
  return (
    <select
      id={id}
      aria-label={label}
      value={chosen}
      onChange={({ currentTarget }) => setParameters({ [parameter]: currentTarget.value })}
    >
      {Array.from(all, ([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
}

export function Switch({ id, parameter, label }: FilterProps): JSX.Element {
  return (
    <label>
      <input
        type="checkbox"
        id={id}
        checked={parameterOf(parameter) !== ''}
        onChange={({ currentTarget }) =>
          setParameters({ [parameter]: currentTarget.checked ? 'true' : '' }, 'replaceState')
        }
      />{' '}
      {label}
    </label>
  );
}
