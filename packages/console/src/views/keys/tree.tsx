/** The key tree, with the keyboard commands of the ARIA tree pattern. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { pause, repeat } from '../../data/clock.js';
import { countText } from '../../data/format.js';
import type { KeyTree, Row } from '../../member/key-tree.js';
import { problemText } from '../../member/problems.js';
import { keyText } from '../../ui/code.js';
import { queryOf, useCell, useSession, useTask } from '../../ui/hooks.js';
import { Icon } from '../../ui/icons.js';
import { List } from '../../ui/list.js';
import { keyHref, navigate, prefixHref } from '../../ui/route.js';
import { isNarrow } from '../../ui/width.js';
import { DraftBadge } from './drafts.js';

const REFRESH_MS = 2000;

interface TreeProps {
  readonly tree: KeyTree;
  readonly path: Bytes;
  readonly isFolder: boolean;
}

/** A watch would bring every value that is written. Reading the open folders again costs the same however busy the store is. */
function useRefresh(tree: KeyTree): void {
  const session = useSession();
  useTask(
    async (signal) => {
      let seen: number | undefined;
      const refresh = async (): Promise<void> => {
        const { revision } = session.status.value;
        if (revision === seen && !tree.rows.value.gaps.some(({ type }) => type === 'stale')) return;
        seen = revision;
        const startMs = performance.now();
        await tree.refresh(signal);
        await pause(4 * (performance.now() - startMs), signal);
      };
      await repeat(refresh, REFRESH_MS, signal);
    },
    [tree, useCell(session.epoch)],
  );
}

export function Tree({ tree, path, isFolder }: TreeProps): JSX.Element {
  const listed = useCell(tree.rows);
  const rows = listed.items;
  const list = useRef<HTMLDivElement>(null);
  const selectedId = `${isFolder ? 'folder' : 'key'}:${path}`;
  const [focusedId, setFocusedId] = useState<string>();
  useRefresh(tree);
  useTask(
    (signal) => (path === '' ? tree.open('') : tree.reveal(path, isFolder, signal)),
    [tree, selectedId],
  );

  const selectedAt = rows.findIndex(({ id }) => id === selectedId);
  useLayoutEffect(() => {
    list.current?.children[selectedAt]?.scrollIntoView({ block: 'nearest' });
  }, [selectedId, selectedAt >= 0]);

  const focus = (at: number): void => {
    (list.current?.children[at] as HTMLElement | undefined)?.focus();
  };
  const toggle = (row: Row): void => {
    if (row.type !== 'folder') return;
    if (row.isOpen) tree.close(row.path);
    else void tree.open(row.path);
  };
  const activate = (row: Row, at: number): void => {
    if (row.type === 'key') navigate(keyHref(row.path));
    else if (row.type === 'folder') {
      // In a narrow window the folder's pane would replace the tree, so there a tap only opens the folder.
      if (isNarrow.value || !row.isOpen || row.id === selectedId) toggle(row);
      if (!isNarrow.value) navigate(prefixHref(row.path));
    } else {
      // This row is about to be replaced, and would take the focus with it.
      focus(row.type === 'earlier' ? at + 1 : at - 1);
      void tree.load(row);
    }
  };
  const onKeyDown = (event: KeyboardEvent, row: Row, at: number): void => {
    const isOpen = row.type === 'folder' && row.isOpen;
    const commands: Readonly<Record<string, () => void>> = {
      ArrowDown: () => {
        focus(at + 1);
      },
      ArrowUp: () => {
        focus(at - 1);
      },
      Home: () => {
        focus(0);
      },
      End: () => {
        focus(rows.length - 1);
      },
      ArrowRight: () => {
        if (isOpen) focus(at + 1);
        else toggle(row);
      },
      ArrowLeft: () => {
        if (isOpen) toggle(row);
        else focus(rows.findIndex(({ id }) => id === `folder:${row.parent}`));
      },
      Enter: () => {
        if (row.type === 'folder') navigate(prefixHref(row.path));
        else activate(row, at);
      },
      ' ': () => {
        activate(row, at);
      },
    };
    const command =
      event.altKey || event.ctrlKey || event.metaKey ? undefined : commands[event.key];
    if (command === undefined) return;
    event.preventDefault();
    command();
  };

  const focusedAt = rows.findIndex(({ id }) => id === focusedId);
  const tabStop = focusedAt >= 0 ? focusedAt : Math.max(0, selectedAt);
  const contents = useMemo(() => rows.map((row) => <Content row={row} />), [rows]);
  return (
    <List query={queryOf(listed)} empty={{ icon: 'key', title: 'No keys' }}>
      {() => (
        <div class="rows" role="tree" aria-label="Keys" ref={list}>
          {rows.map((row, at) => (
            <a
              key={row.id}
              href={hrefOfRow(row)}
              class={`row ${row.type}-row`}
              style={{ '--level': Math.min(row.level, 12) }}
              role="treeitem"
              aria-level={row.level}
              aria-expanded={row.type === 'folder' ? row.isOpen : undefined}
              aria-selected={at === selectedAt}
              tabIndex={at === tabStop ? 0 : -1}
              onFocus={() => {
                setFocusedId(row.id);
              }}
              onKeyDown={(event) => {
                onKeyDown(event, row, at);
              }}
              onClick={(event) => {
                // The browser opens a link in another tab or window by itself.
                if (event.ctrlKey || event.metaKey || event.shiftKey) return;
                event.preventDefault();
                const part = (event.target as Element).closest('.twisty, .count')?.className;
                if (part === 'twisty') toggle(row);
                else if (part === 'count' && row.type === 'folder') navigate(prefixHref(row.path));
                else activate(row, at);
              }}
            >
              {contents[at]}
            </a>
          ))}
        </div>
      )}
    </List>
  );
}

/** A row that stands for a request leads to its folder. */
function hrefOfRow(row: Row): string {
  if (row.type === 'key') return keyHref(row.path);
  return prefixHref(row.type === 'folder' ? row.path : row.parent);
}

function Content({ row }: { readonly row: Row }): JSX.Element {
  switch (row.type) {
    case 'key':
    case 'folder': {
      const name = keyText(row.path.slice(row.parent.length));
      return (
        <>
          {row.type === 'folder' && (
            <span class="twisty">
              <Icon name="chevron" />
            </span>
          )}
          <Icon name={row.type === 'key' ? 'file' : 'folder'} />
          {name === '' ? (
            <i class="label">the key of this folder</i>
          ) : (
            <bdi class="label" title={name}>
              {name}
            </bdi>
          )}
          {row.type === 'key' && <DraftBadge name={row.path} />}
          {row.count !== undefined && (
            <span class="count">
              {countText(row.count)}
              <span class="unseen">{row.count === 1 ? ' key' : ' keys'}</span>
            </span>
          )}
        </>
      );
    }
    case 'failed':
      return <>{problemText(row.error)} Try again</>;
    default:
      return (
        <>{{ more: 'Show more', earlier: 'Show from the start', loading: 'Loading…' }[row.type]}</>
      );
  }
}
