/** The versions of a key, each with its difference from the one before. */
import { spanOfKey, type Bytes, type Pair } from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { leaseText, timeText } from '../../data/format.js';
import { historyOf, versionOf, type Change } from '../../member/history.js';
import type { Undo } from '../../member/undo.js';
import { Diff } from '../../ui/code.js';
import { Button } from '../../ui/controls.js';
import { useLimit, useQuery, useSession } from '../../ui/hooks.js';
import { Icon } from '../../ui/icons.js';
import { List } from '../../ui/list.js';
import { Badge, Loaded } from '../../ui/notices.js';
import { UndoDialog } from '../changes/undo-dialog.js';

const PAGE_CHANGES = 15;
const OPEN_CHANGES = 3;

export function History(props: {
  readonly name: Bytes;
  readonly present: Pair | undefined;
  readonly mayWrite: boolean;
}): JSX.Element {
  const { name, present, mayWrite } = props;
  const session = useSession();
  const [wanted, more] = useLimit(PAGE_CHANGES);
  const [undo, setUndo] = useState<Undo>();
  const query = useQuery((signal) => historyOf(session, { key: name, wanted, signal }), [name], {
    refreshOn: [wanted, present?.modRevision],
  });
  const rollBackTo = (revision: bigint) => (): void => {
    setUndo({ type: 'rollBack', span: spanOfKey(name), revision });
  };
  return (
    <div class="scroll">
      <List
        query={query}
        more={{ ...more, label: 'Show older versions' }}
        empty={{ icon: 'changes', title: 'No versions of this key' }}
      >
        {({ items: changes, older, compactRevision }) => (
          <ol class="versions">
            {changes.map((change, at) => (
              <Version
                key={String(change.revision)}
                name={name}
                change={change}
                older={changes[at + 1] ?? older}
                at={at}
              >
                {mayWrite && at === 0 && change.revision > compactRevision && (
                  <Button
                    icon="undo"
                    label={`Undo revision ${change.revision}`}
                    onClick={rollBackTo(change.revision - 1n)}
                  >
                    Undo
                  </Button>
                )}
                {mayWrite && at > 0 && !change.isDeletion && (
                  <Button
                    label={`Restore revision ${change.revision}`}
                    onClick={rollBackTo(change.readableAt)}
                  >
                    Restore
                  </Button>
                )}
              </Version>
            ))}
          </ol>
        )}
      </List>
      {undo && (
        <UndoDialog
          undo={undo}
          title={`Return this key to revision ${undo.revision}`}
          onClose={() => {
            setUndo(undefined);
          }}
        />
      )}
    </div>
  );
}

interface VersionProps {
  readonly name: Bytes;
  readonly change: Change;
  readonly older: Change | undefined;
}

function Version(
  props: VersionProps & {
    readonly at: number;
    readonly children: ComponentChildren;
  },
): JSX.Element {
  const { change, at } = props;
  const [chosen, setChosen] = useState<boolean>();
  const isOpen = chosen ?? at < OPEN_CHANGES;
  return (
    <li>
      <div class="version-heading">
        <button
          type="button"
          class="disclosure"
          aria-expanded={isOpen}
          onClick={() => {
            setChosen(!isOpen);
          }}
        >
          <Icon name="chevron" />
          <strong>Revision {String(change.revision)}</strong>
          {change.isDeletion ? (
            <Badge tone="critical">Deleted</Badge>
          ) : (
            at === 0 && <Badge tone="ok">Current</Badge>
          )}
          {change.timeMs > 0 && (
            <span class="detail">
              no later than <span class="nowrap">{timeText(change.timeMs)}</span>
            </span>
          )}
        </button>
        {props.children}
      </div>
      {isOpen && <VersionDiff name={props.name} change={change} older={props.older} />}
    </li>
  );
}

function VersionDiff({ name, change, older }: VersionProps): JSX.Element {
  const session = useSession();
  const query = useQuery(
    () => Promise.all([older, change].map((each) => versionOf(session, name, each))),
    [change.revision],
  );
  const lease = ({ lease: id }: Pair): string => (id === 0n ? 'none' : leaseText(id));
  return (
    <Loaded query={query}>
      {([before, after]) => (
        <>
          {before && after && before.lease !== after.lease && (
            <p class="muted unchanged">
              The lease changed from {lease(before)} to {lease(after)}.
            </p>
          )}
          {before === undefined && after !== undefined && after.version > 1n && (
            <p class="muted unchanged">
              The version before this one was compacted, so the whole value is shown.
            </p>
          )}
          {(before ?? after) && (
            <Diff before={before?.value} after={after?.value} storedAt={(before ?? after)?.key} />
          )}
        </>
      )}
    </Loaded>
  );
}
