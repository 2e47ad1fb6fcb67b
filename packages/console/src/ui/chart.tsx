/** A chart of a few series over time. Its legend has the current values as text, which is also what a screen reader gets. */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { clockText, timeText } from '../data/format.js';
import type { Point } from '../member/traffic.js';
import { Card } from './controls.js';
import { useCell } from './hooks.js';
import { isDark } from './theme.js';

const HEIGHT = 150;
const SECONDS_MIN = 30;

interface ChartProps {
  readonly title: string;
  readonly about: string;
  readonly series: readonly (readonly [label: string, field: keyof Point])[];
  readonly points: readonly Point[];
  readonly format: (value: number) => string;
  /** Shades the area below the first series, which keeps it visible where the second one covers its line. */
  readonly isFilled?: boolean;
}

/** The range comes from the times themselves, because uPlot widens that of a single point to years. */
function timeRangeOf(times: ArrayLike<number>): uPlot.Range.MinMax {
  const last = times[times.length - 1] ?? 0;
  return [Math.min(times[0] ?? 0, last - SECONDS_MIN), last];
}

function optionsOf(
  box: HTMLElement,
  { series, format, isFilled = false }: ChartProps,
  onCursor: (at: number | undefined) => void,
): uPlot.Options {
  const style = getComputedStyle(box);
  const colour = (name: string): string => style.getPropertyValue(`--${name}`).trim();
  const axis = {
    stroke: colour('muted'),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
  };
  return {
    width: box.clientWidth,
    height: HEIGHT,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { range: ({ data }) => timeRangeOf(data[0]) },
      y: { range: (_, _min, max) => [0, max > 0 ? max * 1.15 : 1] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 80,
        grid: { show: false },
        values: ({ data }, ticks) =>
          ticks.map((tick) => (data[0].length === 0 ? '' : clockText(1000 * tick))),
      },
      {
        ...axis,
        size: 60,
        space: 32,
        grid: { stroke: colour('line'), width: 1 },
        values: (_, ticks) => ticks.map(format),
      },
    ],
    series: [
      {},
      ...series.map((_, at) => {
        const stroke = colour(`series-${at}`);
        // A mean exists only for an interval with requests, so a value without neighbours needs a point to be visible.
        const filter = ({ data }: uPlot, index: number): number[] =>
          [...data[0].keys()].filter((each) =>
            [-1, 1].every((step) => typeof data[index]?.[each + step] !== 'number'),
          );
        return {
          stroke,
          width: 1.75,
          ...(isFilled && at === 0 && { fill: `${stroke}1a` }),
          points: { show: false, filter, size: 4, fill: stroke },
        };
      }),
    ],
    hooks: {
      setCursor: [
        ({ cursor }) => {
          onCursor(cursor.idx ?? undefined);
        },
      ],
    },
  };
}

export function Chart(props: ChartProps): JSX.Element {
  const { title, about, series, points, format } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [cursor, setCursor] = useState<number>();
  const dark = useCell(isDark);

  useLayoutEffect(() => {
    const element = box.current;
    if (element === null) return undefined;
    const chart = (plot.current = new uPlot(optionsOf(element, props, setCursor), [[]], element));
    const observer = new ResizeObserver(() => {
      chart.setSize({ width: element.clientWidth, height: HEIGHT });
    });
    observer.observe(element);
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [dark]);

  useLayoutEffect(() => {
    const values = series.map(([, field]) => points.map((point) => point[field]));
    plot.current?.setData([points.map(({ timeMs }) => timeMs / 1000), ...values]);
  }, [points, dark]);

  const shown = points[cursor ?? points.length - 1];
  return (
    <Card
      title={title}
      about={
        cursor === undefined || shown === undefined
          ? about
          : timeText(shown.timeMs - (shown.timeMs % 1000))
      }
    >
      <dl class="legend">
        {series.map(([label, field], at) => {
          const value = shown?.[field] ?? undefined;
          return (
            <div key={label} class={`series-${at}`}>
              <dt>{label}</dt>
              <dd>{value === undefined ? '–' : format(value)}</dd>
            </div>
          );
        })}
      </dl>
      <div class="plot" ref={box} aria-hidden="true" />
    </Card>
  );
}
