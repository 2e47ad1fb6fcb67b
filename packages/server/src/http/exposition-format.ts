/**
 * The two text formats for metrics: Prometheus exposition format 0.0.4 and OpenMetrics 1.0.
 *
 * A metric has the same name in both formats, because dashboards query by name. OpenMetrics requires the name of a
 * counter to end in `_total`. Some of etcd's counters do not, so they get the type `unknown` in that format. The
 * optional `_created` samples are omitted, because they would double the number of stored series.
 */

export type ExpositionForm = 'prometheus' | 'openMetrics';
export type MetricType = 'counter' | 'gauge' | 'histogram' | 'summary';

export const CONTENT_TYPES: Readonly<Record<ExpositionForm, string>> = {
  prometheus: 'text/plain; version=0.0.4; charset=utf-8',
  openMetrics: 'application/openmetrics-text; version=1.0.0; charset=utf-8',
};

/**
 * Formats a number as Go does: the shortest decimal form, with an exponent of at least two digits for magnitudes from
 * 1e+06 upwards and below 1e-04.
 */
export function formatNumber(value: number): string {
  if (value === Infinity) return '+Inf';
  if (value === -Infinity) return '-Inf';
  if (Number.isNaN(value)) return 'NaN';
  const size = Math.abs(value);
  if (value === 0 || (size >= 1e-4 && size < 1e6)) return String(value);
  const [digits = '', exponent = ''] = value.toExponential().split('e');
  return `${digits}e${exponent.slice(0, 1)}${exponent.slice(1).padStart(2, '0')}`;
}

/** Formats the upper bound of a histogram bucket. OpenMetrics writes whole numbers with a fraction, such as `1.0`. */
export function formatBound(bound: number, form: ExpositionForm): string {
  const text = formatNumber(bound);
  return form === 'openMetrics' && /^\d+$/.test(text) ? `${text}.0` : text;
}

const escapeLabel = (text: string): string =>
  text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n').replaceAll('"', '\\"');
const escapeHelp = (text: string): string => text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');

/** Formats labels as `a="1",b="2"`, sorted by name. Returns an empty string if there are no labels. */
export function labelText(names: readonly string[], values: readonly string[]): string {
  return names
    .map((name, index) => `${name}="${escapeLabel(values[index] ?? '')}"`)
    .sort()
    .join(',');
}

/** Formats one sample as `name{labels} value`, followed by a newline. */
export const line = (name: string, labels: string, value: number): string =>
  labels === ''
    ? `${name} ${formatNumber(value)}\n`
    : `${name}{${labels}} ${formatNumber(value)}\n`;

/** Formats the `# HELP` and `# TYPE` lines of a metric family. */
export function head(name: string, help: string, type: MetricType, form: ExpositionForm): string {
  if (form === 'prometheus') return `# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n`;
  const isCounter = type === 'counter';
  const hasSuffix = name.endsWith('_total');
  const family = isCounter && hasSuffix ? name.slice(0, -'_total'.length) : name;
  const kind = isCounter && !hasSuffix ? 'unknown' : type;
  const text = escapeHelp(help).replaceAll('"', '\\"');
  return `# HELP ${family} ${text}\n# TYPE ${family} ${kind}\n`;
}

/** Returns the terminator of a metrics response: `# EOF` for OpenMetrics, nothing for the Prometheus format. */
export const ending = (form: ExpositionForm): string => (form === 'openMetrics' ? '# EOF\n' : '');
