/** The keys that match a search, as they are found. */
import type { Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { counted, countText } from '../../data/format.js';
import { patternOf, search, type Found } from '../../member/search.js';
import { keyText } from '../../ui/code.js';
import { Button, Checkbox } from '../../ui/controls.js';
import { useCell, useGrants, useSession, useTask } from '../../ui/hooks.js';
import { Empty, Problem } from '../../ui/notices.js';
import { historyHref, keyHref } from '../../ui/route.js';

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
  const { keys, scanned, total, state } = found;
  if (state === 'searching')
    return `${keys.length} found in ${countText(scanned)} of ${countText(total)}…`;
  return state === 'full'
    ? `The first ${counted(keys.length, 'key')}`
    : counted(keys.length, 'key');
}

export function SearchResults({
  text,
  selected,
  inValues,
  onInValues,
}: {
  readonly text: Bytes;
  readonly selected: Bytes;
  readonly inValues: boolean;
  readonly onInValues: (inValues: boolean) => void;
}): JSX.Element {
  const session = useSession();
  const [wanted, setWanted] = useState(PAGE_KEYS);
  const [found, setFound] = useState<Found>();
  const [error, setError] = useState<unknown>();
  useTask(
    async (signal) => {
      setError(undefined);
      const report = (next: Found): void => {
        if (!signal.aborted) setFound(next);
      };
      await search(session, { text, inValues, wanted }, report, signal).catch(
        (failure: unknown) => {
          if (!signal.aborted) setError(failure);
        },
      );
    },
    [inValues, wanted, useGrants(), useCell(session.epoch)],
  );
  const pattern = patternOf(text);
  return (
    <>
      <div class="toolbar secondary">
        <span role="status" aria-busy={error === undefined && found?.state === 'searching'}>
          {error === undefined ? progressText(found) : 'The search has failed.'}
        </span>
        <Checkbox isChecked={inValues} onChange={onInValues}>
          Values too
        </Checkbox>
      </div>
      <div class="rows">
        <Problem error={error} />
        <ul class="matches">
          {found?.keys.map((key) => (
            <li key={key}>
              <a href={keyHref(key)} aria-current={key === selected}>
                <Match name={key} pattern={pattern} />
              </a>
            </li>
          ))}
        </ul>
        {found?.state === 'full' && (
          <div class="more">
            <Button
              onClick={() => {
                setWanted(wanted + PAGE_KEYS);
              }}
            >
              Show more
            </Button>
          </div>
        )}
        {found?.state === 'complete' && found.keys.length === 0 && (
          <Empty icon="search" title="No key matches">
            If this is the name of a deleted key, <a href={historyHref(text)}>open its history</a>.
          </Empty>
        )}
      </div>
    </>
  );
}
