/** Warns about a draft that should be JSON but is not, and stops its first submission so that the user is asked. */
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { bytesOf, jsonProblemOf, type Draft } from '../../data/draft.js';
import { useSettled } from '../../ui/hooks.js';
import { Notice } from '../../ui/notices.js';

export interface JsonCheck {
  /** Checks the draft as it is now, because a submission can come before the warning. */
  readonly allows: () => boolean;
  /** Set once a submission of this draft was stopped. The form then offers a button that skips the check. */
  readonly isAsking: boolean;
  readonly notice: ComponentChildren;
}

/** A draft should be JSON if the stored value was, or if it starts like an object. */
export function useJsonCheck(draft: Draft, wasJson: boolean): JsonCheck {
  const [stopped, setStopped] = useState<Draft>();
  const problemOf = (each: Draft): string | undefined => {
    const bytes = wasJson || /^\s*\{\s*"/.test(each.text) ? bytesOf(each) : undefined;
    return bytes === undefined ? undefined : jsonProblemOf(bytes);
  };
  const isAsking = stopped === draft;
  const settled = useSettled(draft);
  const checked = isAsking ? draft : settled;
  const problem = useMemo(() => problemOf(checked), [checked, wasJson]);
  return {
    allows() {
      if (problemOf(draft) === undefined) return true;
      setStopped(draft);
      return false;
    },
    isAsking,
    notice: problem !== undefined && (
      <Notice tone={isAsking ? 'critical' : 'warning'} isResult={isAsking}>
        {isAsking && <strong>Not saved. </strong>}
        This text is not valid JSON: <bdi>{problem}</bdi>
      </Notice>
    ),
  };
}
