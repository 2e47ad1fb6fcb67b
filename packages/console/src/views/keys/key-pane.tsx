/** The pane of one key: its value or its history, and the editor. */
import { contains, type Bytes } from '@kv/ctl/browser';
import { isFrame } from '@kv/ctl/kubernetes-recognize';
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { draftOf } from '../../data/draft.js';
import { countText, leaseText, sizeText } from '../../data/format.js';
import type { Stored } from '../../member/reads.js';
import { writeSteps } from '../../member/writes.js';
import { Key, keyText } from '../../ui/code.js';
import { Button, Facts } from '../../ui/controls.js';
import { Confirm } from '../../ui/dialog.js';
import { useGrants, useSession } from '../../ui/hooks.js';
import { Badge, Empty, Loaded } from '../../ui/notices.js';
import { toast } from '../../ui/toast.js';
import { historyHref, hrefOf, keyHref, navigate } from '../../ui/route.js';
import { DraftBadge } from './drafts.js';
import { Editor } from './editor.js';
import { useEdit, type Edit } from './edits.js';
import { History } from './history.js';
import { useLiveKey } from './live-key.js';
import { PathHeading } from './path.js';
import { ValueView } from './value-view.js';

export function KeyPane({
  name,
  showsHistory,
}: {
  readonly name: Bytes;
  readonly showsHistory: boolean;
}): JSX.Element {
  const query = useLiveKey(name);
  const pair = query.result?.value;
  const mayWrite = contains(useGrants().writable, name);
  const { edit, setEdit, endEdit } = useEdit(name);
  const [doomed, setDoomed] = useState<Stored>();
  const valueTab = useRef<HTMLAnchorElement>(null);
  const startEdit = (): void => {
    setEdit({ base: pair, draft: draftOf(pair?.value ?? '') });
    navigate(keyHref(name));
  };
  return (
    <>
      <PathHeading path={name}>
        {showsHistory && <DraftBadge name={name} />}
        {query.result && !mayWrite && <Badge>Read-only</Badge>}
        {query.result && mayWrite && edit === undefined && (
          <>
            {/* Any edit would break the checksum of a compressed value, and the API server could no longer read it. */}
            {!isFrame(pair?.value ?? '') && (
              <Button icon={pair ? 'edit' : 'plus'} onClick={startEdit}>
                {pair ? 'Edit' : 'Create'}
              </Button>
            )}
            {pair && (
              <Button
                icon="trash"
                onClick={() => {
                  setDoomed(pair);
                }}
              >
                Delete…
              </Button>
            )}
          </>
        )}
      </PathHeading>
      {pair && <KeyFacts pair={pair} />}
      <nav class="tabs" aria-label="Key">
        <a href={keyHref(name)} aria-current={showsHistory ? undefined : 'page'} ref={valueTab}>
          Value
        </a>
        <a href={historyHref(name)} aria-current={showsHistory ? 'page' : undefined}>
          History
        </a>
      </nav>
      <Loaded query={query}>
        {() => {
          if (showsHistory) return <History name={name} present={pair} mayWrite={mayWrite} />;
          if (edit !== undefined) {
            const end = (ended: Edit): void => {
              endEdit(ended);
              valueTab.current?.focus();
            };
            return <Editor name={name} present={pair} edit={edit} onChange={setEdit} onEnd={end} />;
          }
          if (pair !== undefined) return <ValueView pair={pair} />;
          return (
            <Empty icon="file" title="This key does not exist">
              If it was deleted, you can restore it from <a href={historyHref(name)}>its history</a>
              .
            </Empty>
          );
        }}
      </Loaded>
      {doomed && (
        <DeleteKey
          pair={doomed}
          onClose={() => {
            setDoomed(undefined);
          }}
        />
      )}
    </>
  );
}

function KeyFacts({
  pair: { version, modRevision, createRevision, value, lease },
}: {
  readonly pair: Stored;
}): JSX.Element {
  const id = leaseText(lease);
  return (
    <Facts
      facts={{
        Version: countText(version),
        Modified: `revision ${modRevision}`,
        Created: `revision ${createRevision}`,
        Size: sizeText(value.length),
        Lease:
          lease === 0n ? (
            'None'
          ) : (
            <a class="mono" href={hrefOf('leases', { id })}>
              {id}
            </a>
          ),
      }}
    />
  );
}

function DeleteKey({
  pair,
  onClose,
}: {
  readonly pair: Stored;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  const remove = async (): Promise<void> => {
    const step = { key: pair.key, guard: pair.modRevision, before: pair, after: undefined };
    if (!(await writeSteps(session, [step]))) {
      throw new Error('The key has changed since you chose to delete it. Nothing was deleted.');
    }
    toast(`Deleted ${keyText(pair.key)}.`);
  };
  return (
    <Confirm title="Delete this key?" verb="Delete key" action={remove} onClose={onClose}>
      <p>
        This deletes <Key bytes={pair.key} />. You can restore it until the history is compacted.
      </p>
    </Confirm>
  );
}
