/** Asks for the revision or the time to which a prefix is rolled back, and then shows the plan. */
import { spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import { historyService } from '@kv/proto/history';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { nowMs } from '../../data/clock.js';
import { timeText } from '../../data/format.js';
import { requirePoint } from '../../data/point.js';
import { Key, relationTo } from '../../ui/code.js';
import { Button, Field, Form } from '../../ui/controls.js';
import { Dialog } from '../../ui/dialog.js';
import { useAction, useCell, useSession } from '../../ui/hooks.js';
import { Notice, Problem } from '../../ui/notices.js';
import { UndoDialog } from './undo-dialog.js';

export function RollBack({
  prefix,
  onClose,
}: {
  readonly prefix: Bytes;
  readonly onClose: () => void;
}): JSX.Element {
  const session = useSession();
  const { revision: present } = useCell(session.status);
  const [text, setText] = useState('');
  const [target, setTarget] = useState<{ readonly revision: bigint; readonly note?: string }>();
  const { isBusy, error, run } = useAction();
  const resolve = async (): Promise<void> => {
    const point = requirePoint(text.trim(), nowMs());
    if ('revision' in point) {
      setTarget(point);
      return;
    }
    const { revision, revisionMax, timeMs } = await session.client.raw.call(
      historyService.revisionAt,
      { timeMs: BigInt(point.timeMs) },
    );
    const doubt =
      revisionMax === revision
        ? ''
        : ` Writes up to revision ${revisionMax} may also be older than that time, and are taken back too.`;
    setTarget({
      revision,
      note: `${timeText(point.timeMs)} is revision ${revision}, recorded at ${timeText(Number(timeMs))}.${doubt}`,
    });
  };
  if (target !== undefined) {
    const { revision, note } = target;
    const undo = { type: 'rollBack', span: spanOfPrefix(prefix), revision } as const;
    return (
      <UndoDialog
        undo={undo}
        title={`Roll back to revision ${revision}`}
        note={note}
        onClose={onClose}
      />
    );
  }
  return (
    <Dialog title="Roll back" onClose={onClose}>
      <Form
        onSubmit={() => {
          run(resolve);
        }}
      >
        <p>
          This returns{' '}
          {prefix === '' ? (
            <strong>all keys</strong>
          ) : (
            <>
              the keys {relationTo(prefix)} <Key bytes={prefix} />
            </>
          )}{' '}
          to an earlier state, and deletes those that were created since. You see the plan first.
        </p>
        {prefix !== '' && !prefix.endsWith('/') && (
          <Notice tone="warning">
            That includes keys outside of the folder <Key bytes={`${prefix}/`} />. For the folder
            alone, add the slash to the prefix.
          </Notice>
        )}
        <Field
          label="Revision or time"
          value={text}
          onInput={setText}
          hint={`A revision below ${present}, or a time such as 10m-ago, 2030-01-31 12:00 in your zone, or 2030-01-31T12:00:00Z.`}
        />
        <Problem error={error} />
        <div class="actions end">
          <Button onClick={onClose}>Cancel</Button>
          <Button kind="primary" isDisabled={isBusy}>
            Show plan
          </Button>
        </div>
      </Form>
    </Dialog>
  );
}
