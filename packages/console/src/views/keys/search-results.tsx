/** The keys that match a search, as they are found. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { counted, countText } from '../../data/format.js';
import { staleSince } from '../../member/listed.js';
import { patternOf, search, type Found } from '../../member/search.js';
import { keyText } from '../../ui/code.js';
import { Button, Checkbox } from '../../ui/controls.js';
import { useCell, useGrants, useLimit, useSession, useTask } from '../../ui/hooks.js';
import { List } from '../../ui/list.js';
import { historyHref, keyHref, setParameter } from '../../ui/route.js';
import { DraftBadge } from './drafts.js';

const PAGE_KEYS = 100;

function Match({ name, pattern }: { readonly name: Bytes; readonly pattern: RegExp }): JSX.Element {
  const { index = name.length, 0: found = '' } = pattern.exec(name) ?? {};
  return (
    <bdi class="key">
      {keyText(name, 0, index)}
      {found !== '' && <mark>{keyText(name, index, index + found.length)}</mark>}
      {keyText(name, index + found.length)}
    </bdi>
  );
}

function progressText(found: Found | undefined): string {
  if (found === undefined) return 'Searching…';
  const { items, gaps, progress } = found;
  if (progress?.total === 0) return 'Searching…';
  if (progress)
    return `${items.length} found in ${countText(progress.scanned)} of ${countText(progress.total)}…`;
  return `${gaps.some(({ type }) => type === 'cutOff') ? 'The first ' : ''}${counted(items.length, 'key')}`;
}

export function SearchResults({
  text,
  selected,
  inValues,
}: {
  readonly text: Bytes;
  readonly selected: Bytes;
  readonly inValues: boolean;
}): JSX.Element {
  const session = useSession();
  const [wanted, more] = useLimit(PAGE_KEYS);
  const [found, setFound] = useState<Found>();
  const [error, setError] = useState<unknown>();
  const [attempt, setAttempt] = useState(0);
  useTask(
    async (signal) => {
      setError(undefined);
      setFound((old) => old && { items: old.items, gaps: [], progress: { scanned: 0, total: 0 } });
      const report = (next: Found): void => {
        if (!signal.aborted) setFound(next);
      };
      await search(session, { text, inValues, wanted }, report, signal).catch(
        (failure: unknown) => {
          if (!signal.aborted) setError(failure);
        },
      );
    },
    [inValues, wanted, attempt, useGrants(), useCell(session.epoch)],
  );
  // A search may read the whole store, so it is not repeated after each write.
  const isOld = useCell(session.status).revision > (found?.began?.revision ?? Infinity);
  const gaps = [...(found?.gaps ?? []), ...staleSince(isOld ? found?.began?.timeMs : undefined)];
  const pattern = patternOf(text);
  const hint = (
    <>
      If this is the name of a deleted key, <a href={historyHref(text)}>open its history</a>.
    </>
  );
  const empty = {
    icon: 'search',
    title: `No key ${inValues ? 'or value ' : ''}${isOld ? 'matched' : 'matches'}`,
    hint,
  } as const;
  return (
    <>
      <div class="toolbar secondary">
        <span role="status" aria-busy={error === undefined && found?.progress !== undefined}>
          {error === undefined ? progressText(found) : 'The search has failed.'}
        </span>
        {isOld && (
          <Button
            onClick={() => {
              setAttempt(attempt + 1);
            }}
          >
            Search again
          </Button>
        )}
        <Checkbox
          isChecked={inValues}
          onChange={(isChecked) => {
            setParameter('values', isChecked ? '1' : '');
          }}
        >
          Values too
        </Checkbox>
      </div>
      <div class="rows">
        <List
          query={{ result: found && { value: { ...found, gaps } }, error }}
          more={more}
          {...(found?.progress === undefined && { empty })}
        >
          {({ items }) => (
            <ul class="matches">
              {items.map((key) => (
                <li key={key}>
                  <a href={keyHref(key)} aria-current={key === selected}>
                    <Match name={key} pattern={pattern} />
                    <DraftBadge name={key} />
                  </a>
                </li>
              ))}
            </ul>
          )}
        </List>
      </div>
    </>
  );
}
