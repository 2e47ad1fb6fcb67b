/** The view of keys: the tree or the search on one side, and the chosen key or folder on the other. */
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { KeyTree } from '../../member/key-tree.js';
import { AddressFilter, useFilter } from '../../ui/address-filter.js';
import { Button } from '../../ui/controls.js';
import { useCell, useGrants, useSession } from '../../ui/hooks.js';
import type { Route } from '../../ui/route.js';
import { Drafts } from './drafts.js';
import { newKey } from './edits.js';
import { Folder } from './folder.js';
import { KeyPane } from './key-pane.js';
import { NewKey } from './new-key.js';
import { SearchResults } from './search-results.js';
import { Tree } from './tree.js';

export function Keys({ parameters }: { readonly parameters: Route['parameters'] }): JSX.Element {
  const session = useSession();
  const grants = useGrants();
  const tree = useMemo(() => new KeyTree(session), [session, grants]);
  const text = parameters.get('search') ?? '';
  const hasNewKey = useCell(newKey) !== undefined;
  const [isAdding, setAdding] = useState(false);
  const settled = useFilter('search');
  const key = parameters.get('key') ?? '';
  const prefix = parameters.get('prefix');
  const isSearching = text !== '' && settled !== '';
  return (
    <div class={`keys ${key !== '' || prefix !== undefined ? 'has-selection' : ''}`}>
      <h1 class="unseen">Keys</h1>
      <section class="card browser" aria-label="Browse">
        <div class="toolbar">
          <AddressFilter name="search" label="Search keys" />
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
        <Drafts open={key} />
        {isSearching ? (
          <SearchResults
            key={settled}
            text={settled}
            selected={key}
            inValues={parameters.has('values')}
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
      {(isAdding || hasNewKey) && (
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
