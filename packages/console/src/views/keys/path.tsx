/** The heading of a key or a folder, in which each folder above it is a link. */
import type { Bytes } from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { keyText } from '../../ui/code.js';
import { Icon } from '../../ui/icons.js';
import { keysHref, prefixHref } from '../../ui/route.js';

const LINKS_MAX = 16;

export function PathHeading({
  path,
  children,
}: {
  readonly path: Bytes;
  readonly children: ComponentChildren;
}): JSX.Element {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    // In a narrow window this pane has replaced the tree, which had the focus.
    const active = document.activeElement as HTMLElement | null;
    if (active?.closest('.browser')?.checkVisibility() === false) heading.current?.focus();
  }, []);
  const ends = [...path.slice(0, -1).matchAll(/\//g)]
    .slice(0, LINKS_MAX)
    .map(({ index }) => index + 1);
  return (
    <div class="pane-heading">
      <a class="button quiet back" href={keysHref()} aria-label="Back to the tree">
        <Icon name="back" />
      </a>
      <h2 class={path === '' ? undefined : 'path'} ref={heading} tabIndex={-1}>
        {ends.map((end, at) => (
          <a key={end} href={prefixHref(path.slice(0, end))}>
            <bdi>{keyText(path.slice(ends[at - 1] ?? 0, end))}</bdi>
          </a>
        ))}
        <bdi>{path === '' ? 'All keys' : keyText(path.slice(ends.at(-1) ?? 0))}</bdi>
      </h2>
      <div class="actions">{children}</div>
    </div>
  );
}
