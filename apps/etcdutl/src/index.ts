/** Internal entry point. Internal entry point: the commands of kvutl without the process around them, for the lifecycle simulation. */
export { run } from './run.js';
