/** Edits the value of a key. A save never replaces a version that the user has not been shown, and never drops a lease unannounced. */
import type { Bytes, Pair } from '@kv/ctl/browser';
import { encodingOf } from '@kv/ctl/kubernetes-recognize';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { bytesOf, jsonProblemOf, type Draft } from '../../data/draft.js';
import { leaseText } from '../../data/format.js';
import { kubernetesPrefix } from '../../member/kubernetes-prefix.js';
import { writeSteps } from '../../member/writes.js';
import { Diff, Key, keyText } from '../../ui/code.js';
import { Button, Form } from '../../ui/controls.js';
import { Confirm } from '../../ui/dialog.js';
import { useAction, useIsShown, useQuery, useSession, useSettled } from '../../ui/hooks.js';
import { Notice, Problem } from '../../ui/notices.js';
import { toast } from '../../ui/toast.js';
import { DraftField, INVALID_HEX } from './draft-field.js';
import { isChanged, type Edit } from './edits.js';
import { useJsonCheck } from './json-check.js';

const SLOW_SAVE_MS = 1500;
/** Comparing larger values after each pause would hold up the typing. */
const LIVE_DIFF_BYTES_MAX = 100_000;

interface EditorProps {
  readonly name: Bytes;
  readonly present: Pair | undefined;
  readonly edit: Edit;
  readonly onChange: (edit: Edit) => void;
  readonly onEnd: (edit: Edit) => void;
}

