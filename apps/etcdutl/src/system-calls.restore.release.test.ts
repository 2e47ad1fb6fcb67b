/**
 * A restore and an export survive a failure of each system call, and a kill at each.
 * Promise: interruptible
 */
import { describeSystemCalls } from './testing/system-calls.js';

describeSystemCalls('restore', 'export');
