/**
 * A takeover survives a failure of each system call, and a kill at each.
 * Promise: interruptible
 */
import { describeSystemCalls } from './testing/system-calls.js';

describeSystemCalls('takeover');
