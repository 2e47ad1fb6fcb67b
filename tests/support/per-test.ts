/** Resources that are released when the current test ends, in reverse order, and also after a timeout. */
import { temporaryDirectory } from '@kv/harness';
import { onTestFinished } from 'vitest';

export function closeAfterTest<T extends Disposable | AsyncDisposable>(resource: T): T {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  return stack.use(resource);
}

/** Creates a folder that is removed after the test. */
export function testFolder(): string {
  return closeAfterTest(temporaryDirectory()).path;
}
