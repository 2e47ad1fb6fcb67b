/** Buttons, fields and the frames of views. */
import type { ComponentChildren, JSX } from 'preact';
import { useId, useState } from 'preact/hooks';
import { Icon, type IconName } from './icons.js';

interface ButtonProps {
  readonly children?: ComponentChildren;
  readonly icon?: IconName;
  /** The accessible name, if the text alone does not say what the button acts on, or if there is none. */
  readonly label?: string;
  readonly kind?: 'primary' | 'danger' | 'quiet';
  /** The button keeps the focus while it is disabled, which the attribute `disabled` would drop. */
  readonly isDisabled?: boolean;
  /** Without it, the button submits its form. */
  readonly onClick?: () => void;
}

/** The button that has taken the last click. */
let lastPressed: EventTarget | undefined;

export function Button({
  children,
  icon,
  label,
  kind,
  isDisabled = false,
  onClick,
}: ButtonProps): JSX.Element {
  const [wasRefused, setRefused] = useState(false);
  return (
    <>
      <button
        type={onClick ? 'button' : 'submit'}
        class={`button ${kind ?? ''}`}
        aria-label={label}
        title={label}
        aria-disabled={isDisabled}
        onClick={(event) => {
          // The first click of a double click can put another button in the same place, such as Overwrite for Save.
          const isStray = event.detail > 1 && event.currentTarget !== lastPressed;
          setRefused(isStray && !isDisabled);
          if (isDisabled || isStray) {
            event.preventDefault();
            return;
          }
          lastPressed = event.currentTarget;
          onClick?.();
        }}
      >
        {icon && <Icon name={icon} />}
        {children}
      </button>
      {wasRefused && (
        <span class="hint" role="status">
          That was the end of a double click. Click again.
        </span>
      )}
    </>
  );
}

export function Choice<T extends string>(props: {
  readonly label: string;
  readonly options: readonly T[];
  readonly value: T;
  readonly disabled?: readonly T[];
  readonly onChange: (value: T) => void;
}): JSX.Element {
  const name = useId();
  return (
    <div class="choice" role="radiogroup" aria-label={props.label}>
      {props.options.map((option) => (
        <label key={option}>
          <input
            type="radio"
            name={name}
            checked={option === props.value}
            disabled={props.disabled?.includes(option)}
            onChange={() => {
              props.onChange(option);
            }}
          />
          <span>{option}</span>
        </label>
      ))}
    </div>
  );
}

export function Checkbox(props: {
  readonly isChecked: boolean;
  /** Set if the box stands for several, of which only some are ticked. */
  readonly isMixed?: boolean;
  readonly onChange: (isChecked: boolean) => void;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <label class="checkbox">
      <input
        type="checkbox"
        checked={props.isChecked}
        // A click resets this property, so it is set again at every render.
        ref={(input) => {
          if (input !== null) input.indeterminate = props.isMixed === true;
        }}
        onChange={(event) => {
          props.onChange(event.currentTarget.checked);
        }}
      />
      {props.children}
    </label>
  );
}

interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
}

export function Field({
  label,
  value,
  onInput,
  hint,
}: FieldProps & { readonly hint: string }): JSX.Element {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <input
        id={id}
        class="mono"
        aria-describedby={`${id}-hint`}
        spellcheck={false}
        autocapitalize="off"
        autocomplete="off"
        autofocus
        value={value}
        onInput={(event) => {
          onInput(event.currentTarget.value);
        }}
      />
      <p id={`${id}-hint`} class="hint">
        {hint}
      </p>
    </div>
  );
}

/** The content security policy forbids submitting a form, so every form is handled by a script. */
export function Form(props: {
  readonly onSubmit: () => void;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <form
      class="stack"
      onSubmit={(event) => {
        event.preventDefault();
        props.onSubmit();
      }}
    >
      {props.children}
    </form>
  );
}

interface HeadingProps {
  readonly title: string;
  readonly about?: ComponentChildren;
  readonly children?: ComponentChildren;
}

export function PageHeading({ title, about, children }: HeadingProps): JSX.Element {
  return (
    <div class="page-heading">
      <div>
        <h1>{title}</h1>
        {about !== undefined && <p class="muted">{about}</p>}
      </div>
      <div class="actions">{children}</div>
    </div>
  );
}

export function Card({ title, about, children }: HeadingProps): JSX.Element {
  return (
    <section class="card">
      <div class="card-heading">
        <h2>{title}</h2>
        {about !== undefined && <div class="card-about">{about}</div>}
      </div>
      {children}
    </section>
  );
}

/** A table that scrolls sideways if it has to, also by keyboard. A heading that starts with `#` is that of a column of numbers. */
export function Table(props: {
  readonly label: string;
  readonly headings: readonly string[];
  /** Set if each row becomes a block in a narrow window, in which every cell has its heading. */
  readonly isStacked?: boolean;
  readonly children: ComponentChildren;
}): JSX.Element {
  const labels = props.headings.map(
    (heading, at) => [`--heading-${at}`, JSON.stringify(heading.replace(/^#/, ''))] as const,
  );
  return (
    <div
      class={props.isStacked === true ? 'table stacked' : 'table'}
      style={Object.fromEntries(labels)}
      role="group"
      aria-label={props.label}
      tabIndex={0}
    >
      <table>
        <thead>
          <tr>
            {props.headings.map((heading) => (
              <th key={heading} scope="col" class={heading.startsWith('#') ? 'number' : undefined}>
                {heading.replace(/^#/, '')}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{props.children}</tbody>
      </table>
    </div>
  );
}

/** A bar for a share from 0 to 1. It repeats a number that stands beside it. */
export function Meter({ share }: { readonly share: number }): JSX.Element {
  return (
    <span class="meter" aria-hidden="true">
      <span style={{ width: `${100 * Math.min(1, Math.max(0, share))}%` }} />
    </span>
  );
}

export function Facts({
  facts,
}: {
  readonly facts: Readonly<Record<string, ComponentChildren>>;
}): JSX.Element {
  return (
    <dl class="facts">
      {Object.entries(facts).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
