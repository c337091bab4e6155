// The entry point, which wires the parts of the page together.

import { byId, setAttribute, setText, show } from './dom.js';
import { forgetKey, get, hasKey, rememberKey, UnreachableError } from './api.js';
import * as aside from './aside.js';
import * as cluster from './cluster.js';
import * as confirm from './confirm.js';
import * as events from './events.js';
import * as failures from './failures.js';
import { rowsOf } from './model.js';
import * as hellos from './hellos.js';
import * as history from './history.js';
import * as path from './path.js';
import * as poll from './poll.js';
import * as problems from './problems.js';
import * as summary from './summary.js';
import * as targets from './targets.js';
import * as tiles from './tiles.js';
import { plural, duration } from './words.js';

const TICK_MS = 1000;
const RETRY_MS = 2000;
const EVENT_PAUSE_MS = 250;
const SIGN_OUT_REASON_KEY = 'weir-why';

let onAction = null;
let refresh = () => {};

function showStatus(tone, text) {
  setAttribute(byId('pulse'), 'data-tone', tone);
  setText(byId('pulse-text'), text);
}

/** Opens the page with the stored key, or asks for a key. */
async function open() {
  let access;
  try {
    access = await get('access');
  } catch (error) {
    if (error instanceof UnreachableError) {
      showStatus('bad', `The node ${error.message}`);
      setTimeout(open, RETRY_MS);
    } else {
      askForKey(hasKey() ? error.message : takeSignOutReason());
    }
    return;
  }
  show(byId('sign-in'), false);
  show(byId('board'), true);
  show(byId('forget'), hasKey());
  setText(byId('rights'), access.change ? '' : 'Read-only');
  onAction = access.change ? (row, action) => confirm.openDialog(row, action, poll.snapshot.rows) : null;
  targets.start(onAction);
  failures.start();
  confirm.start(() => refresh());
  refresh = poll.start(render, (denial) => signOut(denial.message));
  events.listen(onEvent);
  setInterval(render, TICK_MS);
}

function askForKey(reason) {
  showStatus('none', 'Signed out');
  show(byId('sign-in'), true);
  setText(byId('key-error'), reason);
  byId('key').focus();
}

/** Signs out: forgets the API key and reloads the page. The new page shows `reason` as the reason. */
function signOut(reason) {
  forgetKey();
  history.clear();
  sessionStorage.setItem(SIGN_OUT_REASON_KEY, reason);
  location.reload();
}

function takeSignOutReason() {
  const reason = sessionStorage.getItem(SIGN_OUT_REASON_KEY) ?? '';
  sessionStorage.removeItem(SIGN_OUT_REASON_KEY);
  return reason;
}

let refreshTimer = null;

function onEvent(event) {
  events.add(event);
  if (refreshTimer !== null) return;
  refreshTimer = setTimeout(() => {
    refreshTimer = null;
    refresh();
  }, EVENT_PAUSE_MS);
}

function render() {
  const unreachableForMs = poll.unreachableMs();
  const isLive = poll.hasData() && unreachableForMs === null;
  if (!poll.hasData()) {
    if (poll.lastError()) showStatus('bad', `The node ${poll.lastError().message}`);
    return;
  }
  const start = performance.now();
  const snapshot = poll.snapshot;
  setAttribute(byId('board'), 'data-lost', isLive ? null : '');
  show(byId('lost'), !isLive);
  if (isLive) {
    showStatus('good', 'Live');
    setText(byId('lost'), '');
  } else {
    showStatus('bad', `Unreachable, last seen ${duration(unreachableForMs)} ago`);
    setText(byId('lost'), 'The node is not responding. This is its last known state; it may still be forwarding connections.');
  }
  snapshot.rows = rowsOf(snapshot);
  const problemCount = problems.render(snapshot, isLive, targets.find);
  summary.render(snapshot);
  tiles.render(snapshot, isLive);
  aside.render(snapshot, isLive, onAction);
  cluster.render(snapshot, isLive);
  targets.render(snapshot, isLive);
  hellos.render(snapshot);
  path.render(snapshot, isLive);
  setText(byId('about'), `${snapshot.status.version}, up ${duration(snapshot.status['uptime-ms'])}, ${plural(snapshot.status.proxies, 'proxy', 'proxies')}, ${plural(snapshot.status.targets, 'target')}`);
  setText(byId('host'), snapshot.status.host);
  document.title = `${isLive ? (problemCount ? `(${problemCount}) ` : '') : 'Unreachable: '}${snapshot.status.host} · Weir`;
  performance.clearMeasures('render');
  performance.measure('render', { start, end: performance.now() });
}

byId('key-form').addEventListener('submit', (event) => {
  event.preventDefault();
  rememberKey(byId('key').value);
  byId('key').value = '';
  open();
});
byId('forget').addEventListener('click', () => signOut(''));
addEventListener('pagehide', history.save);
history.restore();
open();
