/** Goal: the guides about Kubernetes work as printed. Method: run their shell blocks against the packed archive. */
import { describeGuides } from './suite.js';

describeGuides('kubernetes');
