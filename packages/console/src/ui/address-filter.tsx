/** A filter whose text is a parameter of the address, so that it survives Back and a reload, and can be shared. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { escaped, unescaped } from '../data/bytes.js';
import { useCell, useSettled } from './hooks.js';
import { Icon } from './icons.js';
import { route, setParameter } from './route.js';

/** The value of a filter. It waits for a pause in the typing, but follows a link at once. */
export function useFilter(name: string): Bytes {
  const { parameters, isEdited = false } = useCell(route);
  const value = parameters.get(name) ?? '';
  const settled = useSettled(value);
  return isEdited ? settled : value;
}

export function AddressFilter({
  name,
  label,
}: {
  readonly name: string;
  readonly label: string;
}): JSX.Element {
  const value = useCell(route).parameters.get(name) ?? '';
  // The typed text is kept while it means the same, because half of an escape would otherwise be rewritten under the cursor.
  const [typed, setTyped] = useState('');
  return (
    <div class="filter">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        spellcheck={false}
        autocapitalize="off"
        value={unescaped(typed) === value ? typed : escaped(value)}
        onInput={({ currentTarget }) => {
          setTyped(currentTarget.value);
          setParameter(name, unescaped(currentTarget.value));
        }}
      />
    </div>
  );
}
