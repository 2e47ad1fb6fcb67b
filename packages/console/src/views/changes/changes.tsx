/** The view of live changes, for all keys or for a prefix. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { escaped, unescaped } from '../../data/bytes.js';
import { Button, Filter, PageHeading } from '../../ui/controls.js';
import { useGrants, useSettled } from '../../ui/hooks.js';
import type { Route } from '../../ui/route.js';
import { LiveFeed } from './live-feed.js';
import { RollBack } from './roll-back.js';

export function Changes({ parameters }: { readonly parameters: Route['parameters'] }): JSX.Element {
  const [text, setText] = useState(escaped(parameters.get('prefix') ?? ''));
  useEffect(() => {
    setText(escaped(parameters.get('prefix') ?? ''));
  }, [parameters]);
  const [isRollingBack, setRollingBack] = useState(false);
  const prefix = unescaped(useSettled(text));
  const { writable } = useGrants();
  return (
    <>
      <PageHeading title="Changes" about="Every write as it happens, and a way to take it back.">
        <Filter label="Only this prefix" value={text} onInput={setText} />
        {writable.length > 0 && (
          <Button
            icon="undo"
            onClick={() => {
              setRollingBack(true);
            }}
          >
            Roll back…
          </Button>
        )}
      </PageHeading>
      <div class="card">
        <LiveFeed key={prefix} prefix={prefix} />
      </div>
      {isRollingBack && (
        <RollBack
          prefix={unescaped(text)}
          onClose={() => {
            setRollingBack(false);
          }}
        />
      )}
    </>
  );
}
