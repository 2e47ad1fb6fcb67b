/** The pane of a prefix: its number of keys, its live changes, and what can be done to all of its keys. */
import { covers, spanOfPrefix, within, type Bytes } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { counted } from '../../data/format.js';
import { countKeys, readPage } from '../../member/reads.js';
import { deleteSpan } from '../../member/writes.js';
import { Key, keyText, relationTo } from '../../ui/code.js';
import { Button } from '../../ui/controls.js';
import { Confirm } from '../../ui/dialog.js';
import { useGrants, useQuery, useSession } from '../../ui/hooks.js';
import { Loaded } from '../../ui/notices.js';
import { toast } from '../../ui/toast.js';
import { LiveFeed } from '../changes/live-feed.js';
import { RollBack } from '../changes/roll-back.js';
import { PathHeading } from './path.js';

export function Folder({ prefix }: { readonly prefix: Bytes }): JSX.Element {
  const session = useSession();
  const { readable, writable } = useGrants();
  const span = spanOfPrefix(prefix);
  const count = useQuery((signal) => countKeys(session, span, signal), [prefix], { everyMs: 3000 })
    .result?.value;
  const [dialog, setDialog] = useState<'rollBack' | 'delete'>();
  const close = (): void => {
    setDialog(undefined);
  };
  const isWhole = covers(readable, span);
  return (
    <>
      <PathHeading path={prefix}>
        {count !== undefined && (
          <span class="muted">
            {counted(count, 'key')}
            {!isWhole && ' that you may read'}
          </span>
        )}
        {within(writable, span).length > 0 && (
          <Button
            icon="undo"
            onClick={() => {
              setDialog('rollBack');
            }}
          >
            Roll back…
          </Button>
        )}
        {prefix !== '' && isWhole && covers(writable, span) && (
          <Button
            icon="trash"
            isDisabled={count === 0}
            onClick={() => {
              setDialog('delete');
            }}
          >
            Delete…
          </Button>
        )}
      </PathHeading>
      <LiveFeed prefix={prefix} />
      {dialog === 'rollBack' && <RollBack prefix={prefix} onClose={close} />}
      {dialog === 'delete' && <DeleteFolder prefix={prefix} onClose={close} />}
    </>
  );
}

function DeleteFolder({
  prefix,
  onClose,
}: {
  readonly prefix: Bytes;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  const span = spanOfPrefix(prefix);
  const query = useQuery(
    (signal) => readPage(session, span, { countOnly: true }, signal),
    [prefix],
  );
  const remove = async (): Promise<void> => {
    if (query.result === undefined) throw new Error('The keys have not been counted yet.');
    const count = await deleteSpan(session, span, query.result.value.revision);
    if (count === undefined) {
      throw new Error(
        'A key of this folder was written after the keys were counted. Nothing was deleted.',
      );
    }
    toast(`Deleted ${counted(count, 'key')} ${relationTo(prefix)} ${keyText(prefix)}.`);
  };
  return (
    <Confirm
      title={prefix.endsWith('/') ? 'Delete this folder?' : 'Delete these keys?'}
      verb="Delete keys"
      action={remove}
      onClose={onClose}
    >
      <Loaded query={query}>
        {({ count }) => (
          <p>
            This deletes <strong>{counted(count, 'key')}</strong> {relationTo(prefix)}{' '}
            <Key bytes={prefix} />. You can undo it until the history is compacted.
          </p>
        )}
      </Loaded>
    </Confirm>
  );
}
