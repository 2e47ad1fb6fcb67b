/** How and when V8 optimizes the code of the daemon. */
import { createHook } from 'node:async_hooks';
import { setFlagsFromString } from 'node:v8';

/** Those who waited for the start are served by then. Compiling would take the processor from them. */
const WAITED_MS = 1500;

/** On older ones a hook, however brief, may leave promises slower. */
const NODE_WITH_QUIET_HOOKS = 26;

/** Never read: it is there to stay alive. */
const kept: object[] = [];

/**
 * Node makes an object for each `process.nextTick`, so for each read and write of a socket. If none is alive when V8 shrinks the heap of
 * an idle process, their shape is collected, and from then on making one takes six times as long.
 */
function keepShapeOfTicks(): void {
  const hook = createHook({
    init: (_id, _type, _trigger, tick) => kept.push(tick),
    trackPromises: false,
  }).enable();
  process.nextTick(() => undefined);
  hook.disable();
}

/** Before anything is optimized. */
export function prepareCompiler(): void {
  // Optimized code relies on no buffer having been freed, until one is: by the index of keys, or a large message. Then V8 would discard
  // nearly all of it under load, and take a second to compile it again.
  new ArrayBuffer(1).transfer(0);
  if (Number.parseInt(process.versions.node, 10) >= NODE_WITH_QUIET_HOOKS) keepShapeOfTicks();
  // Node has these two behind getters, which optimized code calls at each use: 2 % of a read. Plain properties become constants.
  for (const name of ['Buffer', 'performance'] as const) {
    Object.defineProperty(globalThis, name, { value: globalThis[name], writable: true });
  }
}

/**
 * V8 optimizes a function once it was called 3000 times. With a single client that takes a member ten seconds, in which each of its puts
 * waits a third longer. This makes it a third of the calls. DESIGN.md has the figures.
 */
export function optimizeEarly(): void {
  setTimeout(() => {
    setFlagsFromString('--invocation-count-for-maglev=100');
    setFlagsFromString('--invocation-count-for-turbofan=1000');
    setFlagsFromString('--minimum-invocations-after-ic-update=100');
  }, WAITED_MS).unref();
}
