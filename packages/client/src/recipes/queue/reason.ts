/** The text for whatever a handler has thrown. */

const CAUSES_MAX = 4;

/** Describes whatever was thrown: an error with its causes, another object as JSON, and anything else as text. */
export function reasonText(reason: unknown, depth = 0): string {
  try {
    if (typeof reason !== 'object' || reason === null) return String(reason);
    const { toString, cause } = reason as { toString?: unknown; cause?: unknown };
    const text =
      typeof toString === 'function' && !Array.isArray(reason) ? String(toString.call(reason)) : '';
    if (text === '' || text.startsWith('[object ')) return objectText(reason);
    if (depth >= CAUSES_MAX) return text;
    // When Node cannot connect to any address of a host, it throws an AggregateError without a message.
    const { errors } = reason as { errors?: unknown };
    const isAggregate = text.startsWith('AggregateError') && Array.isArray(errors);
    const parts = isAggregate
      ? errors.slice(0, CAUSES_MAX).map((each) => reasonText(each, depth + 1))
      : [];
    const whole = parts.length === 0 ? text : `${text} (${parts.join(', ')})`;
    return cause === undefined ? whole : `${whole}; caused by ${reasonText(cause, depth + 1)}`;
  } catch {
    return 'a value that cannot be shown as text';
  }
}

/** Unlike plain `JSON.stringify`, this accepts cycles and a `bigint`, and shows the errors inside the object. */
function objectText(object: object): string {
  const ancestors: unknown[] = [];
  return JSON.stringify(object, function (this: unknown, _name, value: unknown): unknown {
    if (typeof value === 'bigint' || value instanceof Error) return String(value);
    if (typeof value !== 'object' || value === null) return value;
    ancestors.length = ancestors.indexOf(this) + 1;
    if (ancestors.includes(value)) return '[circular]';
    ancestors.push(value);
    return value;
  });
}
