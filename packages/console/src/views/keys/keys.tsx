/** The view of keys: the tree or the search on one side, and the chosen key or folder on the other. */
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { unescaped } from '../../data/bytes.js';
import { KeyTree } from '../../member/key-tree.js';
import { Button, Filter } from '../../ui/controls.js';
import { useGrants, useSession, useSettled } from '../../ui/hooks.js';
import type { Route } from '../../ui/route.js';
import { Folder } from './folder.js';
import { KeyPane } from './key-pane.js';
import { NewKey } from './new-key.js';
import { SearchResults } from './search-results.js';
import { Tree } from './tree.js';

export function Keys({ parameters }: { readonly parameters: Route['parameters'] }): JSX.Element {
  const session = useSession();
  const grants = useGrants();
  const tree = useMemo(() => new KeyTree(session), [session, grants]);
  const [text, setText] = useState('');
  const [inValues, setInValues] = useState(false);
  const [isAdding, setAdding] = useState(false);
  const settled = useSettled(text);
  const key = parameters.get('key') ?? '';
  const prefix = parameters.get('prefix');
  const isSearching = text !== '' && settled !== '';
  return (
    <div class={`keys ${key !== '' || prefix !== undefined ? 'has-selection' : ''}`}>
      <h1 class="unseen">Keys</h1>
      <section class="card browser" aria-label="Browse">
        <div class="toolbar">
          <Filter label="Search keys" value={text} onInput={setText} />
          {grants.writable.length > 0 && (
            <Button
              icon="plus"
              label="New key"
              onClick={() => {
                setAdding(true);
              }}
            >
              New
            </Button>
          )}
        </div>
        {isSearching ? (
          <SearchResults
            key={settled}
            text={unescaped(settled)}
            selected={key}
            inValues={inValues}
            onInValues={setInValues}
          />
        ) : (
          <Tree tree={tree} path={key || (prefix ?? '')} isFolder={key === ''} />
        )}
      </section>
      <section class="card pane" aria-label="Selection">
        {key === '' ? (
          <Folder key={`folder ${prefix ?? ''}`} prefix={prefix ?? ''} />
        ) : (
          <KeyPane
            key={`key ${key}`}
            name={key}
            showsHistory={parameters.get('tab') === 'history'}
          />
        )}
      </section>
      {isAdding && (
        <NewKey
          prefix={prefix ?? key.slice(0, key.lastIndexOf('/') + 1)}
          onClose={() => {
            setAdding(false);
          }}
        />
      )}
    </div>
  );
}
