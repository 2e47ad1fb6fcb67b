/** Starts the console. */
import './symbols.js';
import 'uplot/dist/uPlot.min.css';
import './styles/base.css';
import './styles/controls.css';
import './styles/shell.css';
import './styles/overview.css';
import './styles/keys.css';
import { render } from 'preact';
import { App } from './app.js';
import { isServedByKvctl, takeToken } from './member/kvctl.js';

if (isServedByKvctl()) takeToken();
render(<App />, document.body);
