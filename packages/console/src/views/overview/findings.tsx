/** The findings of `kvctl doctor`, and the checks behind them. */
import type { CheckResult, Diagnosis } from '@kv/ctl/browser';
import type { ComponentChildren, JSX } from 'preact';
import { remedyOf } from '../../member/diagnosis.js';
import { gapIf, staleSince } from '../../member/listed.js';
import { Card } from '../../ui/controls.js';
import { useCell, useSession } from '../../ui/hooks.js';
import { Icon } from '../../ui/icons.js';
import { Gaps } from '../../ui/list.js';
import type { Tone } from '../../ui/toast.js';

const CHECK_TONES: Readonly<Record<CheckResult['status'], Tone>> = {
  passed: 'ok',
  failed: 'warning',
  ignored: 'unknown',
  incomplete: 'unknown',
};

/** The advice marks commands with backticks. */
const withCode = (text: string): ComponentChildren =>
  text.split('`').map((part, at) => (at % 2 === 1 ? <code>{part}</code> : part));

export function Findings(props: {
  readonly diagnosis: Diagnosis;
  readonly timeMs: number;
  readonly memberCount: number;
}): JSX.Element {
  const { findings, checks, examined } = props.diagnosis;
  const isLost = useCell(useSession().link) !== 'connected';
  const count = (status: CheckResult['status']): number =>
    checks.filter((check) => check.status === status).length;
  const tally = (['passed', 'failed', 'incomplete'] as const)
    .filter((each) => count(each) > 0)
    .map((each) => `${count(each)} ${each}`);
  return (
    <Card title="Doctor">
      <Gaps gaps={staleSince(isLost ? props.timeMs : undefined)} />
      {findings.length === 0 && !isLost && (
        <p class="finding-none">
          <span class="toned ok">
            <Icon name="ok" />
          </span>
          No findings on {examined.length > 1 ? `${examined.length} members` : 'this member'}.
        </p>
      )}
      {findings.map((finding) => (
        <details
          key={finding.id + (finding.severity === 'info' ? '' : finding.summary.replace(/\d/g, ''))}
          class="finding"
          open={finding.severity === 'critical'}
        >
          <summary>
            <span class={`toned ${finding.severity}`} role="img" aria-label={finding.severity}>
              <Icon name={finding.severity} />
            </span>
            <span>{finding.summary}</span>
            <Icon name="chevron" />
          </summary>
          <div class="stack tight">
            <ul class="muted">
              {finding.evidence.map((line) => (
                <li>{line}</li>
              ))}
            </ul>
            <p>{withCode(finding.advice)}</p>
            {finding.steps.length > 0 && <code class="command">{remedyOf(finding)}</code>}
          </div>
        </details>
      ))}
      <details class="finding">
        <summary class="muted">
          <span>Checks: {tally.join(', ')}</span>
          <Icon name="chevron" />
        </summary>
        <ul class="checks">
          {checks.map(({ name, status, notChecked }) => (
            <li key={name}>
              <span class={`toned ${CHECK_TONES[status]}`} role="img" aria-label={status}>
                <Icon name={CHECK_TONES[status]} />
              </span>
              <span>
                {name}
                {notChecked.length > 0 && <span class="detail">{notChecked.join('; ')}</span>}
              </span>
            </li>
          ))}
        </ul>
      </details>
      <Gaps
        gaps={gapIf(
          examined.length < props.memberCount,
          'someMembers',
          `The checks cover ${examined.length} of ${props.memberCount} members. The others do not respond, or are not among this page's endpoints, to which kvctl console --cluster adds them.`,
        )}
      />
    </Card>
  );
}
