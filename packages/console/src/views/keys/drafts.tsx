/** Marks the keys with unsaved text, which would otherwise be out of sight while another key is open. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { Key } from '../../ui/code.js';
import { Badge, Notice } from '../../ui/notices.js';
import { keyHref } from '../../ui/route.js';
import { useEditedKeys } from './edits.js';

export function DraftBadge({ name }: { readonly name: Bytes }): JSX.Element | null {
  return useEditedKeys().includes(name) ? <Badge tone="warning">Unsaved</Badge> : null;
}

/** A key in a closed folder has no row that could have the badge, and neither has one that does not exist yet. */
export function Drafts({ open }: { readonly open: Bytes }): JSX.Element | null {
  const keys = useEditedKeys().filter((key) => key !== open);
  if (keys.length === 0) return null;
  return (
    <Notice tone="warning">
      You have unsaved text for:
      <ul class="drafts">
        {keys.map((key) => (
          <li key={key}>
            <Key bytes={key} href={keyHref(key)} />
          </li>
        ))}
      </ul>
    </Notice>
  );
}
