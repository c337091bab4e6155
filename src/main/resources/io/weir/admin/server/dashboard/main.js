// The entry point, which wires the parts of the page together.

import { byId, setAttribute, setText, show } from './dom.js';
import { forgetKey, get, hasKey, rememberKey, Unreachable } from './api.js';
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
import { plural, span } from './words.js';

const TICK_MS = 1000;
const RETRY_MS = 2000;
const EVENT_PAUSE_MS = 250;
const WHY = 'weir-why';

let act = null;
let again = () => {};

function pulse(tone, text) {
  setAttribute(byId('pulse'), 'data-tone', tone);
  setText(byId('pulse-text'), text);
}

/** Opens the page with the stored key, or asks for a key. */
async function open() {
  let access;
  try {
    access = await get('access');
  } catch (failed) {
    if (failed instanceof Unreachable) {
      pulse('bad', `The node ${failed.message}`);
      setTimeout(open, RETRY_MS);
    } else {
      askForKey(hasKey() ? failed.message : takeSignOutReason());
    }
    return;
  }
  show(byId('sign-in'), false);
  show(byId('board'), true);
  show(byId('forget'), hasKey());
  setText(byId('rights'), access.change ? '' : 'Read-only');
  act = access.change ? (row, action) => confirm.ask(row, action, poll.seen.rows) : null;
  targets.start(act);
  failures.start();
  confirm.start(() => again());
  again = poll.start(render, (refusal) => leave(refusal.message));
  events.listen(onEvent);
  setInterval(render, TICK_MS);
}

function askForKey(why) {
  pulse('none', 'Signed out');
  show(byId('sign-in'), true);
  setText(byId('key-error'), why);
  byId('key').focus();
}

/** Signs out: forgets the API key and reloads the page. The new page shows `why` as the reason. */
function leave(why) {
  forgetKey();
  history.clear();
  sessionStorage.setItem(WHY, why);
  location.reload();
}

function takeSignOutReason() {
  const why = sessionStorage.getItem(WHY) ?? '';
  sessionStorage.removeItem(WHY);
  return why;
}

let soon = null;

function onEvent(event) {
  events.add(event);
  if (soon !== null) return;
  soon = setTimeout(() => {
    soon = null;
    again();
  }, EVENT_PAUSE_MS);
}

function render() {
  const lost = poll.lostFor();
  const isLive = poll.isKnown() && lost === null;
  if (!poll.isKnown()) {
    if (poll.lastError()) pulse('bad', `The node ${poll.lastError().message}`);
    return;
  }
  const start = performance.now();
  const seen = poll.seen;
  setAttribute(byId('board'), 'data-lost', isLive ? null : '');
  show(byId('lost'), !isLive);
  if (isLive) {
    pulse('good', 'Live');
    setText(byId('lost'), '');
  } else {
    pulse('bad', `Unreachable, last seen ${span(lost)} ago`);
    setText(byId('lost'), 'The node is not responding. This is its last known state; it may still be forwarding connections.');
  }
  seen.rows = rowsOf(seen);
  const bad = problems.render(seen, isLive, targets.find);
  summary.render(seen);
  tiles.render(seen, isLive);
  aside.render(seen, isLive, act);
  cluster.render(seen, isLive);
  targets.render(seen, isLive);
  hellos.render(seen);
  path.render(seen, isLive);
  setText(byId('about'), `${seen.status.version}, up ${span(seen.status['uptime-ms'])}, ${plural(seen.status.proxies, 'proxy', 'proxies')}, ${plural(seen.status.targets, 'target')}`);
  setText(byId('host'), seen.status.host);
  document.title = `${isLive ? (bad ? `(${bad}) ` : '') : 'Unreachable: '}${seen.status.host} · Weir`;
  performance.clearMeasures('render');
  performance.measure('render', { start, end: performance.now() });
}

byId('key-form').addEventListener('submit', (event) => {
  event.preventDefault();
  rememberKey(byId('key').value);
  byId('key').value = '';
  open();
});
byId('forget').addEventListener('click', () => leave(''));
addEventListener('pagehide', history.save);
history.restore();
open();
