/** Connects components to the session, and to work that ends when they leave the page. */
import type { Grants } from '@kv/ctl/browser';
import { createContext } from 'preact';
import {
  useContext,
  useEffect,
  useLayoutEffect,
  useMemo,
  useRef,
  useState,
  type Inputs,
} from 'preact/hooks';
import type { Cell } from '../data/cell.js';
import { nowMs, repeat } from '../data/clock.js';
import type { Monitor, Report } from '../member/monitor.js';
import { problemText } from '../member/problems.js';
import type { Session } from '../member/session.js';
import { toast } from './toast.js';
import { holdingPage } from './unfinished.js';

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (session === undefined) throw new Error('a view was rendered without a session');
  return session;
}

export function useCell<T>(cell: Cell<T>): T {
  const [, setSeen] = useState({ value: cell.value });
  const { value } = cell;
  useLayoutEffect(() => {
    const update = (): void => {
      setSeen({ value: cell.value });
    };
    if (cell.value !== value) update();
    return cell.subscribe(update);
  }, [cell]);
  return value;
}

export const useGrants = (): Grants => useCell(useSession().grants);

/** The member is observed more often while a view uses this. */
export function useReport(monitor: Monitor): Report | undefined {
  useEffect(() => {
    monitor.isShown = true;
    return () => {
      monitor.isShown = false;
    };
  }, [monitor]);
  return useCell(monitor.report);
}

/** Runs work whose signal aborts when the inputs or the session change, or the component leaves. `work` must not reject. */
export function useTask(work: (signal: AbortSignal) => Promise<unknown>, inputs: Inputs): void {
  useEffect(() => {
    const stop = new AbortController();
    void work(stop.signal);
    return () => {
      stop.abort();
    };
  }, [useContext(SessionContext), ...inputs]);
}

export interface Query<T> {
  /** Undefined until the first read has succeeded. A later failure keeps it. */
  readonly result: { readonly value: T } | undefined;
  readonly error: unknown;
  /** Set while a result is kept although a later read has failed: when it was read. */
  readonly staleSinceMs?: number | undefined;
}

export const queryOf = <T>(value: T): Query<T> => ({ result: { value }, error: undefined });

export const mapQuery = <T, R>(query: Query<T>, map: (value: T) => R): Query<R> => ({
  ...query,
  result: query.result && { value: map(query.result.value) },
});

export interface QueryOptions {
  readonly everyMs?: number;
  /** When these change, the data are read again while the old result stays on the screen. */
  readonly refreshOn?: Inputs;
  /** Set to keep the result after a write or a lost connection. */
  readonly isFixed?: boolean;
}

/** Reads data for the inputs. A result is never shown for other inputs or permissions than those that it was read with. */
export function useQuery<T>(
  read: (signal: AbortSignal) => Promise<T>,
  inputs: Inputs,
  { everyMs, refreshOn = [], isFixed = false }: QueryOptions = {},
): Query<T> {
  const epoch = useCell(useSession().epoch);
  const identity = useMemo(() => ({}), [useSession(), useGrants(), ...inputs]);
  const [state, setState] = useState<
    Query<T> & { readonly identity: object; readonly readAtMs?: number }
  >();
  useTask(
    async (signal) => {
      const once = async (): Promise<void> => {
        try {
          const value = await read(signal);
          if (!signal.aborted) setState({ ...queryOf(value), identity, readAtMs: nowMs() });
        } catch (error) {
          if (signal.aborted) return;
          setState((old) =>
            old?.identity === identity
              ? { ...old, error, staleSinceMs: old.readAtMs }
              : { identity, result: undefined, error },
          );
        }
      };
      await (everyMs === undefined ? once() : repeat(once, everyMs, signal));
    },
    [identity, isFixed || epoch, ...refreshOn],
  );
  return state?.identity === identity ? state : { result: undefined, error: undefined };
}

/** Lets work that outlives its component find out that it has. */
export function useIsShown(): { readonly current: boolean } {
  const isShown = useRef(true);
  useLayoutEffect(
    () => () => {
      isShown.current = false;
    },
    [],
  );
  return isShown;
}

export interface Action {
  readonly isBusy: boolean;
  readonly error: unknown;
  /** Does nothing while earlier work is running, so that a double click writes once. */
  readonly run: (work: () => Promise<unknown>) => void;
}

/**
 * `subject` names a write, as in "Saving a/b". A write goes on when its component leaves, for example on Back. The browser then still asks
 * before a reload, and a failure is shown as a toast.
 */
export function useAction(subject?: string): Action {
  const [state, setState] = useState<Omit<Action, 'run'>>({ isBusy: false, error: undefined });
  const isRunning = useRef(false);
  const isShown = useIsShown();
  const run: Action['run'] = (work) => {
    if (isRunning.current) return;
    isRunning.current = true;
    setState({ isBusy: true, error: undefined });
    const end = (error: unknown): void => {
      isRunning.current = false;
      setState({ isBusy: false, error });
      if (error !== undefined && subject !== undefined && !isShown.current)
        toast(`${subject} has failed. ${problemText(error)}`, 'critical');
    };
    (subject === undefined ? work() : holdingPage(work())).then(() => {
      end(undefined);
    }, end);
  };
  return { ...state, run };
}

/** A limit that starts at `first`, and the control of a list that raises it. */
export function useLimit(
  first: number,
  factor = 2,
): readonly [number, { readonly onClick: () => void }] {
  const [limit, setLimit] = useState(first);
  return [
    limit,
    {
      onClick: () => {
        setLimit(factor * limit);
      },
    },
  ];
}

/** Returns the value once it has stayed the same for a moment. */
export function useSettled<T>(value: T, delayMs = 200): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => {
      setSettled(value);
    }, delayMs);
    return () => {
      clearTimeout(timer);
    };
  }, [value]);
  return settled;
}