export function Editor({ name, present, edit, onChange, onEnd }: EditorProps): JSX.Element {
  const session = useSession();
  const { base, draft } = edit;
  const { isBusy, error, run } = useAction(`Saving ${keyText(name)}`);
  const isShown = useIsShown();
  /** The version that a save has run into. It stays as it was shown, even if the key changes again. */
  const [conflict, setConflict] = useState<{ readonly theirs: Pair | undefined }>();
  const [asksToDiscard, setAsksToDiscard] = useState(false);
  const isSlow = useSettled(isBusy, SLOW_SAVE_MS) && isBusy;
  const isMoved = present?.modRevision !== base?.modRevision;
  /** By the last poll, which may be out of date. An earlier save whose response was lost has this effect too. */
  const isStored = isMoved && present !== undefined && present.value === bytesOf(draft);
  const wasJson = useMemo(
    () => /^\s*[[{]/.test(base?.value ?? '') && jsonProblemOf(base?.value ?? '') === undefined,
    [base],
  );
  const json = useJsonCheck(draft, wasJson);

  const baseLease = base?.lease ?? 0n;
  const latest = conflict ? conflict.theirs : present;
  const mayHaveEnded = latest === undefined && baseLease !== 0n;
  const ended = useQuery(
    async (signal) =>
      mayHaveEnded && (await session.client.lease.find(baseLease, { signal })) === undefined,
    [mayHaveEnded, baseLease],
  );
  const hasLeaseEnded = ended.result?.value === true;
  const isLeaseKnown = !mayHaveEnded || ended.result !== undefined || ended.error !== undefined;
  /** The lease with which the key is written. A deleted key returns to its own lease, if that still exists. */
  const lease = latest?.lease ?? (hasLeaseEnded ? 0n : baseLease);

  const save = (): void => {
    run(async () => {
      const value = bytesOf(draft);
      if (value === undefined) throw new Error(INVALID_HEX);
      const seen = conflict ? conflict.theirs : base;
      const after = { value, lease: conflict ? lease : baseLease };
      const step = { key: name, guard: seen?.modRevision ?? 0n, before: seen, after };
      if (await writeSteps(session, [step])) {
        toast(`Saved ${keyText(name)}.`);
        onEnd(edit);
        return;
      }
      const theirs = await session.store.get(name, 0n);
      if (theirs?.value !== value) {
        if (!isShown.current)
          throw new Error('Another client has changed the key. Open it to see your text again.');
        setConflict({ theirs });
        return;
      }
      toast(
        `${keyText(name)} has had this value since revision ${theirs.modRevision}, so nothing was written.`,
        'info',
      );
      onEnd(edit);
    });
  };

  return (
    <div class="editor">
      <Form
        onSubmit={() => {
          // Only a button of its own overwrites another client's change.
          if (conflict === undefined && json.allows()) save();
        }}
      >
        {isOfKubernetes(name, base?.value ?? '') && (
          <Notice tone="warning">
            Kubernetes does not validate what is written here. Prefer <code>kubectl edit</code>.
          </Notice>
        )}
        {isStored && !isBusy && (
          <Notice tone="info">
            Revision {String(present.modRevision)} gave the key exactly this value.
          </Notice>
        )}
        {hasLeaseEnded && (
          <Notice tone={conflict ? 'critical' : 'warning'} isResult={conflict !== undefined}>
            {conflict && <strong>Not saved. </strong>}
            The lease has ended, which deleted this key. You can create the key again without a
            lease, but then it will never expire.
          </Notice>
        )}
        {!conflict && !isBusy && isMoved && !isStored && isLeaseKnown && !hasLeaseEnded && (
          <Notice tone="warning">
            Another client has {present ? 'changed' : 'deleted'} this key since you began to edit
            it.
          </Notice>
        )}
        {conflict && isLeaseKnown && !hasLeaseEnded && (
          <>
            <Notice key={String(conflict.theirs?.modRevision)} tone="critical" isResult>
              <strong>Not saved.</strong> Another client has{' '}
              {conflict.theirs
                ? `changed this key at revision ${conflict.theirs.modRevision}`
                : 'deleted this key'}
              . This is its change, and your text is below.
            </Notice>
            <Diff
              before={base?.value}
              after={conflict.theirs?.value}
              storedAt={(base ?? conflict.theirs)?.key}
            />
          </>
        )}
        <DraftField
          name={name}
          draft={draft}
          onChange={(next) => {
            onChange({ base, draft: next });
          }}
          isLocked={isBusy}
          takesFocus
        />
        {json.notice}
        {isSlow && (
          <Notice tone="warning">
            The cluster has not confirmed the save yet. It may still be written, even if you leave
            this page.
          </Notice>
        )}
        <Problem error={error} isResult />
        <div class="actions">
          {/* The keys keep the focus from passing from Save to a button on which a second Enter would confirm something unseen. */}
          {conflict ? (
            <Button
              key={`overwrite ${conflict.theirs?.modRevision ?? 0} ${lease} ${String(json.isAsking)}`}
              kind="danger"
              isDisabled={isBusy || !isLeaseKnown}
              onClick={() => {
                if (json.isAsking || json.allows()) save();
              }}
            >
              {hasLeaseEnded ? 'Create without a lease' : 'Overwrite their change'}
              {json.isAsking && ' anyway'}
            </Button>
          ) : json.isAsking ? (
            <Button key="anyway" kind="danger" isDisabled={isBusy} onClick={save}>
              Save anyway
            </Button>
          ) : (
            <Button key="save" kind="primary" isDisabled={isBusy}>
              Save
            </Button>
          )}
          <Button
            key="cancel"
            isDisabled={isBusy}
            onClick={() => {
              if (isChanged(edit)) setAsksToDiscard(true);
              else onEnd(edit);
            }}
          >
            {conflict ? 'Discard mine' : 'Cancel'}
          </Button>
          {isLeaseKnown && !hasLeaseEnded && (
            <span class="muted">{leaseSentence(baseLease, lease)}</span>
          )}
        </div>
        <Changes before={(conflict ? conflict.theirs : base)?.value} draft={draft} />
      </Form>
      {asksToDiscard && (
        <Confirm
          title="Discard your text?"
          verb="Discard text"
          action={() => {
            onEnd(edit);
          }}
          onClose={() => {
            setAsksToDiscard(false);
          }}
        >
          <p>
            Your changes to <Key bytes={name} /> are not saved.
          </p>
        </Confirm>
      )}
    </div>
  );
}

function isOfKubernetes(key: Bytes, value: Bytes): boolean {
  const encoding = encodingOf(value);
  // Applications keep manifests as JSON too, and no API server reads those.
  return encoding === 'json' ? key.startsWith(kubernetesPrefix()) : encoding !== undefined;
}

function leaseSentence(before: bigint, after: bigint): string {
  if (before === after) return before === 0n ? '' : 'The key keeps its lease.';
  return after === 0n
    ? 'Their version has no lease, so the key will never expire.'
    : `The key gets the lease of their version, ${leaseText(after)}.`;
}

/** Shows what a save would change. */
function Changes(props: {
  readonly before: Bytes | undefined;
  readonly draft: Draft;
}): JSX.Element | null {
  const { before } = props;
  const draft = useSettled(props.draft);
  const [requested, setRequested] = useState<Draft>();
  const after = useMemo(() => bytesOf(draft), [draft]);
  if (before === undefined || after === undefined || before === after) return null;
  const isLarge = Math.max(before.length, after.length) > LIVE_DIFF_BYTES_MAX;
  return (
    <section class="changes" aria-label="Your changes">
      <h3>Your changes</h3>
      {isLarge && requested !== draft ? (
        <Button
          onClick={() => {
            setRequested(props.draft);
          }}
        >
          Compare with the stored value
        </Button>
      ) : (
        <Diff before={before} after={after} />
      )}
    </section>
  );
}
