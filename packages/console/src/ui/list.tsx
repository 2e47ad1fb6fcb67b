/** Shows a list together with the reasons why it may be partial. No view says by itself that there is nothing. */
import type { ComponentChildren, JSX } from 'preact';
import { secondText } from '../data/format.js';
import { staleSince, type Gap, type Listed } from '../member/listed.js';
import { Button } from './controls.js';
import { useCell, useSession, type Query } from './hooks.js';
import { Icon, type IconName } from './icons.js';
import { Empty, Loaded, Notice } from './notices.js';

/** Each limits the claim of an empty list to what is known. */
const LIMITS: Readonly<Record<Gap['type'], string>> = {
  stale: ' when this was last confirmed',
  forbidden: ' among those that you may read',
  cutOff: ' in the part that was read',
  skipped: ' in the part that was read',
  someMembers: ' on the members that were asked',
  ambiguous: ', as far as the console can tell',
  unavailable: ' in the part that can be read',
};

type CutOff = Extract<Gap, { type: 'cutOff' }>;

interface ListProps<Value> {
  readonly query: Query<Value>;
  /** What it means if the complete list has no items. */
  readonly empty?: {
    readonly icon: IconName;
    readonly title: string;
    readonly hint?: ComponentChildren;
  };
  readonly more?: { readonly label?: string; readonly onClick: (gap: CutOff) => void };
  /** Set if the list is about the members, and so is current without a leader too. */
  readonly needsNoLeader?: boolean;
  /** It is called only if there are items. */
  readonly children: (value: Value) => ComponentChildren;
}

export function List<Value extends Listed<unknown>>(props: ListProps<Value>): JSX.Element {
  const { query, empty, more } = props;
  const session = useSession();
  const outageMs = useCell(session.staleSinceMs);
  const isConnected = useCell(session.link) === 'connected';
  const sinceMs =
    query.staleSinceMs ?? (props.needsNoLeader === true && isConnected ? undefined : outageMs);
  return (
    <Loaded query={query}>
      {(value) => {
        const isStale = value.gaps.some(({ type }) => type === 'stale');
        const gaps = [...staleSince(isStale ? undefined : sinceMs), ...value.gaps];
        const isHidden = gaps.some((gap) => gap.type === 'forbidden' && gap.isWhole);
        const isAtEnd = ({ type }: Gap): boolean => type === 'cutOff' || type === 'unavailable';
        return (
          <>
            <Gaps gaps={gaps.filter((gap) => !isAtEnd(gap))} />
            {value.items.length > 0 && props.children(value)}
            {value.items.length === 0 && empty && !isHidden && (
              <Empty icon={empty.icon} title={empty.title + (gaps[0] ? LIMITS[gaps[0].type] : '')}>
                {empty.hint}
              </Empty>
            )}
            <Gaps gaps={gaps.filter(isAtEnd)} more={more} />
          </>
        );
      }}
    </Loaded>
  );
}

export function Gaps(props: {
  readonly gaps: readonly Gap[];
  readonly more?: ListProps<never>['more'];
}): JSX.Element {
  const { gaps, more } = props;
  const show = (gap: Gap): JSX.Element => {
    if (gap.type === 'stale') {
      return (
        <Notice tone="warning">This may be out of date since {secondText(gap.sinceMs)}.</Notice>
      );
    }
    if (gap.type === 'forbidden' && gap.isWhole) return <Notice tone="warning">{gap.text}</Notice>;
    return (
      <p class="gap">
        <Icon name="info" />
        <span>{gap.text}</span>
        {gap.type === 'cutOff' && more && (
          <Button
            onClick={() => {
              more.onClick(gap);
            }}
          >
            {more.label ?? 'Show more'}
          </Button>
        )}
      </p>
    );
  };
  return <>{gaps.map(show)}</>;
}
